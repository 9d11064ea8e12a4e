/** The heap that the caches of a server borrow while requests do not need it. */
@NullMarked
package nokv.runtime.memory;

import org.jspecify.annotations.NullMarked;
