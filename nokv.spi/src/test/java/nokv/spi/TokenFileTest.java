package nokv.spi;

import static java.nio.charset.StandardCharsets.UTF_16BE;
import static java.nio.charset.StandardCharsets.UTF_16LE;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;

import java.io.IOException;
import java.nio.charset.Charset;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class TokenFileTest {
  /** The blank is that of {@code echo s3cret > token} in cmd.exe. */
  @Test
  void aTokenIsReadAsWindowsSavesIt(@TempDir Path folder) throws IOException {
    for (Charset charset : List.of(UTF_8, UTF_16LE, UTF_16BE)) {
      for (String text : List.of("s3cret", "\uFEFFs3cret\r\n", "s3cret \r\nsecond line")) {
        Path file = Files.writeString(folder.resolve("token"), text, charset);
        var config = NodeConfig.embedded("data").with("security", "tls_ca", "ca.pem")
            .with("security", "token_file", file.toString());
        assertEquals("s3cret", Security.of(config).token(), charset + " " + text);
      }
    }
  }
}
