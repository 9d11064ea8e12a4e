package example;

import java.nio.file.Path;
import java.time.Duration;
import java.util.Scanner;
import nokv.api.Codec;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.NamedMap;
import nokv.api.NoKV;
import nokv.api.Snapshot;
import nokv.api.WriteBatch;

/**
 * Documents with full-text search. Reads commands: {@code put ID TEXT}, {@code expire ID MILLIS}, {@code delete ID},
 * {@code find WORD}, {@code count}.
 */
public final class Search {
  public static void main(String[] arguments) throws Exception {
    Path directory = Path.of(arguments[0]);
    try (KvStore store = NoKV.open(directory.resolve("store"))) {
      run(store, directory.resolve("index"));
    }
  }

  private static void run(KvStore store, Path indexDirectory) throws Exception {
    NamedMap<String, String> documents = store.map("documents", Codec.TEXT, Codec.TEXT);
    try (var index = new SearchIndex(store, documents, indexDirectory); var input = new Scanner(System.in)) {
      while (input.hasNextLine()) {
        String[] command = input.nextLine().split(" ", 3);
        // The command and the number of its arguments.
        switch (command[0] + " " + (command.length - 1)) {
          case "put 2" -> documents.put(command[1], command[2]);
          case "expire 2" -> {
            if (documents.get(command[1]) instanceof String text) {
              documents.put(command[1], text, Duration.ofMillis(Long.parseLong(command[2])));
            }
          }
          case "delete 1" -> documents.delete(command[1]);
          case "find 1" -> {
            index.await(newest(store));
            System.out.println(index.find(command[1]));
          }
          case "count 0" -> {
            try (Snapshot snapshot = store.snapshot()) {
              index.await(snapshot.timestamp());
              long stored = documents.in(snapshot).count(KeyRange.ALL);
              System.out.println(stored + " documents, " + index.size() + " in the index");
            }
          }
          default -> System.out.println("put ID TEXT, expire ID MILLIS, delete ID, find WORD or count");
        }
      }
    }
  }

  /** Returns a version that is not below that of any write so far. */
  private static long newest(KvStore store) {
    return store.write(new WriteBatch());
  }
}
