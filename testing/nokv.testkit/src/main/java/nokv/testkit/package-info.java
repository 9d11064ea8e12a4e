/**
 * What tests of the product and of plugins have in common.
 *
 * <ul>
 * <li>Time: {@link Simulation} runs nodes in one thread from one seed, {@link ManualClock} stands still until it is
 *     advanced, and {@link Await} waits for a condition of another thread.
 * <li>Network: {@link FaultyProxy} blocks, delays, silences or breaks connections, and {@link RawClient} returns Redis
 *     replies as they are sent. {@link Certificates} and {@link FreePorts} provide what servers need.
 * <li>Processes: {@link ServerProcess} starts the launcher, {@link Program} any other.
 * <li>Files: {@link StoredFiles} lists, reads and damages those of a store.
 * </ul>
 */
@NullMarked
package nokv.testkit;

import org.jspecify.annotations.NullMarked;
