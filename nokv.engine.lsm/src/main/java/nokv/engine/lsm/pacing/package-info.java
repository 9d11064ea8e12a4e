/** Shares the disk: background work yields to clients, and heavy writers to light ones. */
@NullMarked
package nokv.engine.lsm.pacing;

import org.jspecify.annotations.NullMarked;
