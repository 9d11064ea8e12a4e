package nokv.admin.client;

import java.io.ByteArrayOutputStream;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.concurrent.CompletionStage;
import nokv.admin.text.JsonFields;
import nokv.admin.text.KeyValueText;
import nokv.api.ColumnFamily;
import nokv.api.Cursor;
import nokv.api.Direction;
import nokv.api.Entry;
import nokv.api.KeyRange;
import nokv.api.Reader;
import nokv.spi.txn.Stages;
import org.jspecify.annotations.Nullable;

/** Reads the data of a running node through its admin endpoint, at one version. Non-blocking methods block. */
sealed class AdminReader implements Reader permits AdminStore, AdminSnapshot, AdminTransaction {
  final AdminClient client;
  /** 0 = the newest state. */
  final long at;

  AdminReader(AdminClient client, long at) {
    this.client = client;
    this.at = at;
  }

  static String encode(String text) {
    return URLEncoder.encode(text, StandardCharsets.UTF_8);
  }

  /** Returns the query for a key or range, beginning with the family. */
  String query(ColumnFamily family) {
    return "?family=" + family.id() + (at == 0 ? "" : "&at=" + at);
  }

  String query(ColumnFamily family, KeyRange range) {
    byte[] end = range.end();
    return query(family) + "&start=" + encode(KeyValueText.formatKeyForHttp(range.start()))
        + (end == null ? "" : "&end=" + encode(KeyValueText.formatKeyForHttp(end)));
  }

  /** Lets the node count the entries. */
  @Override
  public long count(ColumnFamily family, KeyRange range) {
    long count = 0;
    for (KeyRange rest = range; rest != null;) {
      JsonFields part = client.request("GET", "/data/count" + query(family, rest), null);
      count += part.number("count");
      rest = part.has("next")
          ? KeyValueText.after(rest, KeyValueText.parseKey(part.text("next")), Direction.FORWARD)
          : null;
    }
    return count;
  }

  @Override
  public byte @Nullable [] get(ColumnFamily family, byte[] key) {
    Entry entry = getEntry(family, key);
    return entry == null ? null : entry.value();
  }

  /** Reads a long value in parts, and from the beginning if it changes meanwhile. */
  @Override
  public @Nullable Entry getEntry(ColumnFamily family, byte[] key) {
    String page = "/data/entry" + query(family) + "&key=" + encode(KeyValueText.formatKeyForHttp(key)) + "&offset=";
    var value = new ByteArrayOutputStream();
    for (long version = 0;;) {
      JsonFields part = client.find("GET", page + value.size(), null);
      if (part == null) return null;
      if (part.number("version") != version) {
        version = part.number("version");
        if (value.size() > 0) {
          value.reset();
          continue;
        }
      }
      value.writeBytes(KeyValueText.parseValue(part.text("value")));
      if (value.size() >= part.number("bytes")) {
        return new Entry(key.clone(), value.toByteArray(), version, part.optionalNumber("expires"));
      }
    }
  }

  @Override
  public Cursor scan(ColumnFamily family, KeyRange range, Direction direction) {
    return new AdminCursor(this, family, range, direction);
  }

  @Override
  public CompletionStage<byte @Nullable []> getAsync(ColumnFamily family, byte[] key) {
    return Stages.on(Runnable::run, () -> get(family, key));
  }

  @Override
  public CompletionStage<@Nullable Entry> getEntryAsync(ColumnFamily family, byte[] key) {
    return Stages.on(Runnable::run, () -> getEntry(family, key));
  }

  @Override
  public CompletionStage<List<byte @Nullable []>> multiGetAsync(ColumnFamily family, List<byte[]> keys) {
    return Stages.on(Runnable::run, () -> multiGet(family, keys));
  }

  @Override
  public CompletionStage<List<Entry>> scanAsync(ColumnFamily family, KeyRange range, Direction direction, int limit) {
    return Stages.on(Runnable::run, () -> {
      var entries = new java.util.ArrayList<Entry>();
      try (Cursor cursor = scan(family, range, direction)) {
        while (entries.size() < limit && cursor.next()) entries.add(cursor.entry());
      }
      return entries;
    });
  }
}
