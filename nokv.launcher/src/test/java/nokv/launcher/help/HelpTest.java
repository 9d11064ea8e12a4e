package nokv.launcher.help;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import nokv.launcher.InProcessLauncher;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("extended")
final class HelpTest {
  @Test
  void helpIsThatOfTheCommandItself() {
    assertEquals(InProcessLauncher.run("--help"), InProcessLauncher.run("help"));
    assertEquals(InProcessLauncher.run("region", "split", "--help"), InProcessLauncher.run("help", "region", "split"));
    assertEquals("nokv: \"scna\" is not a command; did you mean \"scan\"?", InProcessLauncher.fail(2, "help", "scna"));
  }

  @Test
  void everyVisibleCommandHasAManPage(@TempDir Path directory) throws IOException {
    InProcessLauncher.run("man", directory.toString());
    String scan = Files.readString(directory.resolve("nokv-launcher-scan.1"));
    assertTrue(scan.startsWith(".TH \"NOKV-LAUNCHER-SCAN\" 1\n.SH NAME\nnokv\\-launcher\\-scan \\- "), scan);
    assertTrue(scan.contains(".TP\n.B \\-\\-prefix KEY\nOnly keys that begin with this.\n"), scan);
    assertTrue(Files.exists(directory.resolve("nokv-launcher-region-split.1")));
    assertTrue(Files.exists(directory.resolve("nokv-launcher-feed-list.1")));
    assertTrue(Files.readString(directory.resolve("nokv-launcher.1")).contains(".B scan\n"));
  }

  @Test
  void completionKnowsCommandsAndOptions() {
    for (String shell : new String[] {"bash", "zsh"}) {
      String script = InProcessLauncher.run("completion", shell);
      assertTrue(script.contains("complete -F _complete_nokv-launcher") && script.contains("'--keys-only'"), script);
    }
    String fish = InProcessLauncher.run("completion", "fish");
    assertTrue(fish.contains("complete -c nokv-launcher -n __fish_use_subcommand -a scan -d 'Prints the entries of a "
        + "range in the order of their keys, while it reads them'\n"), fish);
    assertTrue(fish.contains("-n '__fish_seen_subcommand_from scan' -l keys-only -d 'Prints no values, and does not "
        + "read them'\n"), fish);
  }
}
