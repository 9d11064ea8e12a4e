package nokv.launcher.parity;

import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.lang.reflect.InvocationTargetException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import nokv.api.Change;
import nokv.api.ChangeBatch;
import nokv.api.ChangeStream;
import nokv.api.Cursor;
import nokv.api.Entry;
import nokv.api.FeedStatus;
import nokv.api.KeyRange;
import nokv.api.KvStore;
import nokv.api.MapInfo;
import nokv.api.NamedMap;
import nokv.api.Reader;
import nokv.api.Server;
import org.jspecify.annotations.Nullable;

/** Describes what a call has returned or thrown, without what must differ between stores: versions and times. */
final class Outcomes {
  /** Times and versions are above it, the numbers of the samples below. */
  private static final long LARGE = 1_000_000_000_000L;
  private static final int SHOWN_BYTES = 16;

  private Outcomes() {}

  static String of(Callable<? extends @Nullable Object> call) {
    try {
      return describe(call.call());
    } catch (Exception e) {
      return "throws " + (e instanceof InvocationTargetException wrapper ? wrapper.getTargetException() : e).getClass()
          .getSimpleName();
    }
  }

  /** Reads a result to its end, and closes it. */
  static String describe(@Nullable Object result) {
    return switch (result) {
      case null -> "null";
      case byte[] bytes -> HexFormat.of().formatHex(bytes, 0, Math.min(bytes.length, SHOWN_BYTES)) + "/" + bytes.length;
      case MemorySegment view -> describe(view.toArray(ValueLayout.JAVA_BYTE));
      case Long number -> number > LARGE && number < Long.MAX_VALUE - LARGE ? "large" : number.toString();
      case String text -> text;
      case Number _,Boolean _,Enum<?> _ -> result.toString();
      case CompletionStage<?> stage -> await(stage);
      case Optional<?> optional -> "present: " + optional.isPresent();
      case Stream<?> stream -> stream.map(Outcomes::describe).toList().toString();
      case Iterable<?> items -> {
        var described = new ArrayList<String>();
        for (Object item : items) described.add(describe(item));
        yield described.toString();
      }
      case Map<?, ?> map -> describe(map.entrySet());
      case Map.Entry<?, ?> entry -> describe(entry.getKey()) + "=" + describe(entry.getValue());
      case NamedMap<?, ?> map -> "map " + of(() -> map.entries(KeyRange.ALL));
      case MapInfo map -> describe(List.of(map.name(), map.keys(), map.values()));
      case FeedStatus feed -> describe(List.of(feed.name(), feed.family().id(), feed.ended()));
      // The division into batches depends on timing.
      case ChangeBatch _ -> "batch";
      case KvStore _,Server _ -> closing(result, () -> "store");
      case Reader reader -> closing(reader, () -> reader.entries(Scene.FAMILY, KeyRange.ALL));
      case Cursor cursor -> closing(cursor, () -> {
        var entries = new ArrayList<Entry>();
        while (cursor.next()) entries.add(cursor.entry());
        return entries;
      });
      case ChangeStream stream -> closing(stream, () -> drain(stream));
      case Record record -> Arrays.stream(record.getClass().getRecordComponents())
          .map(part -> of(() -> part.getAccessor().invoke(record))).toList().toString();
      default -> "object";
    };
  }

  /** Shows the exception as a dependent action gets it, so a wrapper around it is a difference. */
  private static String await(CompletionStage<?> stage) {
    var done = stage.toCompletableFuture();
    Throwable failure = done.handle((_, error) -> error).orTimeout(1, TimeUnit.MINUTES).join();
    return failure == null ? describe(done.join()) : "fails with " + failure.getClass().getSimpleName();
  }

  private static List<String> drain(ChangeStream stream) {
    var changes = new ArrayList<String>();
    ChangeBatch batch;
    do {
      var next = stream.nextAsync(Duration.ZERO).toCompletableFuture();
      if (next.handle((_, error) -> error != null).join()) return List.of(await(next));
      batch = next.join();
      for (Change change : batch.changes()) changes.add(describe(change.key()) + "=" + describe(change.value()));
    } while (batch.resolved() == 0);
    return changes.stream().sorted().toList();
  }

  private static String closing(Object resource, Callable<Object> read) {
    String outcome = of(read);
    if (resource instanceof AutoCloseable open) close(open);
    return outcome;
  }

  static void close(AutoCloseable resource) {
    try {
      resource.close();
    } catch (Exception e) {
      throw new AssertionError("close has failed", e);
    }
  }

  /** Overwrites the arrays of an argument or result, as a caller may that uses them again. */
  static void overwrite(@Nullable Object owned) {
    switch (owned) {
      case byte[] bytes -> Arrays.fill(bytes, (byte) '~');
      case List<?> items -> items.forEach(Outcomes::overwrite);
      case Map.Entry<?, ?> entry -> overwrite(Arrays.asList(entry.getKey(), entry.getValue()));
      case Entry entry -> overwrite(List.of(entry.key(), entry.value()));
      case null, default -> {}
    }
  }
}
