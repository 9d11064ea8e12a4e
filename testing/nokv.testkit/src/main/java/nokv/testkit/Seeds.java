package nokv.testkit;

import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;
import java.util.Arrays;
import java.util.stream.Stream;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.ArgumentsProvider;
import org.junit.jupiter.params.provider.ArgumentsSource;
import org.junit.jupiter.params.support.ParameterDeclarations;

/** The arguments of a parameterized test. Every build uses the first, and the {@link LongRun} all. Preview. */
@Target(ElementType.METHOD)
@Retention(RetentionPolicy.RUNTIME)
@ArgumentsSource(Seeds.Source.class)
public @interface Seeds {
  /** Returns the seeds. */
  long[] value();

  /** Reads the annotation for JUnit. */
  final class Source implements ArgumentsProvider {
    @Override
    public Stream<Arguments> provideArguments(ParameterDeclarations parameters, ExtensionContext context) {
      long[] seeds = context.getRequiredTestMethod().getAnnotation(Seeds.class).value();
      return Arrays.stream(seeds, 0, LongRun.choose(1, seeds.length)).mapToObj(seed -> Arguments.of(seed));
    }
  }
}
