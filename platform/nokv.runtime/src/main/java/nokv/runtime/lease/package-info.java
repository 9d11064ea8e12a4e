/** The clock of leases, for NoKV's own modules. */
@NullMarked
package nokv.runtime.lease;

import org.jspecify.annotations.NullMarked;
