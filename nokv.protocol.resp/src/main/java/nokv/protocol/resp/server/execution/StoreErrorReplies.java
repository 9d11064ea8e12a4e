package nokv.protocol.resp.server.execution;

import nokv.api.BusyException;
import nokv.api.ClosedException;
import nokv.api.ConflictException;
import nokv.api.DiskFullException;
import nokv.api.InvalidArgumentException;
import nokv.api.NoKVException;
import nokv.api.OutcomeUnknownException;
import nokv.api.ReadOnlyException;
import nokv.api.TransactionTooLargeException;
import nokv.api.UnavailableException;
import nokv.protocol.resp.commands.limit.HeapGuard;
import nokv.protocol.resp.server.connection.ClientMemoryException;

/**
 * Translates store failures into error replies: Redis's code word for the closest case, then the store's own message
 * with the remedy.
 */
final class StoreErrorReplies {
  private StoreErrorReplies() {}

  static String toErrorReply(NoKVException failure) {
    String code = switch (failure) {
      case DiskFullException e -> "MISCONF Writes are refused because the disk is full:";
      case ReadOnlyException e -> "READONLY";
      case ConflictException e ->
        "TRYAGAIN Too many conflicts with other writers of the same keys; nothing was written:";
      case ClientMemoryException e -> "OOM";
      case HeapGuard.ExhaustedException e -> "OOM";
      case BusyException e -> "TRYAGAIN Overloaded; nothing was written:";
      case UnavailableException e -> "CLUSTERDOWN";
      case ClosedException e -> "LOADING The server is stopping:";
      case OutcomeUnknownException e ->
        "ERR Outcome unknown, the command may have been executed, or may still be; repeat it only if that is harmless:";
      case TransactionTooLargeException e -> "ERR Too many writes in one command; nothing was written:";
      case InvalidArgumentException e -> "ERR";
      default -> "ERR";
    };
    return code + " " + failure.getMessage();
  }
}
