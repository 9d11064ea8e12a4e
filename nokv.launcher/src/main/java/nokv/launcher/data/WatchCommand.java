package nokv.launcher.data;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.ToIntFunction;
import nokv.admin.text.KeySpace;
import nokv.admin.text.Moment;
import nokv.api.Change;
import nokv.api.ChangeBatch;
import nokv.api.ChangeOption;
import nokv.api.ChangeStream;
import nokv.api.ClosedException;
import nokv.api.ColumnFamily;
import nokv.api.Feed;
import nokv.api.InvalidArgumentException;
import nokv.api.NoKVException;
import nokv.api.Timestamp;
import nokv.launcher.cli.StoreSource;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

@Command(name = "watch",
    description = "Change data capture: prints committed changes, one per line, until Ctrl-C. On a stopped node, "
        + "exits after the last change.")
final class WatchCommand extends AbstractDataCommand {
  @Mixin
  private final RangeOptions range = new RangeOptions();
  @Option(names = "--feed", paramLabel = "NAME",
      description = "Resumes the feed with this name. The store keeps the feed's position and all later changes. A "
          + "new feed begins with the stored entries.")
  private @Nullable String feed;
  @Option(names = "--from", paramLabel = "VERSION",
      description = "Begins after this version, as --json shows it, or time; 0 = with the stored entries, now = "
          + "with the present, the default. A new feed begins from 0 or now.")
  private @Nullable String from;
  @Option(names = "--previous", description = "Adds the value before each change, which costs a read.")
  private boolean previous;
  @Option(names = "--limit", paramLabel = "N", defaultValue = "0",
      description = "Exits after this many changes. With --feed, finishes the current batch first.")
  private long limit;

  WatchCommand(SessionSource source) {
    super(source, SessionSource.Use.READ);
  }

  /** A feed stores its position. */
  @Override
  SessionSource.Use use() {
    return feed == null ? SessionSource.Use.READ : SessionSource.Use.CHANGE;
  }

  @Override
  ToIntFunction<DataSession> prepare() {
    if (limit < 0) throw new InvalidArgumentException("--limit is " + limit + ", expected a number of changes");
    var watched = parse(range::parse);
    var options = new ArrayList<ChangeOption>();
    if (previous) options.add(ChangeOption.PREVIOUS_VALUES);
    boolean onlyNew = from == null ? feed == null : from.equals("now");
    if (onlyNew) options.add(ChangeOption.ONLY_NEW);
    long after = from == null || onlyNew ? 0 : Moment.version("--from", from);
    if (feed != null && after != 0) {
      throw new InvalidArgumentException("a feed continues where it ended; --from can only be 0 or now, for a new one");
    }
    ChangeOption[] chosen = options.toArray(ChangeOption[]::new);
    return session -> {
      boolean changing = session.source.kind() == StoreSource.Kind.NODE
          || session.source.kind() == StoreSource.Kind.CLUSTER;
      if (feed == null && onlyNew && !changing) {
        throw new InvalidArgumentException("no node serves " + session.source.name() + ", so nothing changes there; "
            + "start one with serve, or add --from 0 to print what is stored");
      }
      boolean isTime = after == Timestamp.endOf(Timestamp.physicalMillis(after));
      if (after != 0 && !isTime) session.requireIssued(after);
      RangeOptions.Keys keys = watched.apply(session.store);
      ColumnFamily family = keys.space().family();
      try (ChangeStream changes = feed == null
          ? session.store.changes(family, keys.range(), after, chosen)
          : session.store.feed(feed, family, keys.range(), chosen)) {
        if (!json(session)) nameSource(session);
        return print(session, keys.space(), changes, !changing);
      }
    };
  }

  /** @param ends true if no changes will follow */
  private int print(DataSession session, KeySpace space, ChangeStream changes, boolean ends) {
    var interrupted = new AtomicBoolean();
    session.onInterrupt.accept(() -> {
      interrupted.set(true);
      changes.close();
    });
    try {
      var printer = new ChangePrinter(out(), space, json(session), session.source);
      for (long left = limit == 0 ? Long.MAX_VALUE : limit; left > 0;) {
        ChangeBatch batch = changes.next();
        List<Change> shown = batch.changes();
        // A feed acknowledges whole batches: it must not lose the rest, nor return the same part forever.
        boolean cut = shown.size() > left && feed == null;
        if (cut) shown = shown.subList(0, (int) left);
        if (!printer.print(shown, cut ? 0 : batch.resolved())) {
          if (feed == null) break; // such as a pipe to head
          throw new NoKVException("the output is closed or its disk is full; the feed continues with what was not "
              + "written");
        }
        if (feed != null) ((Feed) changes).acknowledge(batch);
        left -= shown.size();
        if (ends && batch.resolved() != 0) break;
      }
      return 0;
    } catch (ClosedException e) {
      if (interrupted.get()) return 0;
      throw e;
    } finally {
      session.onInterrupt.accept(null);
    }
  }
}
