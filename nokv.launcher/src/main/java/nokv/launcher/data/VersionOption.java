package nokv.launcher.data;

import nokv.admin.text.Moment;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** Option of the commands that read one state of the data. */
final class VersionOption {
  @Option(names = "--at", paramLabel = "VERSION",
      description = "Reads the state at a version, as --json shows it, or at a time. "
          + "Old ones are kept for txn.keep_versions.")
  private @Nullable String at;

  /** Returns the version; 0 = the newest. */
  long version() {
    return at == null ? 0 : Moment.version("--at", at);
  }
}
