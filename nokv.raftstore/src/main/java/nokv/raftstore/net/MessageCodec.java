package nokv.raftstore.net;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnsafeByteOperations;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.zip.CRC32C;
import nokv.api.CorruptException;
import nokv.api.TooNewException;
import nokv.raftstore.raft.Configuration;
import nokv.raftstore.raft.IdSet;
import nokv.raftstore.raft.LogEntry;
import nokv.raftstore.raft.Message;
import nokv.raftstore.raft.SnapshotMetadata;

/**
 * Encodes and decodes raft messages, the field {@code message} of {@link nokv.raftstore.proto.RaftMessage}.
 * <pre>
 *  0        4     5      6        14       22       30
 *  +--------+-----+------+--------+--------+--------+------+
 *  | crc32c | ver | kind | from   | to     | term   | body |
 *  +--------+-----+------+--------+--------+--------+------+
 *
 *  body of an append
 *  +----------------+---------------+--------+-------+----------------------------------+
 *  | previous index | previous term | commit | count | count × (term, kind, len, data)  |
 *  +----------------+---------------+--------+-------+----------------------------------+
 * </pre>
 * Little-endian. {@code crc32c} covers everything after itself. See docs/reference/formats/raft-message.md for the
 * other bodies and the design reasons. Each direction copies the entries' data once, but a large entry is sent from the
 * log's own array: the messages to all followers would hold a copy each.
 */
public final class MessageCodec {
  static final int CRC_OFFSET = 0;
  static final int VERSION_OFFSET = 4;
  static final int KIND_OFFSET = 5;
  static final int FROM_OFFSET = 6;
  static final int BODY_OFFSET = 30;
  static final int ENTRY_HEADER_BYTES = 13;
  /** Of the first entry of an append. */
  static final int DATA_OFFSET = BODY_OFFSET + 28 + ENTRY_HEADER_BYTES;
  static final byte VERSION = 1;

  private static final int APPEND = 1;
  private static final int APPEND_RESPONSE = 2;
  private static final int HEARTBEAT = 3;
  private static final int HEARTBEAT_RESPONSE = 4;
  private static final int VOTE_REQUEST = 5;
  private static final int VOTE_RESPONSE = 6;
  private static final int INSTALL_SNAPSHOT = 7;
  private static final int TIMEOUT_NOW = 8;
  private static final int READ_INDEX = 9;
  private static final int READ_INDEX_RESPONSE = 10;

  private static final int FIRST = 1;
  private static final int SECOND = 2;
  private static final LogEntry.Kind[] ENTRY_KINDS = LogEntry.Kind.values();

  private static final byte[] NONE = {};

  private MessageCodec() {}

  /**
   * Encodes a message.
   *
   * @throws IllegalArgumentException if the message is local to its node, or its entries have a gap
   */
  public static ByteString encode(Message message) {
    byte[] shared = message instanceof Message.Append append && append.entries().size() == 1
        && append.entries().getFirst().data().length > Network.LARGE_BYTES
            ? append.entries().getFirst().data()
            : NONE;
    var out = ByteBuffer.allocate(Math.addExact(BODY_OFFSET, bodyBytes(message)) - shared.length)
        .order(ByteOrder.LITTLE_ENDIAN);
    out.putInt(0).put(VERSION).put((byte) kind(message)).putLong(message.from()).putLong(message.to())
        .putLong(message.term());
    switch (message) {
      case Message.Append m -> putAppend(out, m, shared.length > 0);
      case Message.AppendResponse m -> out.putLong(m.index()).put(flags(m.rejected(), false)).putLong(m.hint())
          .putLong(m.hintTerm());
      case Message.Heartbeat m -> out.putLong(m.commit()).putLong(m.round());
      case Message.HeartbeatResponse m -> out.putLong(m.round());
      case Message.VoteRequest m -> out.put(flags(m.pre(), m.transfer())).putLong(m.lastIndex()).putLong(m.lastTerm());
      case Message.VoteResponse m -> out.put(flags(m.rejected(), m.pre()));
      case Message.InstallSnapshot m -> putSnapshot(out, m.snapshot());
      case Message.TimeoutNow m -> {}
      case Message.ReadIndex m -> out.putLong(m.context());
      case Message.ReadIndexResponse m -> out.putLong(m.context()).putLong(m.index());
      case Message.Stored m -> throw localMessageError(m);
      case Message.Applied m -> throw localMessageError(m);
    }
    var crc = new CRC32C();
    crc.update(out.array(), VERSION_OFFSET, out.capacity() - VERSION_OFFSET);
    crc.update(shared);
    out.putInt(CRC_OFFSET, (int) crc.getValue());
    return UnsafeByteOperations.unsafeWrap(out.array()).concat(UnsafeByteOperations.unsafeWrap(shared));
  }

  /** Cuts the first bytes of the data out of an encoded append of one entry. Its checksum still covers them. */
  static ByteString withoutData(ByteString append, int bytes) {
    return append.substring(0, DATA_OFFSET).concat(append.substring(DATA_OFFSET + bytes));
  }

  /** Returns true if an encoded message is an append. */
  static boolean isAppend(ByteString message) {
    return message.size() > BODY_OFFSET && message.byteAt(KIND_OFFSET) == APPEND;
  }

  /** Returns sender, receiver, term and, for an append, the entry it follows: the same when an append is repeated. */
  static ByteString position(ByteString message) {
    int end = Math.min(message.size(), BODY_OFFSET + 16);
    return UnsafeByteOperations.unsafeWrap(message.substring(Math.min(FROM_OFFSET, end), end).toByteArray());
  }

  private static IllegalArgumentException localMessageError(Message message) {
    return new IllegalArgumentException(
        message.getClass().getSimpleName() + " is local to its node and cannot be sent");
  }

  private static int kind(Message message) {
    return switch (message) {
      case Message.Append m -> APPEND;
      case Message.AppendResponse m -> APPEND_RESPONSE;
      case Message.Heartbeat m -> HEARTBEAT;
      case Message.HeartbeatResponse m -> HEARTBEAT_RESPONSE;
      case Message.VoteRequest m -> VOTE_REQUEST;
      case Message.VoteResponse m -> VOTE_RESPONSE;
      case Message.InstallSnapshot m -> INSTALL_SNAPSHOT;
      case Message.TimeoutNow m -> TIMEOUT_NOW;
      case Message.ReadIndex m -> READ_INDEX;
      case Message.ReadIndexResponse m -> READ_INDEX_RESPONSE;
      case Message.Stored m -> throw localMessageError(m);
      case Message.Applied m -> throw localMessageError(m);
    };
  }

  private static int bodyBytes(Message message) {
    return switch (message) {
      case Message.Append m -> {
        int bytes = 28;
        for (var entry : m.entries()) bytes = Math.addExact(bytes, ENTRY_HEADER_BYTES + entry.data().length);
        yield bytes;
      }
      case Message.AppendResponse m -> 25;
      case Message.Heartbeat m -> 16;
      case Message.HeartbeatResponse m -> 8;
      case Message.VoteRequest m -> 17;
      case Message.VoteResponse m -> 1;
      case Message.InstallSnapshot(var from, var to, var term, var snapshot) -> {
        var c = snapshot.configuration();
        int ids = c.voters().size() + c.outgoing().size() + c.learners().size() + c.learnersNext().size();
        yield Math.addExact(8 + 8 + 1 + 4 * 2 + 8 * ids + 4, snapshot.data().length);
      }
      case Message.TimeoutNow m -> 0;
      case Message.ReadIndex m -> 8;
      case Message.ReadIndexResponse m -> 16;
      case Message.Stored m -> throw localMessageError(m);
      case Message.Applied m -> throw localMessageError(m);
    };
  }

  private static byte flags(boolean first, boolean second) {
    return (byte) ((first ? FIRST : 0) | (second ? SECOND : 0));
  }

  /** @param withoutData leaves out the data of the only entry, which end the message */
  private static void putAppend(ByteBuffer out, Message.Append message, boolean withoutData) {
    out.putLong(message.previousIndex()).putLong(message.previousTerm()).putLong(message.commit())
        .putInt(message.entries().size());
    long index = message.previousIndex();
    for (var entry : message.entries()) {
      if (entry.index() != ++index)
        throw new IllegalArgumentException("entry " + entry.index() + " in an append, expected entry " + index);
      out.putLong(entry.term()).put((byte) entry.kind().ordinal()).putInt(entry.data().length);
      if (!withoutData) out.put(entry.data());
    }
  }

  private static void putSnapshot(ByteBuffer out, SnapshotMetadata snapshot) {
    var c = snapshot.configuration();
    out.putLong(snapshot.index()).putLong(snapshot.term()).put(flags(c.autoLeave(), false));
    for (var ids : List.of(c.voters(), c.outgoing(), c.learners(), c.learnersNext())) {
      if (ids.size() > 0xffff)
        throw new IllegalArgumentException(ids.size() + " peers in one group; the message format allows at most 65535");
      out.putShort((short) ids.size());
      for (int i = 0; i < ids.size(); i++) out.putLong(ids.get(i));
    }
    out.putInt(snapshot.data().length).put(snapshot.data());
  }

  /**
   * Decodes a message.
   *
   * @throws CorruptException if the bytes are not a message written by {@link #encode}
   * @throws TooNewException if a later release has written them
   */
  public static Message decode(ByteString bytes) {
    return decode(bytes, NONE);
  }

  /** @param shared the data of the only entry, if the bytes end before them; otherwise empty */
  private static Message decode(ByteString bytes, byte[] shared) {
    if (bytes.size() < BODY_OFFSET)
      throw new CorruptException("raft message has " + bytes.size() + " bytes, less than a header of " + BODY_OFFSET);
    var in = bytes.asReadOnlyByteBuffer().order(ByteOrder.LITTLE_ENDIAN);
    int expected = in.getInt();
    var crc = new CRC32C();
    crc.update(in.duplicate());
    crc.update(shared);
    if ((int) crc.getValue() != expected) {
      throw new CorruptException(
          String.format(Locale.ROOT,
              "raft message of %d bytes has checksum 0x%08x, expected 0x%08x: damaged in transit",
              bytes.size(), (int) crc.getValue(), expected));
    }
    byte version = in.get();
    if (version > VERSION)
      throw new TooNewException(
          "raft message of version " + version + "; this release reads versions up to " + VERSION
              + ": update this store");
    if (version < 1) throw new CorruptException("unknown raft message version " + version);
    int kind = in.get();
    try {
      var message = body(kind, in.getLong(), in.getLong(), in.getLong(), in, shared);
      if (in.hasRemaining())
        throw new CorruptException("raft message of kind " + kind + " has " + in.remaining() + " bytes after its end");
      return message;
    } catch (java.nio.BufferUnderflowException e) {
      throw new CorruptException("raft message of kind " + kind + " is truncated after " + bytes.size() + " bytes", e);
    }
  }

  /**
   * Decodes a result of {@link #withoutData}; errors as for {@link #decode}.
   *
   * @param data begins with the bytes that were cut out; is completed, and becomes the data of the entry
   */
  static Message decodePreloaded(ByteString bytes, byte[] data) {
    int rest = bytes.size() - DATA_OFFSET;
    if (rest < 0 || rest > data.length || !isAppend(bytes))
      throw new CorruptException("raft message of " + bytes.size() + " bytes does not match its preloaded data");
    bytes.substring(DATA_OFFSET).copyTo(data, data.length - rest);
    return decode(bytes.substring(0, DATA_OFFSET), data);
  }

  private static Message body(int kind, long from, long to, long term, ByteBuffer in, byte[] shared) {
    return switch (kind) {
      case APPEND -> append(from, to, term, in, shared);
      case APPEND_RESPONSE -> {
        long index = in.getLong();
        int flags = flags(in, FIRST);
        yield new Message.AppendResponse(from, to, term, index, flags != 0, in.getLong(), in.getLong());
      }
      case HEARTBEAT -> new Message.Heartbeat(from, to, term, in.getLong(), in.getLong());
      case HEARTBEAT_RESPONSE -> new Message.HeartbeatResponse(from, to, term, in.getLong());
      case VOTE_REQUEST -> {
        int flags = flags(in, FIRST | SECOND);
        yield new Message.VoteRequest(from, to, term, (flags & FIRST) != 0, in.getLong(), in.getLong(),
            (flags & SECOND) != 0);
      }
      case VOTE_RESPONSE -> {
        int flags = flags(in, FIRST | SECOND);
        yield new Message.VoteResponse(from, to, term, (flags & SECOND) != 0, (flags & FIRST) != 0);
      }
      case INSTALL_SNAPSHOT -> new Message.InstallSnapshot(from, to, term, snapshot(in));
      case TIMEOUT_NOW -> new Message.TimeoutNow(from, to, term);
      case READ_INDEX -> {
        if (term != 0) throw new CorruptException("read index request has term " + term + ", expected 0");
        yield new Message.ReadIndex(from, to, in.getLong());
      }
      case READ_INDEX_RESPONSE -> new Message.ReadIndexResponse(from, to, term, in.getLong(), in.getLong());
      default -> throw new CorruptException("unknown kind " + kind + " of raft message in version " + VERSION);
    };
  }

  private static int flags(ByteBuffer in, int known) {
    int flags = in.get();
    if ((flags & ~known) != 0)
      throw new CorruptException("raft message has flags " + flags + ", expected only bits of " + known);
    return flags;
  }

  private static Message append(long from, long to, long term, ByteBuffer in, byte[] shared) {
    long previousIndex = in.getLong();
    long previousTerm = in.getLong();
    long commit = in.getLong();
    int count = in.getInt();
    if (count < 0 || (long) count * ENTRY_HEADER_BYTES > in.remaining())
      throw new CorruptException("append claims " + count + " entries, but only " + in.remaining() + " bytes are left");
    var entries = new ArrayList<LogEntry>(count);
    for (int i = 0; i < count; i++) {
      long entryTerm = in.getLong();
      int entryKind = in.get();
      if (entryKind < 0 || entryKind >= ENTRY_KINDS.length)
        throw new CorruptException("unknown kind " + entryKind + " of raft entry in version " + VERSION);
      byte[] data = shared.length > 0 && in.getInt() == shared.length ? shared : data(in);
      entries.add(new LogEntry(entryTerm, previousIndex + 1 + i, ENTRY_KINDS[entryKind], data));
    }
    return new Message.Append(from, to, term, previousIndex, previousTerm, entries, commit);
  }

  private static SnapshotMetadata snapshot(ByteBuffer in) {
    long index = in.getLong();
    long term = in.getLong();
    boolean autoLeave = flags(in, FIRST) != 0;
    var configuration = new Configuration(ids(in), ids(in), ids(in), ids(in), autoLeave);
    return new SnapshotMetadata(index, term, configuration, data(in));
  }

  private static IdSet ids(ByteBuffer in) {
    int count = Short.toUnsignedInt(in.getShort());
    if (count * 8 > in.remaining())
      throw new CorruptException(
          "set of peers claims " + count + " ids, but only " + in.remaining() + " bytes are left");
    long[] ids = new long[count];
    for (int i = 0; i < count; i++) ids[i] = in.getLong();
    return IdSet.of(ids);
  }

  private static byte[] data(ByteBuffer in) {
    int length = in.getInt();
    if (length < 0 || length > in.remaining())
      throw new CorruptException(
          "data of a raft message claims " + length + " bytes, but only " + in.remaining() + " are left");
    byte[] data = new byte[length];
    in.get(data);
    return data;
  }
}
