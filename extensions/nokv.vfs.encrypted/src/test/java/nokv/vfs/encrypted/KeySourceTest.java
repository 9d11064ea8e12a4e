package nokv.vfs.encrypted;

import static java.nio.charset.StandardCharsets.UTF_16BE;
import static java.nio.charset.StandardCharsets.UTF_16LE;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.charset.Charset;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Base64;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import nokv.api.ConfigException;
import nokv.spi.NodeConfig;
import nokv.spi.Options;
import nokv.spi.PluginRegistry;
import nokv.spi.Vfs;
import nokv.testkit.ManualClock;
import nokv.testkit.StoredFiles;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class KeySourceTest {
  private static final String KEY = "fb".repeat(32);
  private static final String EARLIER = "01".repeat(32);

  @TempDir
  Path folder;

  private static MasterKeys read(Map<String, String> options) {
    return KeySource.of(Options.parse("encrypted", KeySource.OPTIONS, options)).read();
  }

  private static void assertRefused(String start, Map<String, String> options) {
    String message = assertThrows(ConfigException.class, () -> read(options)).getMessage();
    assertTrue(message.startsWith(start), message);
    assertFalse(message.contains("fbfb"), message);
  }

  @Test
  void allSourcesAndSpellingsGiveTheSameKeys() throws IOException {
    String base64 = Base64.getEncoder().encodeToString(HexFormat.of().parseHex(KEY));
    Path file = Files.writeString(folder.resolve("key"), "\n" + base64 + "\r\n" + EARLIER + "\r\n");
    for (var options : List.of(Map.of("key_file", file.toString(), "master_key", ""),
        Map.of("master_key", "FB".repeat(32) + ", " + EARLIER),
        Map.of("key_command", "cat; echo " + KEY + "; echo " + EARLIER))) {
      MasterKeys keys = read(options);
      assertEquals(new MasterKeys(KEY, "").currentId(), keys.currentId(), options.toString());
      assertTrue(keys.has(new MasterKeys(EARLIER, "").currentId()), options.toString());
    }
  }

  @Test
  void aKeyIsReadWithAByteOrderMarkAndCrlfAndUtf16IsRefusedWithTheCause() throws IOException {
    long id = new MasterKeys(KEY, "").currentId();
    Path file = folder.resolve("key");
    for (String mark : List.of("", "\uFEFF")) {
      String text = mark + KEY + " \r\n" + mark + EARLIER + "\r\n";
      assertEquals(id, read(Map.of("master_key", text)).currentId());
      for (var options : List.of(Map.of("key_file", file.toString()), Map.of("key_command", "cat '" + file + "'"))) {
        Files.writeString(file, text, UTF_8);
        assertEquals(id, read(options).currentId(), options.toString());
        for (Charset charset : List.of(UTF_16LE, UTF_16BE)) {
          Files.writeString(file, text, charset);
          String message = assertThrows(ConfigException.class, () -> read(options)).getMessage();
          assertTrue(message.contains("is not UTF-8"), message);
        }
      }
    }
  }

  @Test
  void aMissingOrInvalidKeyIsNamedButNeverShown() throws IOException {
    assertRefused("the encryption key is missing; set encrypted.key_file", Map.of());
    assertRefused("encrypted.key_file and encrypted.master_key exclude", Map.of("key_file", "a", "master_key", KEY));
    assertRefused("the encryption key is missing: encrypted.key_file absent does not exist",
        Map.of("key_file", "absent"));
    assertRefused("the encryption key is missing: encrypted.key_file does not exist", Map.of("key_file", KEY));
    assertRefused("the encryption key is missing: encrypted.key_file " + folder, Map.of("key_file", folder.toString()));
    assertRefused("encrypted.master_key has text that is no key", Map.of("master_key", KEY.substring(32)));
    assertRefused("encrypted.key_file " + folder + "/empty has no key",
        Map.of("key_file", Files.createFile(folder.resolve("empty")).toString()));
    assertRefused("the encryption key is missing: encrypted.key_command has ended with exit code 3",
        Map.of("key_command", "echo " + KEY + "; exit 3"));
    assertRefused("the output of encrypted.key_command has no key", Map.of("key_command", "true"));
  }

  @Test
  void fileSystemsThatWrapEachOtherAreRefused() {
    var config = NodeConfig.embedded("db").with("encrypted", "inner", "fault").with("fault", "inner", "encrypted");
    String message = assertThrows(ConfigException.class, () -> new EncryptedVfsProvider()
        .openForNode(new ManualClock().environment(), config, PluginRegistry.installed())).getMessage();
    assertTrue(message.startsWith("encrypted.inner leads back to encrypted"), message);
  }

  /** A cluster's backup is written through a file system of its own, and a series passes between processes. */
  @Test
  void aRunningNodeReadsFilesWhoseKeyWasAddedAfterItsStart() throws IOException {
    Path file = folder.resolve("key");
    for (var source : Map.of("key_file", file.toString(), "key_command", "cat '" + file + "'").entrySet()) {
      Files.writeString(file, EARLIER);
      var config = NodeConfig.embedded("db").with("encrypted", "inner", "mem")
          .with("encrypted", source.getKey(), source.getValue());
      try (Vfs running = new EncryptedVfsProvider().openForNode(new ManualClock().environment(), config,
          PluginRegistry.installed())) {
        Vfs disk = running.unencrypted();
        Vfs bucket = running.encrypting(disk);
        EncryptedFileTest.create(running, "old", new byte[1]);
        EncryptedFileTest.create(new EncryptedVfs(disk, new MasterKeys(KEY, "")), "new", new byte[2]);
        assertThrows(ConfigException.class, () -> StoredFiles.read(running, "new"));
        Files.writeString(file, KEY);
        for (Vfs vfs : List.of(running, bucket)) {
          assertEquals(2, StoredFiles.read(vfs, "new").length);
          assertEquals(1, StoredFiles.read(vfs, "old").length);
        }
      }
    }
  }
}
