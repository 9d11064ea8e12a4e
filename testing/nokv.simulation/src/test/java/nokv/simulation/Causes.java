package nokv.simulation;

import java.util.Objects;
import java.util.stream.Stream;
import nokv.api.DiskFullException;
import nokv.spi.VfsException;
import org.jspecify.annotations.Nullable;

/** Questions about an exception and all its causes. */
final class Causes {
  private Causes() {}

  private static Stream<Throwable> of(@Nullable Throwable error) {
    return Stream.iterate(error, Objects::nonNull, Throwable::getCause);
  }

  static boolean include(@Nullable Throwable error, Class<? extends Throwable> type) {
    return of(error).anyMatch(type::isInstance);
  }

  static boolean isLackOfSpace(Throwable error) {
    return of(error).anyMatch(cause -> cause instanceof DiskFullException
        || (cause instanceof VfsException failed && failed.kind() == VfsException.Cause.NO_SPACE));
  }

  /** The same for a line of the log, which may have no exception. */
  static boolean isLackOfSpace(String text, @Nullable Throwable cause) {
    return cause == null ? text.contains("is full") || text.contains("space") : isLackOfSpace(cause);
  }
}
