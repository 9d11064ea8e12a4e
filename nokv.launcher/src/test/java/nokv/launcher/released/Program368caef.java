package nokv.launcher.released;

import static nokv.launcher.released.Checks.bytes;
import static nokv.launcher.released.Checks.check;
import static nokv.launcher.released.Checks.expect;
import static nokv.launcher.released.Checks.expectFailure;

import java.nio.file.Path;
import nokv.api.ConflictException;
import nokv.api.KvStore;
import nokv.api.NoKV;
import nokv.api.Transaction;

/**
 * A program for release 368caef (0.5.0), which adds nothing to the API of {@link Program7b64813}. It checks what a
 * retry loop of that release relies on: two open transactions do not wait for each other, and the later commit fails.
 */
public final class Program368caef {
  private Program368caef() {}

  /** Takes an empty directory, and leaves a store in it. */
  public static void main(String[] arguments) {
    byte[] key = bytes("counter");
    try (KvStore store = NoKV.options().directory(Path.of(arguments[0])).open()) {
      try (Transaction first = store.begin(); Transaction second = store.begin()) {
        expect(null, first.get(key));
        expect(null, second.get(key));
        first.put(key, bytes("first"));
        second.put(key, bytes("second"));
        second.commit();
        check(expectFailure(ConflictException.class, first::commit).retryable());
      }
      expect("second", store.get(key));
    }
  }
}
