package nokv.vfs.encrypted;

import java.io.IOException;
import java.io.InputStream;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import nokv.api.ConfigException;
import nokv.runtime.text.HomeDirectory;
import nokv.runtime.text.TextInput;
import nokv.spi.Option;
import nokv.spi.Options;

/**
 * Where the master keys come from.
 *
 * @param option the one of {@link #OPTIONS} that is set
 * @param value its value
 */
record KeySource(Option option, String value) {
  private static final int COMMAND_SECONDS = 60;
  private static final int MAX_BYTES = 64 << 10;
  private static final Option FILE = Option.of("key_file", Option.Type.TEXT, "",
      "File with the master key: 256 bits in hex or Base64. Earlier keys may follow on further lines; they only "
          + "decrypt. Give one of key_file, key_command and master_key.");
  private static final Option COMMAND = Option.of("key_command", Option.Type.TEXT, "",
      "Shell command that prints what key_file would contain, within " + COMMAND_SECONDS
          + " s. It runs at each opening.");
  private static final Option TEXT = Option.of("master_key", Option.Type.TEXT, "",
      "The master key itself, for the variable NOKV_ENCRYPTED_MASTER_KEY or an application. Earlier keys may follow "
          + "after commas.")
      .asSecret();
  static final List<Option> OPTIONS = List.of(FILE, COMMAND, TEXT);

  /** @throws ConfigException unless exactly one source is set */
  static KeySource of(Options options) {
    List<Option> set = OPTIONS.stream()
        .filter(option -> options.has(option.name()) && !options.text(option.name()).isBlank()).toList();
    if (set.isEmpty()) {
      throw new ConfigException("the encryption key is missing; set encrypted.key_file, encrypted.key_command or "
          + "encrypted.master_key. The launcher and NoKV.fromConfig also read the variable NOKV_ENCRYPTED_MASTER_KEY");
    }
    if (set.size() > 1) {
      throw new ConfigException(name(set.get(0)) + " and " + name(set.get(1)) + " exclude each other; remove one");
    }
    String value = options.text(set.getFirst().name());
    return new KeySource(set.getFirst(), set.getFirst().equals(FILE) ? HomeDirectory.expand(value) : value);
  }

  private static String name(Option option) {
    return "encrypted." + option.name();
  }

  /** Returns true if another {@link #read} may find other keys. That of a pipe could block for ever. */
  boolean canChange() {
    return isCommand() || option.equals(FILE) && Files.isRegularFile(Path.of(value));
  }

  boolean isCommand() {
    return option.equals(COMMAND);
  }

  /**
   * Gets the keys. Blocks.
   *
   * @throws ConfigException if that fails
   */
  MasterKeys read() {
    try {
      if (isCommand()) return new MasterKeys(runCommand(), "the output of " + this);
      if (option.equals(TEXT)) return new MasterKeys(value, toString());
      try (InputStream file = Files.newInputStream(Path.of(value))) {
        return new MasterKeys(TextInput.decode(file.readNBytes(MAX_BYTES)), toString());
      }
    } catch (NoSuchFileException e) {
      throw missing("does not exist");
    } catch (AccessDeniedException e) {
      throw missing("cannot be read by this user");
    } catch (IOException e) {
      throw missing("cannot be read: " + e.getMessage());
    }
  }

  private String runCommand() throws IOException {
    // It gets no input, which may be that of a command of ours.
    Process process = new ProcessBuilder("/bin/sh", "-c", value).redirectError(ProcessBuilder.Redirect.INHERIT).start();
    process.getOutputStream().close();
    try (InputStream output = process.getInputStream()) {
      if (!process.waitFor(COMMAND_SECONDS, TimeUnit.SECONDS)) {
        throw missing("has not ended within " + COMMAND_SECONDS + " s");
      }
      if (process.exitValue() != 0) throw missing("has ended with exit code " + process.exitValue());
      // Not up to the end of the pipe, which an agent that the command has started may keep open.
      return TextInput.decode(output.readNBytes(Math.min(output.available(), MAX_BYTES)));
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw missing("was interrupted");
    } finally {
      if (process.isAlive()) {
        process.descendants().forEach(ProcessHandle::destroyForcibly);
        process.destroyForcibly();
      }
    }
  }

  private ConfigException missing(String reason) {
    return new ConfigException("the encryption key is missing: " + this + " " + reason + ". Nothing was changed");
  }

  /** Names the source without a secret: a command may contain a token, and a key may be given as the name of a file. */
  @Override
  public String toString() {
    boolean showsValue = option.equals(FILE) && !MasterKeys.isKey(value);
    return name(option) + (showsValue ? " " + value : "");
  }
}
