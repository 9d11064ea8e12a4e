package nokv.launcher.data;

import java.util.Map;
import nokv.admin.text.Moment;
import nokv.api.InvalidArgumentException;
import nokv.api.Transaction;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** The commands of a shell that concern its session. */
@Command(name = "", description = "Commands on the data. Keys and values are text, hex:… or base64:….")
final class ShellControls {
  private final DataSession session;
  boolean over;
  @Spec
  private CommandSpec spec;

  @SuppressWarnings("NullAway.Init")
  ShellControls(DataSession session) {
    this.session = session;
  }

  @Command(name = "begin",
      description = "Begins a transaction: the following commands read one state of the data and their own writes.")
  int begin() {
    if (session.transaction != null) throw new InvalidArgumentException("a transaction is open; end it first");
    if (session.version != 0) {
      throw new InvalidArgumentException("this session reads the past; return to the present with \"at now\"");
    }
    session.transaction = session.store.begin();
    return 0;
  }

  @Command(name = "commit",
      description = "Commits the transaction. If another client has changed one of the written keys since its start, "
          + "nothing is written.")
  int commit() {
    Transaction transaction = end();
    print(transaction.commit());
    return 0;
  }

  @Command(name = "rollback", description = "Ends the transaction without a change.")
  int rollback() {
    end().rollback();
    return 0;
  }

  private Transaction end() {
    @Nullable
    Transaction transaction = session.transaction;
    if (transaction == null) throw new InvalidArgumentException("there is no transaction; start one with begin");
    session.transaction = null;
    return transaction;
  }

  // picocli finds the argument of a method only if the help options were declared before it
  @Command(name = "at", mixinStandardHelpOptions = true,
      description = "Reads the state at a version from now on, or the present one with \"at now\".")
  int at(@Parameters(paramLabel = "VERSION|now",
      description = "A version, as --json shows it, or a time.") String version) {
    if (session.transaction != null) throw new InvalidArgumentException("a transaction is open; end it first");
    session.version = version.equals("now") ? 0 : Moment.version("the moment", version);
    return 0;
  }

  @Command(name = "exit", aliases = "quit", description = "Exits the shell. An open transaction is rolled back.")
  int exit() {
    if (session.transaction != null) rollback();
    over = true;
    return 0;
  }

  private void print(long version) {
    spec.commandLine().getOut().println(session.json
        ? session.json(Map.of("version", String.valueOf(version)))
        : "version " + version);
  }
}
