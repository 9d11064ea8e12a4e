package nokv.spring.test;

import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Inherited;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;
import nokv.spring.NoKVAutoConfiguration;
import nokv.spring.NoKVCacheAutoConfiguration;
import nokv.spring.transaction.NoKVTransactionAutoConfiguration;
import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.test.context.TestPropertySource;

/**
 * Gives a test of the whole application, or of another slice, a store in memory instead of the configured one. Tests
 * that share a context share the store.
 */
@Target(ElementType.TYPE)
@Retention(RetentionPolicy.RUNTIME)
@Documented
@Inherited
@ImportAutoConfiguration({NoKVAutoConfiguration.class, NoKVCacheAutoConfiguration.class,
    NoKVTransactionAutoConfiguration.class})
@TestPropertySource(properties = "nokv.in-memory=true")
public @interface AutoConfigureInMemoryNoKV {}
