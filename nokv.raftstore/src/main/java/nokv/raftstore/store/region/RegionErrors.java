package nokv.raftstore.store.region;

import java.util.List;
import nokv.raftstore.proto.Peer;
import nokv.raftstore.proto.Region;
import nokv.raftstore.proto.RegionError;
import org.jspecify.annotations.Nullable;

/** Creates the errors with which a store refuses a request. */
public final class RegionErrors {
  private static final long BACKOFF_MILLIS = 20;

  private RegionErrors() {}

  public static RegionException notLeader(long region, @Nullable Peer leader) {
    var kind = RegionError.NotLeader.newBuilder();
    if (leader != null) kind.setLeader(leader);
    String leaderText = leader == null ? "its leader is unknown" : "store " + leader.getStoreId() + " leads it";
    return of(RegionError.newBuilder().setMessage("this store does not lead region " + region + "; " + leaderText)
        .setNotLeader(kind));
  }

  public static RegionException notFound(long region) {
    return of(RegionError.newBuilder().setMessage("region " + region + " is not on this store")
        .setRegionNotFound(RegionError.RegionNotFound.getDefaultInstance()));
  }

  /**
   * Creates the error for a request with a stale epoch.
   *
   * @param current the regions that now cover the requested keys, not empty; the message names the first
   */
  public static RegionException epochNotMatch(List<Region> current) {
    Region first = current.getFirst();
    return of(RegionError.newBuilder().setMessage("region " + first.getId() + " has epoch version "
        + first.getEpoch().getVersion() + " and conf version "
        + first.getEpoch().getConfVersion())
        .setEpochNotMatch(RegionError.EpochNotMatch.newBuilder().addAllCurrent(current)));
  }

  public static RegionException invalid(String message) {
    return of(RegionError.newBuilder().setMessage(message)
        .setInvalidRequest(RegionError.InvalidRequest.getDefaultInstance()));
  }

  public static RegionException keyNotInRegion(Region region) {
    return of(RegionError.newBuilder().setMessage("a key is outside region " + region.getId())
        .setKeyNotInRegion(RegionError.KeyNotInRegion.getDefaultInstance()));
  }

  public static RegionException storeNotMatch(long actual) {
    return of(RegionError.newBuilder().setMessage("this is store " + actual)
        .setStoreNotMatch(RegionError.StoreNotMatch.newBuilder().setActualStoreId(actual)));
  }

  public static RegionException busy(String message) {
    return busy(message, BACKOFF_MILLIS);
  }

  /** The leadership is changing hands, which takes a few round trips. Nothing is overloaded, so clients retry soon. */
  public static RegionException switching(String message) {
    return busy(message, 1);
  }

  private static RegionException busy(String message, long backoffMillis) {
    return of(RegionError.newBuilder().setMessage(message)
        .setServerIsBusy(RegionError.ServerIsBusy.newBuilder().setBackoffMillis(backoffMillis)));
  }

  /** The region is being merged. Soon its neighbour serves the keys, or the region itself does again. */
  public static RegionException merging(Region region) {
    return busy("region " + region.getId() + " is being merged into region " + region.getMerge().getRegionId());
  }

  public static RegionException undetermined(long region) {
    return of(RegionError.newBuilder().setMessage("the outcome of a command to region " + region
        + " is unknown: leadership was lost, or the command is too old")
        .setUndetermined(RegionError.Undetermined.getDefaultInstance()));
  }

  public static RegionException diskFull(String message) {
    return of(RegionError.newBuilder().setMessage(message).setDiskFull(RegionError.DiskFull.getDefaultInstance()));
  }

  public static RegionException readOnly(String message) {
    return of(RegionError.newBuilder().setMessage(message).setReadOnly(RegionError.ReadOnly.getDefaultInstance()));
  }

  /** The cluster is a standby or is being restored. A write to a standby is refused as {@code readOnly}. */
  public static RegionException fenced(String message, boolean readOnly) {
    return of(RegionError.newBuilder().setMessage(message)
        .setFenced(RegionError.Fenced.newBuilder().setReadOnly(readOnly)));
  }

  /** Unlike {@link #busy}, this does not imply that the store leads, so clients try another one. */
  public static RegionException unavailable(String message) {
    return of(RegionError.newBuilder().setMessage(message));
  }

  private static RegionException of(RegionError.Builder error) {
    return new RegionException(error.build());
  }
}
