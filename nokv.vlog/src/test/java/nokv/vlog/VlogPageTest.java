package nokv.vlog;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HexFormat;
import nokv.spi.ValuePointer;
import nokv.spi.Vfs;
import nokv.spi.VfsFile;
import nokv.vfs.MemVfs;
import org.junit.jupiter.api.Test;

/** Goal: the code reads the example on the format page. */
final class VlogPageTest {
  @Test
  void theExampleOfTheFormatPageIsReadAsItSays() throws IOException {
    var hex = new StringBuilder();
    for (String line : Files.readAllLines(Path.of("../docs/reference/formats/vlog.md"))) {
      if (line.matches("[0-9a-f]{4}  [0-9a-f]{2}.*")) hex.append(line, 6, Math.min(line.length(), 54));
    }
    byte[] bytes = HexFormat.of().parseHex(hex.toString().replace(" ", ""));
    assertFalse(open(bytes).sealed());
  }

  @Test
  void aSegmentOfVersion1IsReadAndContinuedInItsFormat() {
    assertEquals(0, open(HexFormat.of().parseHex("4e6f4b56766c6f6701000000010000000100000001046a4a425af19b020000002300"
        + "0000006b33" + "76616c7565".repeat(7))).salt);
  }

  private static ValueLogSegment open(byte[] bytes) {
    var disk = MemVfs.plain();
    disk.createDirectories("bucket-001");
    try (VfsFile file = disk.open("bucket-001/000001.vlog", Vfs.Mode.CREATE)) {
      file.write(0, MemorySegment.ofArray(bytes));
    }
    ValueLogSegment segment = ValueLogSegment.open(disk, "bucket-001", 1, 1, true);
    assertTrue(segment.hasHeader);
    assertArrayEquals("value".repeat(7).getBytes(), segment.read(new ValuePointer(1, 1, 24, 50)));
    return segment;
  }
}
