/** The commands on sets, written against {@code nokv.redis} like those of a plugin. */
@NullMarked
package nokv.protocol.resp.commands.set;

import org.jspecify.annotations.NullMarked;
