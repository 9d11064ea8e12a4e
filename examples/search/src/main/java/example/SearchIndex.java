package example;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Locale.ROOT;

import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import nokv.api.Change;
import nokv.api.ChangeBatch;
import nokv.api.ClosedException;
import nokv.api.Feed;
import nokv.api.KvStore;
import nokv.api.NamedMap;
import nokv.api.Timestamp;
import org.apache.lucene.document.Document;
import org.apache.lucene.document.Field.Store;
import org.apache.lucene.document.LongPoint;
import org.apache.lucene.document.StringField;
import org.apache.lucene.document.TextField;
import org.apache.lucene.index.IndexWriter;
import org.apache.lucene.index.IndexWriterConfig;
import org.apache.lucene.index.Term;
import org.apache.lucene.search.IndexSearcher;
import org.apache.lucene.search.ScoreDoc;
import org.apache.lucene.search.SearcherManager;
import org.apache.lucene.search.TermQuery;
import org.apache.lucene.store.FSDirectory;
import org.apache.lucene.util.BytesRef;

/**
 * A Lucene index of the documents in a store. It follows the store by a feed. Each commit of the index contains the
 * position up to which it has the changes, so index and position are always of the same moment, whatever crashes.
 */
final class SearchIndex implements AutoCloseable {
  private static final String FEED = "search";
  private static final String POSITION = "position";
  private static final String EXPIRY = "expiry";

  private final FSDirectory directory;
  private final IndexWriter writer;
  private final SearcherManager searchers;
  private final Feed feed;
  private final Thread follower;
  private long resolved;
  private Exception failure;

  SearchIndex(KvStore store, NamedMap<String, String> documents, Path path) throws IOException {
    directory = FSDirectory.open(path);
    writer = new IndexWriter(directory, new IndexWriterConfig());
    searchers = new SearcherManager(writer, null);
    byte[] position = null;
    if (writer.getLiveCommitData() != null) {
      for (Map.Entry<String, String> entry : writer.getLiveCommitData()) {
        if (entry.getKey().equals(POSITION)) position = Base64.getDecoder().decode(entry.getValue());
      }
    }
    // A new index needs all documents, also if an index that was deleted had read them before.
    if (position == null) store.dropFeed(FEED);
    feed = documents.feed(FEED);
    if (position != null) feed.seek(position);
    follower = Thread.ofPlatform().name("search-index").start(this::follow);
  }

  private void follow() {
    try {
      while (true) apply(feed.next());
    } catch (ClosedException e) {
      // close() ends the feed.
    } catch (IOException | RuntimeException e) {
      // Such as an index that is older than what the store keeps for its feed.
      synchronized (this) {
        failure = e;
        notifyAll();
      }
    }
  }

  private void apply(ChangeBatch batch) throws IOException {
    for (Change change : batch.changes()) {
      var id = new Term("id", new BytesRef(change.key()));
      if (change.value() == null) {
        writer.deleteDocuments(id);
        continue;
      }
      var document = new Document();
      document.add(new StringField("id", id.bytes(), Store.YES));
      document.add(new TextField("text", new String(change.value(), UTF_8), Store.NO));
      if (change.expiryMillis() != 0) document.add(new LongPoint(EXPIRY, change.expiryMillis()));
      writer.updateDocument(id, document);
    }
    // An expiry is no change. These deletes need no commit, because the next batch repeats them.
    writer.deleteDocuments(LongPoint.newRangeQuery(EXPIRY, 1, Timestamp.physicalMillis(batch.resolved())));
    if (!batch.changes().isEmpty()) {
      writer.setLiveCommitData(Map.of(POSITION, Base64.getEncoder().encodeToString(batch.position())).entrySet());
      writer.commit();
    }
    searchers.maybeRefreshBlocking();
    // The store can drop the versions that the index has now.
    feed.acknowledge(batch);
    synchronized (this) {
      if (batch.resolved() != 0) resolved = batch.resolved();
      notifyAll();
    }
  }

  /** Waits until the index has all changes up to a version of the store. */
  synchronized void await(long version) throws IOException, InterruptedException {
    while (resolved < version && failure == null) wait();
    if (failure == null) return;
    throw new IOException("the index has stopped; delete " + directory.getDirectory() + " to build it anew", failure);
  }

  /** Returns the keys of up to 100 documents with a word, the best match first. */
  List<String> find(String word) throws IOException {
    IndexSearcher searcher = searchers.acquire();
    try {
      var keys = new ArrayList<String>();
      for (ScoreDoc found : searcher.search(new TermQuery(new Term("text", word.toLowerCase(ROOT))), 100).scoreDocs) {
        keys.add(searcher.storedFields().document(found.doc).getBinaryValue("id").utf8ToString());
      }
      return keys;
    } finally {
      searchers.release(searcher);
    }
  }

  int size() {
    return writer.getDocStats().numDocs;
  }

  @Override
  public void close() throws IOException, InterruptedException {
    feed.close();
    follower.join();
    searchers.close();
    writer.close();
    directory.close();
  }
}
