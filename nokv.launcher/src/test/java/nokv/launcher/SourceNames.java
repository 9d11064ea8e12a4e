package nokv.launcher;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;

/**
 * Finds names in comments and pages that no source declares. The compiler checks none of them, and the Javadoc tool
 * only those in exported classes. Patterns stand in for a parser, so a local variable passes for a field of its file.
 */
final class SourceNames {
  // The look-aheads reject most positions at once, which halves the time for all sources.
  private static final Pattern COMMENT_OR_LITERAL = Pattern.compile("(?=[/\"'])(?:"
      + "/\\*.*?\\*/|//[^\n]*|\"\"\".*?\"\"\"|\"(?:[^\"\\\\]++|\\\\.)*+\"|'(?:[^'\\\\]++|\\\\.)++')", Pattern.DOTALL);
  private static final Pattern WORD = Pattern.compile("\\w+");
  private static final Pattern TYPE = Pattern.compile("(?=[cier])\\b(?:class|interface|enum|record) (\\w+)([^{]*)\\{");
  private static final Pattern MEMBER = Pattern.compile("[\\w>\\]](?=\\s)(?<!return|new|else)\\s++(\\w++) ?[(=;]");
  private static final String MARK = "(?:`|\\{@(?:code|link|linkplain|value)[\\s*]+)";
  /** A word in camel case, or a capitalized one that stands alone. */
  private static final Pattern NAME = Pattern
      .compile(MARK + "([A-Z][a-z0-9]+[A-Z]\\w*|[A-Z][a-z]+(?=[`}])|[a-z]+[A-Z][a-z]\\w*(?=[`}]))");
  private static final Pattern OWN_MEMBER = Pattern.compile(MARK + "#([a-zA-Z]\\w*)");
  private static final Pattern MEMBER_OF_TYPE = Pattern.compile(MARK + "([A-Z]\\w*)[.#](?!class\\b|java\\b)(\\w+)");

  /** @param headers the words between the name of each type and its body: components and supertypes */
  private record Source(String name, String comments, Set<String> members, Set<String> headers) {}

  private final List<Source> sources = new ArrayList<>();
  private final Map<String, List<Source>> byType = new HashMap<>();
  private final Set<String> words = new HashSet<>();
  private final Set<String> foreign = new HashSet<>();

  /** Accepts the words of a text as names, and any member of them. */
  void addForeign(String text) {
    WORD.matcher(text).results().forEach(word -> foreign.add(word.group()));
  }

  void addSource(String name, String text) {
    var comments = new StringBuilder();
    String code = COMMENT_OR_LITERAL.matcher(text).replaceAll(part -> {
      if (part.group().startsWith("/")) comments.append(part.group()).append('\n');
      return "\"\"";
    });
    var source = new Source(name, comments.toString(), new HashSet<>(), new HashSet<>());
    WORD.matcher(code).results().map(MatchResult::group).forEach(word -> {
      words.add(word);
      if (Character.isUpperCase(word.charAt(0))) source.members.add(word); // constants and nested types
    });
    MEMBER.matcher(code).results().forEach(member -> source.members.add(member.group(1)));
    TYPE.matcher(code).results().forEach(type -> {
      byType.computeIfAbsent(type.group(1), none -> new ArrayList<>()).add(source);
      WORD.matcher(type.group(2)).results().forEach(word -> source.headers.add(word.group()));
    });
    sources.add(source);
  }

  /** Returns the stale names in the comments of all sources, each after the name of its source. */
  Set<String> staleInComments() {
    var stale = new TreeSet<String>();
    for (Source source : sources) {
      stale.addAll(staleNames(source.name, source.comments));
      stale.addAll(staleMembers(source.name, source.comments));
      stale.addAll(find(source.name, source.comments, OWN_MEMBER, link -> !has(source, link.group(1), 2)));
    }
    return stale;
  }

  /** Returns the names in a text that occur in no code. */
  List<String> staleNames(String where, String text) {
    return find(where, text, NAME, name -> !words.contains(name.group(1)) && !foreign.contains(name.group(1)));
  }

  /** Returns the members that a text names with one of our types, and that this type lacks. */
  List<String> staleMembers(String where, String text) {
    return find(where, text, MEMBER_OF_TYPE, name -> byType.containsKey(name.group(1))
        && !foreign.contains(name.group(1)) && !typeHas(name.group(1), name.group(2), 2));
  }

  private static List<String> find(String where, String text, Pattern pattern, Predicate<MatchResult> stale) {
    return pattern.matcher(text).results().filter(stale)
        .map(found -> where + ": " + found.group().replaceFirst(MARK, "")).toList();
  }

  private boolean typeHas(String type, String member, int levels) {
    return byType.getOrDefault(type, List.of()).stream().anyMatch(source -> has(source, member, levels));
  }

  /** @param levels how many levels of supertypes count */
  private boolean has(Source source, String member, int levels) {
    return source.members.contains(member) || source.headers.contains(member)
        || (levels > 0 && source.headers.stream().anyMatch(type -> typeHas(type, member, levels - 1)));
  }
}
