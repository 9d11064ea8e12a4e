package nokv.raftstore.store.peer;

import nokv.raftstore.net.EntryPreloader;
import nokv.raftstore.store.identity.StoreIdentities;
import nokv.raftstore.store.liveness.LeasePromise;
import nokv.raftstore.store.liveness.StoreLiveness;
import nokv.raftstore.store.liveness.StoreMessenger;
import nokv.raftstore.store.loop.RaftLogWriter;
import nokv.raftstore.store.loop.StoreLoop;
import nokv.raftstore.store.loop.StoreOptions;

/** The parts of a store that all its peers use. */
public record PeerServices(StoreLoop loop, StoreOptions options, StoreIdentities identities, StoreLiveness liveness,
    StoreMessenger messenger, RaftLogWriter logWriter, EntryPreloader preloader, LeasePromise promise) {}
