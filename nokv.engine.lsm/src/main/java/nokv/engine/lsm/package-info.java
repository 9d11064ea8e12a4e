/**
 * The LSM storage engine: {@link nokv.engine.lsm.LsmEngine} and its flush, compaction, recovery and maintenance jobs.
 *
 * <table>
 * <caption>Where to start</caption>
 * <tr><td>opening</td><td>{@code LsmEngineProvider}, {@code EngineOptions}, {@code EngineRecovery}</td></tr>
 * <tr><td>writes and their limits</td><td>{@code MemtableWriter}, {@code EngineMemory}, {@code DiskLedger}</td></tr>
 * <tr><td>background work</td><td>{@code JobScheduler}, {@code Flusher}, {@code Compactor},
 * {@code TableEditor}</td></tr>
 * <tr><td>garbage</td><td>{@code GarbageTracker}, {@code LogRecycler}</td></tr>
 * <tr><td>whole tables</td><td>{@code CheckpointJob}, {@code SstExportJob}, {@code IngestJob},
 * {@code ExciseJob}</td></tr>
 * <tr><td>under a replicator</td><td>{@code ReplicatorLog}, {@code ReplicatorCatchUp}</td></tr>
 * <tr><td>for operators</td><td>{@code EngineCommands}, {@code TableCommands}, {@code EngineStats}</td></tr>
 * </table>
 */
@NullMarked
package nokv.engine.lsm;

import org.jspecify.annotations.NullMarked;
