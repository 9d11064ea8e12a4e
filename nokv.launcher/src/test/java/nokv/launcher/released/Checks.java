package nokv.launcher.released;

import java.nio.charset.StandardCharsets;
import java.util.Objects;
import java.util.concurrent.CompletionStage;

/** What the programs of this package share. It needs only the JDK, so that they also run without the build. */
final class Checks {
  private Checks() {}

  static byte[] bytes(String text) {
    return text.getBytes(StandardCharsets.UTF_8);
  }

  static String text(byte[] bytes) {
    return bytes == null ? null : new String(bytes, StandardCharsets.UTF_8);
  }

  static <T> T await(CompletionStage<T> stage) {
    return stage.toCompletableFuture().join();
  }

  static void check(boolean condition) {
    expect(true, condition);
  }

  /** Compares an array of bytes as text. */
  static void expect(Object expected, Object actual) {
    Object found = actual instanceof byte[] array ? text(array) : actual;
    if (!Objects.equals(expected, found)) throw new AssertionError("expected " + expected + ", found " + found);
  }

  static <E extends RuntimeException> E expectFailure(Class<E> type, Runnable call) {
    try {
      call.run();
    } catch (RuntimeException e) {
      if (type.isInstance(e)) return type.cast(e);
      throw e;
    }
    throw new AssertionError("expected " + type.getSimpleName());
  }
}
