package nokv.raftstore.store;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.ByteString;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import nokv.api.ColumnFamily;
import nokv.api.Entry;
import nokv.api.Timestamp;
import nokv.api.TransactionOptions;
import nokv.raftstore.proto.BatchRollback;
import nokv.raftstore.proto.ChangePeer;
import nokv.raftstore.proto.Commit;
import nokv.raftstore.proto.Get;
import nokv.raftstore.proto.Key;
import nokv.raftstore.proto.Mutation;
import nokv.raftstore.proto.Peer;
import nokv.raftstore.proto.Prewrite;
import nokv.raftstore.proto.Request;
import nokv.raftstore.proto.Response;
import nokv.raftstore.proto.TransferLeader;
import nokv.raftstore.raft.Message;
import nokv.raftstore.store.identity.StoreIdentities;
import nokv.raftstore.store.peer.Lease;
import nokv.raftstore.store.peer.RegionPeer;
import nokv.raftstore.txn.client.LockGarbageCollector;
import nokv.raftstore.txn.client.RaftStore;
import nokv.raftstore.txn.server.LocalReader;
import nokv.spi.EngineBatch;
import nokv.spi.Kind;
import org.jspecify.annotations.Nullable;

/**
 * Sequences of events in which a single defect in the product breaks a guarantee. Each ends well without the defect;
 * see {@link DefectDetectionTest}. Stores are referred to by number; store 1 leads region 1 at first.
 */
enum DefectScenarios {
  /** Store 3 votes for store 2 and loses power. Store 1 asks for its vote in the same term. */
  ONE_VOTE_A_TERM {
    @Override
    void run(long seed) {
      var script = new ScriptedCluster(seed, 3);
      script.partition(List.of(Set.of(2L, 3L)));
      var voted = new AtomicBoolean();
      script.cluster.network.filter = (from, to, said) -> {
        if (from == 3 && to == 2 && said instanceof Message.VoteResponse vote && !vote.pre() && !vote.rejected()
            && !voted.getAndSet(true)) {
          script.store(3).cutPower();
        }
        return said instanceof Message.VoteRequest && from != 2;
      };
      campaignUntil(script, 2, voted);
      script.store(3).crash(0);
      script.runUntil("the election of store 2", () -> script.peer(2, 1).leads());
      awaitEndOfFirstLeader(script);
      script.partition(List.of(Set.of(1L, 3L)));
      script.store(3).start();
      script.elect(1, 1);
      script.settle();
    }
  },

  /** Store 2 acknowledges a write as durable and loses power. Store 3 has never received it. */
  ACKNOWLEDGED_IS_DURABLE {
    @Override
    void run(long seed) {
      var script = new ScriptedCluster(seed, 3);
      script.partition(List.of(Set.of(1L, 2L)));
      var said = new AtomicBoolean();
      script.pass(Duration.ofMillis(300));
      long before = script.peer(1, 1).node.lastIndex();
      script.cluster.network.filter = (from, to, message) -> {
        if (from == 2 && message instanceof Message.AppendResponse answer && !answer.rejected()
            && answer.index() > before && !said.getAndSet(true)) {
          script.store(2).cutPower();
        }
        return false;
      };
      write(script, 1);
      script.runUntil("the acknowledgement of store 2", said::get);
      script.store(2).crash(0);
      script.runUntil("the answer to the client", () -> script.cluster.writes == 1);
      script.partition(List.of(Set.of(2L, 3L)));
      script.store(2).start();
      script.runUntil("another leader", () -> script.leader(1) > 1);
      read(script, script.leader(1));
      script.settle();
    }
  },

  /**
   * Store 2 loses its disk, and with it a write that only store 3 also has, which is down. Store 1 has never received
   * it.
   */
  A_LOST_DISK_DOES_NOT_VOTE {
    @Override
    void run(long seed) {
      var script = new ScriptedCluster(seed, 3);
      StoreIdentities first = script.store(1).store.identities;
      script.runUntil("the id of the cluster", () -> !first.needsClusterId());
      script.partition(List.of(Set.of(2L, 3L)));
      script.elect(2, 1);
      write(script, 2);
      script.runUntil("a write on stores 2 and 3", () -> script.cluster.writes == 1);
      script.store(2).crash();
      script.store(3).crash();
      script.store(2).loseDisk();
      awaitEndOfFirstLeader(script);
      script.partition(List.of(Set.of(1L, 2L, 3L)));
      script.store(2).start();
      // As if it had reached the cluster before store 3 went down.
      script.store(2).store.identities.setClusterId(first.own().getClusterId());
      script.pass(Duration.ofSeconds(5));
      if (script.leader(1) != 0) read(script, script.leader(1));
      script.store(3).start();
      script.pass(Duration.ofSeconds(5));
      script.cluster.listStores();
      script.settle();
    }
  },

  /** Store 1 is isolated and does not know that store 2 was elected. */
  A_LEASE_ENDS {
    @Override
    void run(long seed) {
      var script = new ScriptedCluster(seed, 3);
      staleRead(script, seed, List.of(Set.of(2L, 3L)), 2);
    }
  },

  /** Store 1 has a longer election timeout than the others, and is isolated. */
  A_LEASE_LASTS_AS_GRANTED {
    @Override
    void run(long seed) {
      var script = new ScriptedCluster(seed, 3, store -> Map.of("election_ticks", store == 1 ? "100" : "12"));
      awaitLease(script);
      readAfterIsolation(script, Duration.ZERO);
    }
  },

  /** Stores 2 and 3 grant a long lease, and restart with a short election timeout. */
  A_PROMISE_OUTLASTS_ITS_OPTION {
    @Override
    void run(long seed) {
      var script = new ScriptedCluster(seed, 3, store -> Map.of("election_ticks", "100"));
      script.pass(Duration.ofSeconds(6));
      awaitLease(script);
      for (long store = 2; store <= 3; store++) {
        script.store(store).crash();
        script.store(store).setOptions(Map.of("election_ticks", "12"));
        script.store(store).start();
      }
      readAfterIsolation(script, Duration.ZERO);
    }
  },

  /** The monotonic clock of store 1 stands still during the election of store 2. */
  A_LEASE_ENDS_IN_A_SUSPENSION {
    @Override
    void run(long seed) {
      var script = new ScriptedCluster(seed, 3);
      awaitLease(script);
      script.store(1).suspend(Duration.ofSeconds(5), false);
      readAfterIsolation(script, Duration.ofSeconds(5));
    }
  },

  /** Both its clocks stand still, but its reads ask a majority. */
  MAJORITY_READS_NEED_NO_CLOCK {
    @Override
    void run(long seed) {
      var script = new ScriptedCluster(seed, 3, store -> Map.of("reads", "majority"));
      read(script, 1);
      script.store(1).suspend(Duration.ofSeconds(5), true);
      readAfterIsolation(script, Duration.ofSeconds(5));
    }
  },

  /** Store 1 sleeps through its isolation and the election of store 2. */
  A_LEASE_ENDS_IN_SLEEP {
    @Override
    void run(long seed) {
      var script = new ScriptedCluster(seed, 3);
      deposeSleepingLeader(script);
      write(script, 2);
      script.runUntil("a write at the new leader", () -> script.cluster.writes == 1);
      script.cluster.read(script.store(1), script.peer(1, 1).region(), 0);
      script.pass(Duration.ofMillis(300));
      script.settle();
    }
  },

  /** Store 1 transfers its leadership, and hears nothing afterwards. */
  A_TRANSFER_ENDS_THE_LEASE {
    @Override
    void run(long seed) {
      var script = new ScriptedCluster(seed, 3);
      put(script, 'a', 1);
      awaitLease(script);
      script.cluster.network.filter = (from, to, said) -> to == 1 && !(said instanceof Message.AppendResponse);
      RegionPeer leader = script.peer(1, 1);
      script.store(1).store.loop.post(() -> leader.handle(() -> leader.transferLeadership(script.peer(2, 1).self())));
      script.runUntil("the new leader", () -> script.leader(1) == 2);
      script.pass(Duration.ofMillis(100));
      script.settle();
    }
  },
  /** The other stores apply a split before its leader can, and one of them takes a write for the new region. */
  A_SPLIT_ENDS_THE_LEASE {
    @Override
    void run(long seed) {
      var script = new ScriptedCluster(seed, 3);
      put(script, 'x', 1);
      awaitLease(script);
      script.store(1).hangLog(true);
      var _ = script.store(1).endpoint.handle(RegionChangeTest.split("h", 9, 91L, 92L, 93L)
          .setContext(SimulatedCluster.context(script.region(1))).build());
      script.runUntil("the split on the others", () -> script.store(2).store.peers.findActive(9) != null
          && script.store(3).store.peers.findActive(9) != null);
      script.elect(2, 9);
      var lead = script.get(script.store(2).regions.confirmLeadership(SimulatedCluster.context(script.region(9))));
      long version = script.get(script.cluster.oracle.next());
      script.get(script.store(2).regions.propose(lead,
          List.of(new EngineBatch.Entry(0, new byte[] {'x'}, version, Kind.PUT, version, 0, new byte[] {2}))));
      assertUnknownOr(2, readAtStore(script, 'x'), seed);
      script.store(1).hangLog(false);
      script.settle();
    }
  },
  /**
   * Store 2 resumes after a pause, and confirms a lease of store 1 before it counts the ticks of that pause. Then store
   * 3 asks for its vote.
   */
  A_PROMISE_OUTLASTS_THE_LEASE {
    @Override
    void run(long seed) {
      var script = new ScriptedCluster(seed, 3);
      script.partition(List.of(Set.of(1L, 2L), Set.of(2L, 3L)));
      var heartbeats = new AtomicInteger();
      script.cluster.network.filter = (from, to, said) -> {
        if (to == 2 && said instanceof Message.Heartbeat) heartbeats.incrementAndGet();
        return false;
      };
      awaitLease(script);
      // Asking for the lease keeps its leader awake.
      Lease lease = script.store(1).regions.leaseOf(new byte[0]);
      script.runUntil("a heartbeat", () -> lease.isValid() && heartbeats.get() >= 8);
      long resumed = script.cluster.world.nanos() + 302_000_000;
      script.store(2).pauseLoop(Duration.ofMillis(302));
      script.runUntil("the response", () -> lease.isValid() && script.cluster.world.nanos() > resumed + 2_000_000);
      script.partition(List.of(Set.of(2L, 3L)));
      RegionPeer rival = script.peer(3, 1);
      script.runUntil("another leader", () -> {
        script.store(3).store.loop.post(() -> rival.handle(() -> {
          rival.ticker.wake();
          rival.node.campaign();
        }));
        script.pass(Duration.ofMillis(5));
        return script.leader(1) != 1;
      });
      script.settle();
    }
  },
  /** A read stalls at store 1, which then loses the region and erases its keys. */
  A_STALLED_READ_FINDS_ITS_KEY {
    @Override
    void run(long seed) {
      var script = new ScriptedCluster(seed, 3);
      put(script, 'a', 1);
      script.store(1).stallCommands(Duration.ofSeconds(30));
      var read = script.store(1).endpoint.handle(Request.newBuilder().setGet(Get.newBuilder().setKey(key('a')))
          .setContext(SimulatedCluster.context(script.region(1))).build());
      script.pass(Duration.ofMillis(100));
      eraseAtFirstStore(script);
      Response response = script.get(read);
      assertTrue(response.hasRegionError() || response.getGet().hasEntry(), "a key is missing, seed " + seed);
    }
  },
  /** The same for a client in the process of store 1. */
  A_STALLED_LOCAL_READ_FINDS_ITS_KEY {
    @Override
    void run(long seed) {
      var script = new ScriptedCluster(seed, 3);
      put(script, 'a', 1);
      awaitLease(script);
      long version = script.get(script.cluster.oracle.next());
      script.store(1).stallLocalRead(() -> eraseAtFirstStore(script));
      assertUnknownOr(1, script.store(1).localReader().get(0, new byte[] {'a'}, version), seed);
      assertNull(script.store(1).engine.get(0, new byte[] {'a'}, Timestamp.MAX), "the read did not stall");
    }
  },
  /** Store 2 has a slow log, and a client there reads just after a write. */
  A_FOLLOWER_READS_WHAT_WAS_ACKNOWLEDGED {
    @Override
    void run(long seed) {
      var script = new ScriptedCluster(seed, 3, store -> Map.of("leaders", "together"));
      RaftStore follower = script.readingFollower(2);
      script.store(2).slowLog(Duration.ofMillis(10));
      put(script, 'a', 1);
      assertNotNull(script.get(script.get(follower.snapshotAsync()).getAsync(ColumnFamily.DEFAULT, new byte[] {'a'})),
          "a read has missed an acknowledged write, seed " + seed);
    }
  },
  /** Store 1 has found its region without locks. Then a transaction commits, whose second key stays locked. */
  A_LOCAL_READ_MEETS_A_NEW_LOCK {
    @Override
    void run(long seed) {
      var script = new ScriptedCluster(seed, 3);
      put(script, 'z', 2);
      awaitSearchForLocks(script);
      long start = script.get(script.cluster.oracle.next());
      for (char key : new char[] {'a', 'z'}) {
        script.get(script.router.send(new byte[] {(byte) key}, prewrite(start, key)));
      }
      commitPrimary(script, start);
      assertUnknownOr(1, readAtStore(script, 'z'), seed);
      awaitSearchForLocks(script);
      assertUnknownOr(1, readAtStore(script, 'z'), seed);
    }
  },
  /** A delayed prewrite arrives after its rollback, and after store 1 has found its region without locks. */
  A_SEARCH_FOR_LOCKS_KEEPS_ROLLBACKS {
    @Override
    void run(long seed) {
      var script = new ScriptedCluster(seed, 3);
      long start = script.get(script.cluster.oracle.next());
      script.get(script.router.send(new byte[] {'a'},
          Request.newBuilder().setBatchRollback(BatchRollback.newBuilder().addKeys(key('a')).setStartVersion(start))));
      awaitSearchForLocks(script);
      assertEquals(1, script.get(script.router.send(new byte[] {'a'}, prewrite(start, 'a'))).getPrewrite()
          .getErrorsCount(), "a transaction locks a key after its rollback, seed " + seed);
    }
  },
  /**
   * Store 1 sleeps as a leader without locks, while store 2 has the lock of a committed transaction. The safe point
   * would let the proof of that commit be dropped.
   */
  A_SWEEP_FINDS_THE_LOCKS_OF_A_NEW_LEADER {
    @Override
    void run(long seed) {
      var script = new ScriptedCluster(seed, 3);
      deposeSleepingLeader(script);
      script.cluster.network.filter = (from, to, said) -> to == 1 && said instanceof Request request
          && !request.hasFindChanges();
      long start = script.get(script.cluster.oracle.next());
      for (char key : new char[] {'a', 'z'}) {
        script.get(script.router.send(new byte[] {(byte) key}, prewrite(start, key)));
      }
      commitPrimary(script, start);
      script.get(new LockGarbageCollector(script.router, script.cluster.oracle)
          .resolveLocksBelow(script.get(script.cluster.oracle.next())));
      assertNotNull(script.store(2).engine.get(0, new byte[] {'z'}, Timestamp.MAX),
          "a sweep has missed the lock of a committed write, seed " + seed);
    }
  },

  /** Store 1 can still reach store 2, but the other three stores have elected store 3. */
  A_READ_NEEDS_A_MAJORITY {
    @Override
    void run(long seed) {
      var script = new ScriptedCluster(seed, 5);
      staleRead(script, seed, List.of(Set.of(1L, 2L), Set.of(3L, 4L, 5L)), 3);
    }
  },

  /**
   * In a later term, store 1 replicates an entry of its first term to a majority. Then store 5 is elected, which has
   * another entry at that index (Ongaro's thesis, figure 3.7).
   */
  EARLIER_TERMS_ARE_NOT_COUNTED {
    @Override
    void run(long seed) {
      var script = new ScriptedCluster(seed, 5);
      script.partition(List.of(Set.of(1L, 2L)));
      long index = script.peer(1, 1).node.lastIndex() + 1;
      // Large enough to be sent in a message of its own.
      propose(script, new byte[1 << 20]);
      script.runUntil("an entry on two stores", () -> script.peer(2, 1).log.lastIndex() == index);
      script.partition(List.of(Set.of(3L, 4L, 5L)));
      script.elect(5, 1, (from, to, said) -> from == 5 && said instanceof Message.Append);
      script.runUntil("the first entry of store 5", () -> script.peer(5, 1).log.lastIndex() == index);
      script.partition(List.of(Set.of(1L, 2L, 3L, 4L)));
      long lost = script.peer(5, 1).node.term();
      // Stores with the old entry receive none of the new term.
      script.elect(1, 1, (from, to, said) -> said instanceof Message.Append append && append.entries().stream()
          .anyMatch(entry -> entry.term() > lost) && script.peer(to, 1).log.lastIndex() >= index);
      script.runUntil("the entry on a majority",
          () -> script.peer(3, 1).log.lastIndex() == index && script.peer(4, 1).log.lastIndex() == index);
      script.pass(Duration.ofMillis(300));
      script.partition(List.of(Set.of(2L, 3L, 4L, 5L)));
      script.elect(5, 1);
      script.pass(Duration.ofMillis(300));
      script.settle();
    }
  },

  /** Store 3 has flushed a part of its state to tables when it loses power. */
  APPLIED_MEANS_THERE {
    @Override
    void run(long seed) {
      var script = new ScriptedCluster(seed, 3);
      for (int i = 0; i < 5; i++) write(script, script.leader(1));
      script.runUntil("some writes", () -> script.cluster.writes == 5);
      script.pass(Duration.ofMillis(500));
      script.store(3).engine.flush();
      script.pass(Duration.ofMillis(100));
      for (int i = 0; i < 5; i++) write(script, script.leader(1));
      script.runUntil("more writes", () -> script.cluster.writes == 10);
      script.pass(Duration.ofMillis(500));
      script.store(3).crash(0);
      script.store(3).start();
      script.settle();
    }
  },

  /** A split is logged between the acceptance of a write and its own log entry. */
  A_WRITE_IS_FOR_ONE_EPOCH {
    @Override
    void run(long seed) {
      var script = new ScriptedCluster(seed, 3);
      var region = script.region(1);
      var lead = script.get(script.store(1).regions.confirmLeadership(SimulatedCluster.context(region)));
      script.cluster.administer(1, now -> RegionChangeTest.split("h", 9, 91L, 92L, 93L));
      script.runUntil("a leader of the new region", () -> script.leader(9) != 0);
      script.pass(Duration.ofMillis(500));
      script.compare();
      script.store(1).regions.propose(lead,
          List.of(new EngineBatch.Entry(0, new byte[] {'x'}, 7, Kind.PUT, 7, 0, new byte[9])));
      script.pass(Duration.ofMillis(500));
      script.compare();
      script.settle();
    }
  },

  /**
   * Leadership changes between two reads of a snapshot. The transaction that commits in between is older than the
   * snapshot.
   */
  A_SNAPSHOT_STAYS {
    @Override
    void run(long seed) {
      var script = new ScriptedCluster(seed, 3);
      byte[] key = {'a'};
      script.get(script.client.writeAsync(new nokv.api.WriteBatch().put(ColumnFamily.DEFAULT, key, new byte[] {1})));
      var early = script.get(script.client.beginAsync(TransactionOptions.READ_WRITE));
      var snapshot = script.get(script.client.snapshotAsync());
      byte[] before = script.get(snapshot.getAsync(ColumnFamily.DEFAULT, key));
      var region = script.region(1);
      var to = region.getPeersList().stream().filter(peer -> peer.getStoreId() == 2).findFirst().orElseThrow();
      script.get(script.router.send(key, Request.newBuilder()
          .setTransferLeader(TransferLeader.newBuilder().setPeer(to))));
      script.runUntil("the new leader", () -> script.leader(1) == 2);
      early.put(ColumnFamily.DEFAULT, key, new byte[] {2});
      script.get(early.commitAsync());
      assertEquals(before[0], script.get(snapshot.getAsync(ColumnFamily.DEFAULT, key))[0],
          "a snapshot read returned a different value, seed " + seed);
    }
  },

  /**
   * A reader meets the second lock of a transaction that has expired, while the request for its first lock is still in
   * transit.
   */
  WHAT_WAS_ROLLED_BACK_STAYS_SO {
    @Override
    void run(long seed) {
      var script = new ScriptedCluster(seed, 3, "m");
      long start = script.get(script.cluster.oracle.next());
      assertEquals(0, script.get(script.router.send(new byte[] {'z'}, prewrite(start, 'z'))).getPrewrite()
          .getErrorsCount());
      script.pass(Duration.ofSeconds(2));
      assertNull(script.get(script.client.getAsync(ColumnFamily.DEFAULT, new byte[] {'z'})));
      boolean locked = script.get(script.router.send(new byte[] {'a'}, prewrite(start, 'a'))).getPrewrite()
          .getErrorsCount() == 0;
      if (locked) commitPrimary(script, start);
      bothOrNeither(script);
    }
  },

  /** The client that should commit the second key of a transaction has disappeared. */
  THE_PRIMARY_DECIDES {
    @Override
    void run(long seed) {
      var script = new ScriptedCluster(seed, 3, "m");
      long start = script.get(script.cluster.oracle.next());
      for (char key : new char[] {'a', 'z'}) {
        script.get(script.router.send(new byte[] {(byte) key}, prewrite(start, key)));
      }
      commitPrimary(script, start);
      script.pass(Duration.ofSeconds(2));
      bothOrNeither(script);
    }
  };

  /** Plays the scenario. Throws an {@link AssertionError} if a guarantee is broken. */
  abstract void run(long seed);

  private static void campaignUntil(ScriptedCluster script, long store, AtomicBoolean happened) {
    script.runUntil("a vote", () -> {
      RegionPeer peer = script.peer(store, 1);
      if (!happened.get() && peer.node.softState().leader() != store) {
        script.store(store).store.loop.post(() -> {
          peer.ticker.wake();
          peer.node.campaign();
          peer.scheduleWork();
        });
        long end = script.cluster.world.nanos() + 40_000_000;
        script.runUntil("a vote or a while", () -> happened.get() || script.cluster.world.nanos() > end);
      }
      return happened.get();
    });
  }

  private static void put(ScriptedCluster script, char key, int value) {
    script.get(script.client.writeAsync(
        new nokv.api.WriteBatch().put(ColumnFamily.DEFAULT, new byte[] {(byte) key}, new byte[] {(byte) value})));
  }

  /** Reads as a client in the process of store 1 does. */
  private static @Nullable Entry readAtStore(ScriptedCluster script, char key) {
    return script.store(1).localReader().get(0, new byte[] {(byte) key}, script.get(script.cluster.oracle.next()));
  }

  @SuppressWarnings("ReferenceEquality")
  private static void assertUnknownOr(int value, @Nullable Entry read, long seed) {
    assertTrue(read == LocalReader.UNKNOWN || read != null && read.value()[0] == value,
        "a read has missed an acknowledged write, seed " + seed);
  }

  private static void awaitLease(ScriptedCluster script) {
    script.runUntil("a lease", () -> {
      script.cluster.read(script.store(1), script.region(1), 0);
      script.pass(Duration.ofMillis(5));
      return script.store(1).regions.leaseOf(new byte[0]).isValid();
    });
  }

  private static void awaitSearchForLocks(ScriptedCluster script) {
    awaitLease(script);
    for (int i = 0; i < 200; i++) readAtStore(script, 'm');
  }

  private static void eraseAtFirstStore(ScriptedCluster script) {
    Peer first = script.peer(1, 1).self();
    script.cluster.administer(1, region -> Request.newBuilder()
        .setChangePeer(ChangePeer.newBuilder().setChange(ChangePeer.Change.REMOVE).setPeer(first)));
    script.runUntil("the erasure", () -> script.store(1).engine.find(0, new byte[] {'a'}, Timestamp.MAX) == null);
  }

  /** A sleeping leader does not notice that it is alone. */
  private static void awaitEndOfFirstLeader(ScriptedCluster script) {
    script.store(1).store.loop.post(() -> script.peer(1, 1).ticker.wake());
    script.runUntil("the end of the first leader", () -> !script.peer(1, 1).leads());
  }

  /** Store 2 is elected and takes a write. Then a client reads at store 1, which may be paused for some time. */
  private static void readAfterIsolation(ScriptedCluster script, Duration pause) {
    script.partition(List.of(Set.of(2L, 3L)));
    script.elect(2, 1);
    write(script, 2);
    script.runUntil("a write at the new leader", () -> script.cluster.writes == 1);
    script.cluster.read(script.store(1), script.peer(1, 1).region(), 0);
    script.pass(pause.plusMillis(300));
    script.settle();
  }

  private static void deposeSleepingLeader(ScriptedCluster script) {
    script.pass(Duration.ofSeconds(3));
    script.partition(List.of(Set.of(2L, 3L)));
    script.elect(2, 1);
  }

  private static void write(ScriptedCluster script, long store) {
    script.cluster.write(script.store(store), script.region(1), 0);
  }

  private static void read(ScriptedCluster script, long store) {
    int before = script.cluster.reads;
    script.cluster.read(script.store(store), script.peer(store, 1).region(), 0);
    script.runUntil("a reading", () -> script.cluster.reads > before);
  }

  private static void propose(ScriptedCluster script, byte[] value) {
    var regions = script.store(1).regions;
    regions.confirmLeadership(SimulatedCluster.context(script.region(1)))
        .thenCompose(lead -> regions.propose(lead,
            List.of(new EngineBatch.Entry(0, new byte[] {'a'}, 5, Kind.PUT, 5, 0, value))));
  }

  /** The other stores elect a new leader, which accepts a write. Then a client reads from the old leader. */
  private static void staleRead(ScriptedCluster script, long seed, List<Set<Long>> groups, long elected) {
    write(script, 1);
    script.runUntil("a write", () -> script.cluster.writes == 1);
    script.pass(Duration.ofMillis(300 + 50 * seed));
    script.partition(groups);
    script.elect(elected, 1);
    var region = script.peer(elected, 1).region();
    script.cluster.write(script.store(elected), region, 0);
    script.runUntil("a write at the new leader", () -> script.cluster.writes == 2);
    script.cluster.read(script.store(1), region, 0);
    script.pass(Duration.ofMillis(300));
    script.settle();
  }

  // A manual transaction that writes 1 to {@code a}, the primary key, and to {@code z}, in two regions

  private static Key key(char key) {
    return Key.newBuilder().setKey(ByteString.copyFromUtf8(String.valueOf(key))).build();
  }

  private static Request.Builder prewrite(long start, char key) {
    var put = Mutation.newBuilder().setOp(Mutation.Op.PUT).setKey(key(key))
        .setValue(ByteString.copyFrom(new byte[] {1}));
    return Request.newBuilder().setPrewrite(Prewrite.newBuilder().addMutations(put).setPrimary(key('a'))
        .setStartVersion(start).setLockTtlMillis(1000));
  }

  private static void commitPrimary(ScriptedCluster script, long start) {
    var commit = Commit.newBuilder().addKeys(key('a')).setStartVersion(start)
        .setCommitVersion(script.get(script.cluster.oracle.next()));
    assertFalse(script.get(script.router.send(new byte[] {'a'}, Request.newBuilder().setCommit(commit))).getCommit()
        .hasError());
  }

  private static void bothOrNeither(ScriptedCluster script) {
    var values = script
        .get(script.client.multiGetAsync(ColumnFamily.DEFAULT, List.of(new byte[] {'a'}, new byte[] {'z'})));
    assertEquals(values.get(0) == null, values.get(1) == null,
        "a transaction is partially visible, seed " + script.cluster.seed);
  }
}
