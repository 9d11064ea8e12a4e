/** Lets the independent commits of many clients share their cost. */
@NullMarked
package nokv.spi.commit;

import org.jspecify.annotations.NullMarked;
