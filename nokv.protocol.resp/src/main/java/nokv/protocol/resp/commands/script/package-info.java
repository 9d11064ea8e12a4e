/**
 * Scripts and functions: the Lua state, the running script, function libraries, and the commands on them.
 * {@code ScriptExecutor.ScriptHost} is their interface to the server.
 */
@NullMarked
package nokv.protocol.resp.commands.script;

import org.jspecify.annotations.NullMarked;
