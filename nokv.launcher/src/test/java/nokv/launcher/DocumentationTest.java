package nokv.launcher;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.io.IOException;
import java.nio.file.FileVisitResult;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.SimpleFileVisitor;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** What the pages and comments refer to exists: files, headings, classes and their members. */
final class DocumentationTest {
  private static final Path TOP = Path.of("..").toAbsolutePath().normalize();
  private static final Set<String> SKIPPED = Set.of(".git", "target", "node_modules", "nokv-data");
  private static final Pattern LINK = Pattern.compile("]\\(([^)\\s]+)\\)");
  private static final Pattern HEADING = Pattern.compile("(?m)^#+ +(.+)$");
  /** Names in other products, and names that stand for any. */
  private static final String FOREIGN = """
      InternalKeyKind kMinOverlappingRatio addBulk ReJSON XxxProvider failoverDetector
      Cache Stores timestampedKeyValueStoreBuilder timestampedKeyValueStoreWithHeadersBuilder
      """;

  private static List<Path> files(String suffix) throws IOException {
    var found = new ArrayList<Path>();
    Files.walkFileTree(TOP, new SimpleFileVisitor<>() {
      @Override
      public FileVisitResult preVisitDirectory(Path directory, BasicFileAttributes attributes) {
        return SKIPPED.contains(directory.getFileName().toString())
            ? FileVisitResult.SKIP_SUBTREE
            : FileVisitResult.CONTINUE;
      }

      @Override
      public FileVisitResult visitFile(Path file, BasicFileAttributes attributes) {
        if (file.toString().endsWith(suffix)) found.add(file);
        return FileVisitResult.CONTINUE;
      }
    });
    return found;
  }

  /** Returns the anchor that Markdown renderers give a heading. */
  private static String anchor(MatchResult heading) {
    return heading.group(1).strip().toLowerCase(Locale.ROOT).replaceAll("[^\\p{L}\\p{N} _-]", "").replace(' ', '-');
  }

  @Test
  void linksLeadToFilesAndHeadings() throws IOException {
    var broken = new TreeSet<String>();
    for (Path page : files(".md")) {
      for (MatchResult link : LINK.matcher(Files.readString(page)).results().toList()) {
        String target = link.group(1);
        if (target.matches("[a-z]+:.*")) continue;
        int hash = target.indexOf('#');
        String name = hash < 0 ? target : target.substring(0, hash);
        Path file = name.isEmpty() ? page : page.resolveSibling(name).normalize();
        boolean exists = Files.exists(file) && (hash < 0 || HEADING.matcher(Files.readString(file)).results()
            .anyMatch(heading -> anchor(heading).equals(target.substring(hash + 1))));
        if (!exists) broken.add(TOP.relativize(page) + ": " + target);
      }
    }
    assertEquals(Set.of(), broken);
  }

  @Tag("slow")
  @Test
  void namesInCommentsAndPagesExist() throws IOException {
    var names = new SourceNames();
    names.addForeign(FOREIGN);
    for (Path messages : files(".proto")) names.addForeign(Files.readString(messages).replaceAll("//.*", ""));
    for (Path source : files(".java")) names.addSource(source.getFileName().toString(), Files.readString(source));
    Set<String> stale = names.staleInComments();
    for (Path page : files(".md")) {
      String name = TOP.relativize(page).toString();
      String text = Files.readString(page);
      stale.addAll(names.staleMembers(name, text));
      // The guides also name the classes of clients and frameworks.
      if (name.startsWith("docs/internals") || name.equals("CONTRIBUTING.md")) {
        stale.addAll(names.staleNames(name, text));
      }
    }
    assertEquals(Set.of(), stale, "correct these names, or add those of other products to FOREIGN");
  }

  @Test
  void aRenamedClassMethodOrFieldIsFound() {
    var names = new SourceNames();
    names.addSource("Base", "class Base { void close() {} record Slot(int index) {} }");
    names.addSource("Queue", """
        /* Current: `Base`, `appendLock`, `Queue.close`, {@link #appendLock}, {@link #close}, {@link Slot#index}.
         * Stale: `Blocked`, `OldQueue`, `beginNow`, `Base.waitFor`, {@link Older}, {@link #appends}, {@link
         * #mark}. */
        class Queue extends Base {
          private final Lock appendLock;
          Queue(Lock appends) { appendLock = appends; log("// Blocked", '"', values.mark()); }
        }
        """);
    assertEquals(Set.of("Queue: Blocked", "Queue: OldQueue", "Queue: beginNow", "Queue: Base.waitFor", "Queue: Older",
        "Queue: #appends", "Queue: #mark"), names.staleInComments());
  }
}
