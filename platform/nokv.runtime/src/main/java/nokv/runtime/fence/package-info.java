/** What keeps ordinary clients out of a cluster that a restore or a standby fills. */
@NullMarked
package nokv.runtime.fence;

import org.jspecify.annotations.NullMarked;
