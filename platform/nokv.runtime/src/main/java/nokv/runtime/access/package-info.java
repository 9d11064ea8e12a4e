/** Decides which ports a process may open. */
@NullMarked
package nokv.runtime.access;

import org.jspecify.annotations.NullMarked;
