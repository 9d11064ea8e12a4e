/**
 * A store that is a copy of another one: its stored state, and the view of it that refuses writes. The service
 * {@code standby} applies the changes of the source; without it, the view still refuses writes.
 */
@NullMarked
package nokv.runtime.standby;

import org.jspecify.annotations.NullMarked;
