package nokv.maps;

import nokv.api.ChangeBatch;
import nokv.api.Feed;
import nokv.api.Transaction;

/** The feed of a named map. */
final class MapFeed extends MapChanges implements Feed {
  private final Feed feed;

  MapFeed(OpenMap<?, ?> map, Feed feed) {
    super(map, feed);
    this.feed = feed;
  }

  @Override
  public void acknowledge(ChangeBatch batch) {
    feed.acknowledge(batch);
  }

  @Override
  public void acknowledge(ChangeBatch batch, Transaction transaction) {
    feed.acknowledge(batch, transaction);
  }

  @Override
  public void seek(byte[] position) {
    feed.seek(position);
  }
}
