package nokv.protocol.resp.replication.primary;

import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import nokv.api.ClosedException;
import nokv.protocol.resp.commands.rdb.RdbDialect;
import nokv.protocol.resp.commands.rdb.RdbWriter;
import nokv.protocol.resp.commands.storage.data.Keyspace;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Sends a new replica all data as an RDB file. */
final class FileSender {
  private static final Logger LOG = LoggerFactory.getLogger(FileSender.class);
  private static final Duration KEEP_ALIVE_INTERVAL = Duration.ofSeconds(1);

  private FileSender() {}

  /**
   * Sends the file, and then starts the stream. Blocks while the replica reads slowly. Disconnects it after a failure.
   *
   * @param keys a snapshot of the state to send
   * @param listener receives the expiry of each key
   */
  static void send(ReplicationServer server, Replica replica, Keyspace keys, RdbFileWriter.KeyListener listener) {
    long started = server.nanos();
    try {
      if (replica.options.knowsOffsets) replica.writeLine("+FULLRESYNC " + server.id() + " " + replica.position());
      var about = RdbExport.about(keys);
      RdbFileWriter.Selection selection = replica.options.functionsOnly
          ? RdbFileWriter.Selection.NONE
          : RdbFileWriter.Selection.ALL;
      RdbDialect dialect = replica.options.dialect();
      Runnable keepAlive = keepAlive(server, replica);
      int version = RdbFileWriter.findVersion(keys, selection, dialect, keepAlive);
      if (version > RdbWriter.VERSION) {
        LOG.info("replica {} needs RDB version {}, for fields that expire or for a value of a stream; an older server "
            + "refuses the file", replica.address, version);
      }
      String mark = server.newId();
      if (replica.options.findsEnd) {
        replica.writeLine("$EOF:" + mark);
      } else {
        // The length comes first: the same file is written twice, the first time only to count it.
        var length = new long[1];
        new RdbFileWriter(new RdbWriter((piece, count) -> length[0] += count, dialect), keys, version).write(about,
            selection, (database, key, expiry, fieldExpiry) -> keepAlive.run());
        replica.writeLine("$" + length[0]);
      }
      replica.beginFile();
      var bytes = new long[1];
      long written = new RdbFileWriter(new RdbWriter((piece, count) -> {
        replica.writeFile(piece, count);
        bytes[0] += count;
      }, dialect), keys, version).write(about, selection, listener);
      if (replica.options.findsEnd) replica.writeFile(mark.getBytes(StandardCharsets.ISO_8859_1), mark.length());
      replica.endFile();
      LOG.info("replica {} has received {} keys, {} bytes in {} ms", replica.address, written, bytes[0],
          TimeUnit.NANOSECONDS.toMillis(server.nanos() - started));
    } catch (Replica.ReplicaLostException e) {
      replica.close(String.valueOf(e.getMessage()));
    } catch (ClosedException | RejectedExecutionException e) {
      replica.close("the server has stopped");
    } catch (RuntimeException | Error e) {
      LOG.error("the RDB file for replica {} failed", replica.address, e);
      replica.close("its RDB file cannot be written: " + e.getMessage());
    }
  }

  /** Returns a task that keeps the replica's read timeout from expiring before the file begins. Run it often. */
  private static Runnable keepAlive(ReplicationServer server, Replica replica) {
    var lastNanos = new long[] {server.nanos()};
    return () -> {
      if (server.nanos() - lastNanos[0] < KEEP_ALIVE_INTERVAL.toNanos()) return;
      lastNanos[0] = server.nanos();
      replica.keepAlive();
    };
  }
}
