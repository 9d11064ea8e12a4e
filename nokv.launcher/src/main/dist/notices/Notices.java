import java.util.zip.ZipFile;

/**
 * {@code java Notices.java THIS_FOLDER DISTRIBUTION}: writes THIRD-PARTY.txt, with the licences and notices of the
 * distribution's libraries. Fails if libraries.txt has no line for one of them.
 */
void main(String[] arguments) throws IOException {
  Path folder = Path.of(arguments[0]);
  Path home = Path.of(arguments[1]);
  List<String[]> known = Files.readAllLines(folder.resolve("libraries.txt")).stream()
      .filter(line -> !line.startsWith("#")).map(line -> line.split(" +\\| +")).toList();
  var list = new StringBuilder("NoKV includes these libraries. The text of Apache-2.0 is in LICENSE.\n\n");
  var licences = new TreeSet<String>();
  var jarsByText = new LinkedHashMap<String, Set<String>>();
  for (Path jar : libraries(home)) {
    String name = jar.getFileName().toString();
    String[] library = known.stream().filter(each -> name.matches(each[0])).findFirst().orElse(null);
    if (library == null) {
      System.err.println("nokv: add the licence of " + name + " to " + folder.resolve("libraries.txt"));
      System.exit(1);
    }
    list.append(name + ": " + library[1] + "; " + library[2] + "\n");
    licences.add(library[1]);
    for (String text : legalFiles(jar)) jarsByText.computeIfAbsent(text, first -> new TreeSet<>()).add(name);
  }
  licences.remove("Apache-2.0");
  for (String licence : licences) {
    list.append("\n==== " + licence + "\n\n" + Files.readString(folder.resolve(licence + ".txt")));
  }
  jarsByText.forEach((text, jars) -> list.append("\n==== From " + String.join(", ", jars) + "\n\n" + text + "\n"));
  Files.writeString(home.resolve("THIRD-PARTY.txt"), list);
}

List<Path> libraries(Path home) throws IOException {
  try (var files = Files.walk(home, 2)) {
    return files.filter(file -> file.getParent().getFileName().toString().startsWith("lib"))
        .filter(file -> file.getFileName().toString().matches("(?!nokv\\.).*\\.jar")).sorted().toList();
  }
}

List<String> legalFiles(Path jar) throws IOException {
  var texts = new ArrayList<String>();
  try (var zip = new ZipFile(jar.toFile())) {
    for (var entry : Collections.list(zip.entries())) {
      if (!entry.getName().matches("(META-INF/)?[^/]*(LICENSE|NOTICE)[^/]*")) continue;
      texts.add(new String(zip.getInputStream(entry).readAllBytes(), StandardCharsets.UTF_8).strip());
    }
  }
  return texts;
}
