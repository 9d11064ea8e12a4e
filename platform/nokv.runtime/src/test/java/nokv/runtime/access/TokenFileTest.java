package nokv.runtime.access;

import static java.nio.charset.StandardCharsets.UTF_16BE;
import static java.nio.charset.StandardCharsets.UTF_16LE;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.charset.Charset;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import nokv.api.ConfigException;
import nokv.spi.NodeConfig;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class TokenFileTest {
  /** The blank is that of {@code echo s3cret > token} in cmd.exe. */
  @Test
  void aTokenIsReadWithAByteOrderMarkAndCrlfAndUtf16IsRefusedWithTheCause(@TempDir Path folder) throws IOException {
    for (String text : List.of("s3cret", "\uFEFFs3cret\r\n", "s3cret \r\nsecond line")) {
      Path file = Files.writeString(folder.resolve("token"), text, UTF_8);
      var config = NodeConfig.embedded("data").with("security", "tls_ca", "ca.pem")
          .with("security", "token_file", file.toString());
      assertEquals("s3cret", Security.of(config).token(), text);
      for (Charset charset : List.of(UTF_16LE, UTF_16BE)) {
        Files.writeString(file, text, charset);
        String message = assertThrows(ConfigException.class, () -> Security.of(config)).getMessage();
        assertTrue(message.endsWith("is not UTF-8; save it as UTF-8"), message);
      }
    }
  }
}
