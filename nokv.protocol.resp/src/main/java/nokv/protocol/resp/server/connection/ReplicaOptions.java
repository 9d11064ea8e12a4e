package nokv.protocol.resp.server.connection;

import nokv.protocol.resp.commands.rdb.RdbDialect;

/** The properties that a replica has sent by REPLCONF, and its request by SYNC or PSYNC. Confined to one thread. */
public final class ReplicaOptions {
  /** Port on which the replica listens; 0 = unknown. */
  public int port;
  /** Address that the replica announces; empty = that of its connection. */
  public String address = "";
  /** True if the replica recognizes the end of an RDB file of unknown length. */
  public boolean findsEnd;
  /** True if the replica accepts another ID of the stream when it continues. */
  public boolean knowsIds;
  /** True for a KeyDB, which cannot read the RDB files of this server. */
  public boolean isKeyDb;
  /** True if the replica offers a second connection for the file, as Redis does by default from 8.0 on. */
  public boolean isRedis8;
  /** The version that a Valkey, or NoKV, announces; empty = none. */
  public String valkeyVersion = "";
  /** True if the client wants only the RDB file and no commands after it. */
  public boolean fileOnly;
  /** True if the file may have no keys, only functions. */
  public boolean functionsOnly;
  /** True for PSYNC, false for SYNC, whose clients know no offsets and acknowledge nothing. */
  public boolean knowsOffsets;
  /** ID of the stream that the replica wants to continue; {@code ?} = none. */
  public String id = "?";
  /** Offset of the next byte that the replica needs, counted from 1. */
  public long offset = -1;

  /** Returns the dialect of the replica's RDB file. Any server may later load a file that a tool has requested. */
  public RdbDialect dialect() {
    if (!valkeyVersion.isEmpty()) return RdbDialect.ofValkey(valkeyVersion);
    return isRedis8 || fileOnly || !knowsOffsets ? RdbDialect.REDIS : RdbDialect.REDIS_7;
  }
}
