package nokv.raftstore.store;

import java.util.concurrent.Executor;
import nokv.raftstore.log.RaftLogs;
import nokv.raftstore.net.KnownStores;
import nokv.raftstore.net.Network;
import nokv.spi.Environment;
import nokv.spi.StorageEngine;
import nokv.spi.Timer;

/**
 * What a store gets from its process, which also closes them.
 *
 * @param tasks runs short tasks that do not wait for disk writes
 * @param ticks runs the ticks, which are such tasks
 * @param engine must sync every write
 * @param logs those of the engine, with a cache of {@link Store#cacheBytes}
 * @param stores the stores of the cluster, see {@code StoreListRecord#restore}
 * @param network connects this store to the others
 */
public record StoreResources(Environment environment, Executor tasks, Timer ticks, StorageEngine engine, RaftLogs logs,
    KnownStores stores, Network network) {}
