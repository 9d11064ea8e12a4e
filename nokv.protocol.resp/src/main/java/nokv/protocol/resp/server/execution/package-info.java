/**
 * The execution of commands.
 *
 * <p>{@code CommandPreprocessor} checks a command on arrival. {@code PipelineExecutor} selects the thread for a
 * pipeline. Reads run concurrently ({@code ReadExecutor}). Writes go to the {@code WriteExecutor}, which commits those
 * that wait together in its {@code WriteQueue} as one {@code CommandBatch}. {@code CommandRunner} calls the handler of
 * each command. {@code BlockedClients} explains how blocking commands wait for keys.
 */
@NullMarked
package nokv.protocol.resp.server.execution;

import org.jspecify.annotations.NullMarked;
