package nokv.spring.test;

import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.cache.annotation.EnableCaching;

/** The application that the tests of this package find. */
@SpringBootApplication
@EnableCaching
class Shop {}
