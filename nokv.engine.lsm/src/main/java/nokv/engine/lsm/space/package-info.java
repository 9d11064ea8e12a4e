/** The account of the disk's space, from which every writer reserves, and the ballast file. */
@NullMarked
package nokv.engine.lsm.space;

import org.jspecify.annotations.NullMarked;
