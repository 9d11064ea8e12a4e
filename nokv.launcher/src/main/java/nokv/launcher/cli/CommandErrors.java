package nokv.launcher.cli;

import java.io.PrintWriter;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import nokv.api.ConfigException;
import nokv.api.InvalidArgumentException;
import nokv.api.NoKVException;
import nokv.runtime.version.BuildVersion;
import nokv.service.Failures;
import nokv.spi.internal.Nearest;
import picocli.CommandLine;
import picocli.CommandLine.MissingParameterException;
import picocli.CommandLine.Model.ArgSpec;
import picocli.CommandLine.Model.OptionSpec;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.TypeConversionException;
import picocli.CommandLine.UnmatchedArgumentException;

/** Reports each failure of a command as one line on standard error, and its kind by the exit code. */
public final class CommandErrors {
  private CommandErrors() {}

  /** Gives all commands their output, {@code --help} and one-line messages for failures. */
  public static void prepare(CommandLine line, PrintWriter out, PrintWriter err) {
    // @FILE is a value of put, not a file of arguments
    line.setExpandAtFiles(false);
    // picocli's warnings quote arguments, such as a password with a quotation mark in it
    CommandLine.tracer().setLevel(CommandLine.TraceLevel.OFF);
    line.registerConverter(Path.class, CommandErrors::path);
    for (CommandLine command : all(line)) {
      command.getCommandSpec().version(BuildVersion.describe()).mixinStandardHelpOptions(true);
      command.setOut(out).setErr(err)
          .setParameterExceptionHandler((error, given) -> fail(err, describe(error, given), ExitCode.USAGE_ERROR))
          .setExecutionExceptionHandler((failure, on, parsed) -> fail(err, failure));
    }
  }

  /** An empty path is mostly a variable that is not set, and would be the working directory. */
  private static Path path(String text) {
    if (text.isEmpty()) throw new TypeConversionException("it is empty, expected a file or directory");
    return Path.of(text);
  }

  /** Prints a failure as one line and returns its exit code. */
  public static int fail(PrintWriter err, Throwable failure) {
    if (Logging.TRACE) failure.printStackTrace(err);
    if (failure instanceof ConfigException || failure instanceof InvalidArgumentException) {
      return fail(err, Failures.describe(failure), ExitCode.USAGE_ERROR);
    }
    if (failure instanceof InvalidPathException path) {
      return fail(err, "no file can have this name: " + Failures.describe(path), ExitCode.USAGE_ERROR);
    }
    if (failure instanceof NoKVException) return fail(err, Failures.describe(failure), ExitCode.FAILED);
    StackTraceElement[] at = failure.getStackTrace();
    return fail(err, "defect: " + failure.getClass().getSimpleName() + ": " + Failures.describe(failure)
        + (at.length == 0 ? "" : " at " + at[0])
        + "; set NOKV_TRACE=1 for a stack trace", ExitCode.FAILED);
  }

  private static int fail(PrintWriter err, String message, int code) {
    err.println("nokv: " + message);
    err.flush();
    return code;
  }

  private static List<CommandLine> all(CommandLine line) {
    var all = new ArrayList<>(List.of(line));
    for (CommandLine child : line.getSubcommands().values()) all.addAll(all(child));
    return all;
  }

  private static String describe(ParameterException error, String[] arguments) {
    CommandLine command = error.getCommandLine();
    if (error instanceof UnmatchedArgumentException unmatched && !unmatched.getUnmatched().isEmpty()) {
      String word = unmatched.getUnmatched().getFirst();
      if (word.startsWith("-")) {
        word = word.split("[=:\\s]", 2)[0];
      } else if (Arrays.stream(arguments).anyMatch(CommandErrors::mayHaveSecret)) {
        return command.getCommandSpec().qualifiedName() + " has an unexpected argument, which is not shown because it "
            + "may be part of a password; write -DKEY=VALUE as one word, in quotes if the value has spaces";
      }
      if (word.startsWith("-")) {
        var options = command.getCommandSpec().optionsMap().keySet();
        // the rest of -aPASSWORD is a value
        if (word.matches("-[a-zA-Z].+") && Nearest.to(word, options) == null) word = word.substring(0, 2);
        return "\"" + word + "\" is not an option of " + command.getCommandSpec().qualifiedName()
            + Nearest.hint(word, options);
      }
      if (!command.getSubcommands().isEmpty()) {
        return "\"" + word + "\" is not a command" + Nearest.hint(word, visibleCommands(command));
      }
      return "\"" + word + "\" is an unexpected argument of " + command.getCommandSpec().qualifiedName();
    }
    if (error instanceof MissingParameterException missing && !missing.getMissing().isEmpty()) {
      return "missing " + missing.getMissing().stream().map(CommandErrors::label).collect(Collectors.joining(", "))
          + "; see \"" + command.getCommandSpec().qualifiedName() + " --help\"";
    }
    boolean isGroup = !command.getSubcommands().isEmpty() && command.getCommandSpec().options().stream()
        .allMatch(option -> option.usageHelp() || option.versionHelp());
    if (isGroup && command.getParseResult() != null) {
      return "missing command; expected one of " + String.join(", ", visibleCommands(command));
    }
    return Failures.describe(error);
  }

  private static boolean mayHaveSecret(String argument) {
    return argument.startsWith("-D") && !argument.contains("=") || argument.contains("://") && argument.contains("@")
        || (argument.startsWith("-") || argument.contains("="))
            && Stream.of("pass", "auth", "users", "secret", "token", "key=")
                .anyMatch(argument.toLowerCase(Locale.ROOT)::contains);
  }

  private static String label(ArgSpec argument) {
    return argument instanceof OptionSpec option ? option.longestName() : argument.paramLabel();
  }

  private static List<String> visibleCommands(CommandLine command) {
    return command.getSubcommands().entrySet().stream()
        .filter(each -> !each.getValue().getCommandSpec().usageMessage().hidden()).map(each -> each.getKey()).toList();
  }
}
