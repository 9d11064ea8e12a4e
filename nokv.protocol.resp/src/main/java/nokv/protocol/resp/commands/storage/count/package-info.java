/** Exact numbers of keys, and keys by their rank: {@link KeyCounter}. */
@NullMarked
package nokv.protocol.resp.commands.storage.count;

import org.jspecify.annotations.NullMarked;
