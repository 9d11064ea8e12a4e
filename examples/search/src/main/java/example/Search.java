package example;

import java.nio.file.Path;
import java.util.Scanner;
import nokv.api.Codec;
import nokv.api.ColumnFamily;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.api.TypedMap;
import nokv.api.WriteBatch;

/**
 * Documents with full-text search. Reads commands: {@code put ID TEXT}, {@code delete ID}, {@code find WORD},
 * {@code count}.
 */
public final class Search {
  private static final TypedMap<String, String> DOCUMENTS = new TypedMap<>(ColumnFamily.of(16, "documents"), Codec.TEXT,
      Codec.TEXT);

  public static void main(String[] arguments) throws Exception {
    Path directory = Path.of(arguments[0]);
    try (KvStore store = NoKV.open(directory.resolve("store"));
        var index = new SearchIndex(store, DOCUMENTS, directory.resolve("index"));
        var input = new Scanner(System.in)) {
      while (input.hasNextLine()) {
        String[] command = input.nextLine().split(" ", 3);
        // The command and the number of its arguments.
        switch (command[0] + " " + (command.length - 1)) {
          case "put 2" -> DOCUMENTS.put(store, command[1], command[2]);
          case "delete 1" -> DOCUMENTS.delete(store, command[1]);
          case "find 1" -> {
            index.await(newest(store));
            System.out.println(index.find(command[1]));
          }
          case "count 0" -> {
            index.await(newest(store));
            long stored = store.count(DOCUMENTS.family(), KeyRange.ALL);
            System.out.println(stored + " documents, " + index.size() + " in the index");
          }
          default -> System.out.println("put ID TEXT, delete ID, find WORD or count");
        }
      }
    }
  }

  /** Returns a version that is not below that of any write so far. */
  private static long newest(KvStore store) {
    return store.write(new WriteBatch());
  }
}
