package nokv.launcher.data;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.io.PrintWriter;
import java.nio.charset.StandardCharsets;
import java.util.List;
import nokv.launcher.cli.CommandErrors;
import nokv.launcher.cli.ExitCode;
import nokv.launcher.help.HelpCommand;
import nokv.runtime.text.TextInput;
import org.jline.reader.EOFError;
import org.jline.reader.ParsedLine;
import org.jline.reader.Parser;
import org.jline.reader.impl.DefaultParser;
import picocli.CommandLine;

/** Runs the lines of a session. Words are separated by spaces and can be quoted as in a Unix shell. */
final class Shell {
  final DataSession session;
  final CommandLine commands;
  final DefaultParser parser = new DefaultParser() {
    /** Quotes and backslashes in a comment mean nothing. */
    @Override
    public ParsedLine parse(String line, int cursor, ParseContext context) {
      boolean isComment = context == ParseContext.ACCEPT_LINE && line.stripLeading().startsWith("#");
      return isComment ? super.parse("", 0, context) : super.parse(line, cursor, context);
    }
  };
  private final PrintWriter err;
  private final ShellControls controls;

  Shell(DataSession session, PrintWriter out, PrintWriter err) {
    this.session = session;
    this.err = err;
    controls = new ShellControls(session);
    commands = new CommandLine(controls);
    DataCommands.add(commands, session);
    commands.addSubcommand(new HelpCommand());
    CommandErrors.prepare(commands, out, err);
    parser.setEofOnUnclosedQuote(true);
    parser.setEofOnEscapedNewLine(true);
  }

  /** Returns true after the command {@code exit}. */
  boolean isOver() {
    return controls.over;
  }

  /** Runs a line and returns its exit code. An empty line, and so a comment, does nothing. */
  int execute(List<String> words) {
    if (words.stream().allMatch(String::isEmpty)) return 0;
    return commands.execute(words.toArray(String[]::new));
  }

  /**
   * Runs the lines of a program until one fails, so that no later line relies on it.
   *
   * @return exit code: that of the line that failed; 1 if a transaction was left open
   */
  int run(InputStream in) throws IOException {
    // Each line is decoded on its own, so that all lines before an invalid one run.
    var lines = new BufferedReader(new InputStreamReader(in, StandardCharsets.ISO_8859_1));
    int number = 0;
    int first = 0; // the line on which the text began
    var text = new StringBuilder();
    boolean quoted = false;
    for (String line; !isOver() && (line = lines.readLine()) != null;) {
      number++;
      try {
        line = TextInput.decode(line.getBytes(StandardCharsets.ISO_8859_1));
      } catch (IOException e) {
        err.println("nokv: " + e.getMessage() + ", or write bytes as hex:… or base64:…");
        return stop(number, ExitCode.USAGE_ERROR);
      }
      if (text.isEmpty()) first = number;
      text.append(line);
      // Parsing the text again for each line would take hours after a stray quote in a large file.
      if (quoted && line.indexOf('"') < 0 && line.indexOf('\'') < 0) {
        text.append('\n');
        continue;
      }
      ParsedLine parsed;
      try {
        parsed = parser.parse(text.toString(), text.length(), Parser.ParseContext.ACCEPT_LINE);
      } catch (EOFError e) {
        quoted = !line.endsWith("\\");
        text.append('\n');
        continue;
      }
      text.setLength(0);
      quoted = false;
      int code = execute(parsed.words());
      if (code != 0) return stop(number, code);
    }
    if (!text.isEmpty()) {
      err.println("nokv: line " + first + " has a quote that does not end; it and the lines after it were not run");
      return ExitCode.USAGE_ERROR;
    }
    if (session.transaction == null) return 0;
    err.println("nokv: the open transaction was rolled back; end it with commit");
    return ExitCode.FAILED;
  }

  private int stop(int line, int code) {
    err.println("nokv: stopped at line " + line
        + (session.transaction == null ? "" : "; its transaction was rolled back"));
    return code;
  }
}
