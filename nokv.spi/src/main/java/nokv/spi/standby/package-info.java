/**
 * A store that is a copy of another one: its stored state, and the view of it that refuses writes. The launcher applies
 * the changes of the source.
 */
@NullMarked
package nokv.spi.standby;

import org.jspecify.annotations.NullMarked;
