package nokv.protocol.resp.commands.data;

import nokv.api.Entry;
import nokv.protocol.resp.commands.data.Metadata.Type;

/** The records of a string in pieces, see {@link StringValue}. The size is the length of the string. */
final class StringPieces extends RedisCollection {
  /** Creates the pieces of a string that was stored whole; none is written yet. */
  StringPieces(Keyspace keys, byte[] key, long length) {
    super(keys, key, Type.STRING);
    size = length;
  }

  StringPieces(Keyspace keys, byte[] key, Entry entry) {
    super(keys, key, Type.STRING, entry);
  }

  @Override
  byte[] record() {
    return beginRecord(Metadata.PIECES_VERSION, size, 0).array();
  }

  @Override
  byte[] recordKinds() {
    return new byte[] {STRING_PIECE};
  }

  @Override
  RedisCollection copyFields(byte[] target) {
    return new StringPieces(keys, target, size);
  }
}
