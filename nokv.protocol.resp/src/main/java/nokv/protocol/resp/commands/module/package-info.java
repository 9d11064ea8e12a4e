/**
 * Runs handlers that are written against {@code nokv.redis}: those of plugins, and the server's own for HyperLogLogs,
 * places and sets. {@code ModuleBinder} puts them into the command table. A {@code ModuleCall} gives them the keys of a
 * {@code Call}, and checks that they keep their contract.
 */
@NullMarked
package nokv.protocol.resp.commands.module;

import org.jspecify.annotations.NullMarked;
