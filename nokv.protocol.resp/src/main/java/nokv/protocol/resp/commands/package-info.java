/**
 * The commands on data, by type. The classes named {@code …Commands} execute them; {@code DataHandlers} binds them to
 * their names. The resource {@code commands.txt} describes all commands of the server. Those of the packages
 * {@code set}, {@code hyperloglog} and {@code geo} use the interface for plugins.
 */
@NullMarked
package nokv.protocol.resp.commands;

import org.jspecify.annotations.NullMarked;
