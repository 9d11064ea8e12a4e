package nokv.launcher.data;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import nokv.admin.text.KeyValueText;
import org.jline.reader.Candidate;
import org.jline.reader.EndOfFileException;
import org.jline.reader.LineReader;
import org.jline.reader.LineReaderBuilder;
import org.jline.reader.ParsedLine;
import org.jline.reader.UserInterruptException;
import org.jline.terminal.Terminal;
import org.jline.terminal.TerminalBuilder;
import picocli.CommandLine;

/** The prompt of a shell on a terminal: line editing, history and completion. */
final class ShellPrompt {
  /** For the user's eyes only, because it has the written values. */
  private static final Path HISTORY = Path.of(System.getProperty("user.home"), ".nokv_history");
  private static final int COMPLETED_KEYS = 50;

  private final Shell shell;

  private ShellPrompt(Shell shell) {
    this.shell = shell;
  }

  static int run(Shell shell) throws IOException {
    try (Terminal terminal = TerminalBuilder.builder().name("nokv").system(true).build()) {
      LineReader reader = LineReaderBuilder.builder().terminal(terminal).parser(shell.parser)
          .completer((line, word, candidates) -> new ShellPrompt(shell).complete(word, candidates))
          .variable(LineReader.SECONDARY_PROMPT_PATTERN, "   > ")
          .option(LineReader.Option.DISABLE_EVENT_EXPANSION, true)
          .build();
      if (protectHistory()) reader.setVariable(LineReader.HISTORY_FILE, HISTORY);
      shell.session.onInterrupt = action -> terminal.handle(Terminal.Signal.INT, action == null
          ? Terminal.SignalHandler.SIG_DFL
          : signal -> action.run());
      shell.session.nameSource(terminal.writer());
      terminal.writer().println("Type help for the commands, exit to leave.");
      while (!shell.isOver()) {
        try {
          reader.readLine(prompt(shell.session));
          shell.execute(reader.getParsedLine().words());
        } catch (UserInterruptException e) {
          // Ctrl-C discards the line
        } catch (EndOfFileException e) {
          break;
        }
      }
      return 0;
    }
  }

  private static String prompt(DataSession session) {
    return session.transaction != null ? "nokv*> " : session.version != 0 ? "nokv@" + session.version + "> " : "nokv> ";
  }

  /** Creates the file of the history, readable by its owner only. Returns false if there can be none. */
  private static boolean protectHistory() {
    try {
      if (Files.exists(HISTORY)) return Files.isWritable(HISTORY);
      Files.createFile(HISTORY, PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------")));
      return true;
    } catch (IOException | UnsupportedOperationException e) {
      return false;
    }
  }

  private void complete(ParsedLine line, List<Candidate> candidates) {
    CommandLine command = shell.commands;
    for (String word : line.words().subList(0, line.wordIndex())) {
      if (command.getSubcommands().isEmpty()) break;
      if (word.equals("help")) continue;
      command = command.getSubcommands().get(word);
      if (command == null) return;
    }
    if (!command.getSubcommands().isEmpty()) {
      command.getSubcommands().keySet().forEach(name -> candidates.add(new Candidate(name)));
    } else if (line.word().startsWith("-")) {
      command.getCommandSpec().optionsMap().keySet().forEach(name -> candidates.add(new Candidate(name)));
    } else if (command.getCommandSpec().findOption("--family") != null) {
      completeKey(line.word().substring(0, line.wordCursor()), candidates);
    }
  }

  /** Offers the first keys of the default family that begin with the typed text. */
  private void completeKey(String typed, List<Candidate> candidates) {
    try {
      shell.session.read(0, reader -> {
        var range = KeyValueText.parseRange("", "", typed);
        try (var cursor = reader.scan(nokv.api.ColumnFamily.DEFAULT, range, nokv.api.Direction.FORWARD)) {
          for (int i = 0; i < COMPLETED_KEYS && cursor.next(); i++) {
            candidates.add(new Candidate(KeyValueText.formatKey(cursor.key())));
          }
        }
        return null;
      });
    } catch (nokv.api.NoKVException e) {
      // no keys, no offer; the command itself will report the reason
    }
  }
}
