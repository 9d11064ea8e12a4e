/** Decides which ports a process may open. */
@NullMarked
package nokv.spi.internal.access;

import org.jspecify.annotations.NullMarked;
