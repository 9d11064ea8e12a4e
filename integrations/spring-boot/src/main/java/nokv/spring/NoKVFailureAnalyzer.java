package nokv.spring;

import nokv.api.ConfigException;
import nokv.api.CorruptException;
import nokv.api.LockedException;
import nokv.api.NoKVException;
import nokv.api.TooNewException;
import org.jspecify.annotations.Nullable;
import org.springframework.beans.factory.BeanCreationException;
import org.springframework.boot.diagnostics.AbstractFailureAnalyzer;
import org.springframework.boot.diagnostics.FailureAnalysis;

/** Replaces the stack trace by an explanation if the store cannot be opened. Failures of other code keep theirs. */
final class NoKVFailureAnalyzer extends AbstractFailureAnalyzer<NoKVException> {
  @Override
  protected @Nullable FailureAnalysis analyze(Throwable failure, NoKVException cause) {
    if (!(cause instanceof ConfigException) && !happenedWhileOpening(failure)) return null;
    String action = switch (cause) {
      case ConfigException _ when cause.getCause() instanceof LinkageError -> "Correct the dependencies.";
      case ConfigException _ -> "Correct the properties nokv.*, or the file that they name.";
      case LockedException _ -> "Stop the other application, or set another nokv.directory. In tests, set none or "
          + "use @AutoConfigureInMemoryNoKV: Spring keeps several contexts open at a time.";
      case CorruptException _ -> "Run `nokv-launcher check` on the directory, then restore a backup or repair it. "
          + "If it holds only caches, delete it.";
      case TooNewException _ -> "Use the release of NoKV that wrote the directory, or a later one.";
      default -> "Check nokv.directory: this user must be able to write there, and its disk needs free space.";
    };
    return new FailureAnalysis("NoKV cannot start: " + cause.getMessage(), action, cause);
  }

  private static boolean happenedWhileOpening(Throwable failure) {
    for (Throwable cause = failure; cause != null; cause = cause.getCause()) {
      if (cause instanceof BeanCreationException bean && (StoreConfiguration.STORE_BEAN.equals(bean.getBeanName())
          || StoreConfiguration.OTHER_NAME.equals(bean.getBeanName()))) {
        return true;
      }
    }
    return false;
  }
}
