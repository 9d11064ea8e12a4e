package nokv.protocol.resp.commands.call;

import java.util.Locale;

/** Redis's command flags, as shown by COMMAND, and from {@link #MAY_REPLICATE} on our own, which are not. */
public enum Flag {
  WRITE, READONLY, DENYOOM, ADMIN, PUBSUB, NOSCRIPT, BLOCKING, LOADING, STALE, SKIP_MONITOR, SKIP_SLOWLOG, FAST,
  NO_AUTH, NO_ASYNC_LOADING, NO_MULTI, NO_MANDATORY_KEYS, ALLOW_BUSY,
  /** The positions of its keys depend on the arguments. */
  MOVABLEKEYS,
  /** Has an effect outside of the keyspace that read-only scripts may not have. */
  MAY_REPLICATE,
  /** Executed immediately between MULTI and EXEC, not queued. */
  IMMEDIATE,
  /** Takes time proportional to its number of arguments only, so that an event loop may execute it. */
  PROMPT,
  /** Reads elements of a collection. An event loop may execute it, as long as they are few: {@code ElementLimit}. */
  SHORT,
  /** Allowed on a RESP2 connection with subscriptions. */
  WHILE_SUBSCRIBED,
  /** Changes subscriptions or waits for other gateways when its turn comes, see {@code ClientSubscriptions}. */
  SUBSCRIPTION,
  /** After its reply, the client may rely on messages from all gateways. */
  LISTENS,
  /** Allowed while the data of a primary are loading, because it can end that. */
  ENDS_LOADING,
  /** Reports on the server, so the admin endpoint may run it. */
  SERVER_STATE,
  /** Only deletes its keys, so it applies to a stream of changes too. */
  DELETES,
  /** Removes keys or elements, or takes them from a queue. A full disk accepts it, see {@code Removals}. */
  REMOVES,
  /** Writes the element that it removes to another key, so a full disk accepts it only if that is small. */
  MOVES,
  /** Causes the event {@code keymiss} although it writes the key; causes none although it only reads it. */
  KEYMISS, NO_KEYMISS,
  /** Acts on the transaction of its connection: executes the queued commands; adds watched keys. */
  EXECUTES_QUEUE, WATCHES,
  /** Selects a database, which is the one change of a connection that a script may make for itself. */
  SELECTS,
  /** Ends the subscriptions and the monitoring of its connection; ends the connection. */
  RESETS, CLOSES,
  /** On a RESP2 connection with subscriptions, its reply has the form of a message. */
  PONGS,
  /** Its channels are patterns; are shard channels. */
  PATTERNS, SHARDS,
  /** Counts as an access of its keys, also after CLIENT NO-TOUCH. */
  TOUCHES,
  /** Counts keys. A script or batch with it is undone until a long count has ended, see {@code KeyCounter}. */
  COUNTS,
  /** Reads a string and nothing else, so a gateway can fetch its record beforehand: {@code GetBatcher}. */
  ONE_RECORD,
  /** Writes only a cached result, which read-only scripts may do in spite of {@link #MAY_REPLICATE}. */
  ONLY_CACHES,
  /** Does not read its key, unless an option needs the old value. */
  OVERWRITES,
  /** Its first argument is not the code of a script, but its digest; but the name of a function. */
  BY_DIGEST, BY_NAME,
  /** A scan with the option NOVALUES; with NOSCORES. */
  SHOWS_VALUES, SHOWS_SCORES,
  /** Follow from the group: a command on scripts, on streams, or one that only describes keys of any type. */
  SCRIPTING, STREAM, DESCRIBES;

  public boolean isShown() {
    return compareTo(MAY_REPLICATE) < 0;
  }

  public String word() {
    return name().toLowerCase(Locale.ROOT);
  }
}
