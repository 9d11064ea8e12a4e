/** The files of a backup, and their restore into a node. */
@NullMarked
package nokv.runtime.backup;

import org.jspecify.annotations.NullMarked;
