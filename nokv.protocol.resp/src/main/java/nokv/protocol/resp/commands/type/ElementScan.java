package nokv.protocol.resp.commands.type;

import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;
import java.util.function.UnaryOperator;
import nokv.api.Direction;
import nokv.api.KeyRange;
import nokv.protocol.resp.commands.call.Access;
import nokv.protocol.resp.commands.call.Call;
import nokv.protocol.resp.commands.call.CursorTable.Cursor;
import nokv.protocol.resp.commands.call.ScanCursors;
import nokv.protocol.resp.commands.storage.collection.RedisCollection;
import org.jspecify.annotations.Nullable;

/**
 * HSCAN, SSCAN and ZSCAN: one page of elements in byte order. The cursor refers to the next element. As in Redis, a
 * small hash is a single page in insertion order, whatever the cursor, and a small set is a single page too, ordered by
 * value if it holds integers only.
 */
public class ElementScan {
  private final Call call;
  private final int position;
  private final long cursor;

  /** Parses the cursor at a position. Later reads of the call use one snapshot. */
  public ElementScan(Call call, int position) {
    this.call = call;
    this.position = position;
    this.cursor = ScanOptions.cursor(call.arg(position));
    if (call.request().access() != Access.NONE) call.view.pinSnapshot();
  }

  /** Replies elements that are a single page in an order of their own. */
  public void replyAll(List<byte[]> names) {
    ScanOptions.reply(call, 0, names.stream().filter(options()::matches).toList());
  }

  public ScanOptions options() {
    return ScanOptions.parse(call, position + 1, false);
  }

  /**
   * Replies a page.
   *
   * @param shown converts the value of an element for the reply; null = it has only the elements
   */
  public void replyPage(@Nullable RedisCollection collection, byte kind, @Nullable UnaryOperator<byte[]> shown) {
    if (collection == null) {
      ScanOptions.reply(call, 0, List.of()); // as in Redis, whatever the options
      return;
    }
    ScanOptions options = options();
    boolean singlePage = collection.isInline();
    var elements = new CollectionElements(collection, kind);
    Cursor page = call.context.scans().resolve(call, singlePage ? 0 : cursor, elements);
    if (page == null) {
      ScanOptions.reply(call, cursor, List.of());
      return;
    }
    long size = singlePage ? Long.MAX_VALUE : page.progress().pageSize(options.count());
    var found = new ArrayList<byte[]>();
    byte[] rest = null;
    try (var iterator = singlePage
        ? collection.iterator(kind)
        : collection.iterator(kind, KeyRange.from(page.position()), Direction.FORWARD)) {
      for (long seen = 0; rest == null && iterator.next(); seen++) {
        byte[] element = iterator.element();
        if (seen == size) rest = element;
        if (rest != null || !options.matches(element)) continue;
        found.add(element);
        if (shown != null && options.values()) found.add(shown.apply(iterator.value()));
      }
    }
    ScanOptions.reply(call, rest == null ? 0 : call.context.scans().next(call, page, options.count(), rest, elements),
        found);
  }

  private record CollectionElements(RedisCollection collection, byte kind) implements ScanCursors.Elements {
    @Override
    public void visit(byte[] start, Predicate<byte[]> visitor) {
      try (var iterator = collection.iterator(kind, KeyRange.from(start), Direction.FORWARD)) {
        while (iterator.next()) if (!visitor.test(iterator.element())) return;
      }
    }

    @Override
    public long size(long sinceMillis) {
      return collection.size;
    }

    @Override
    public byte[] owner() {
      return collection.key;
    }
  }
}
