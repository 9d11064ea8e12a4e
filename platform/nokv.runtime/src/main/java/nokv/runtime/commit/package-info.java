/** Lets the commits of many clients share their cost, and take turns when they conflict. */
@NullMarked
package nokv.runtime.commit;

import org.jspecify.annotations.NullMarked;
