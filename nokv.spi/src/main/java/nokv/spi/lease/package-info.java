/** The clock of leases, for NoKV's own modules. */
@NullMarked
package nokv.spi.lease;

import org.jspecify.annotations.NullMarked;
