/** Keeps backups, exports and other output from harming a store, for NoKV's own modules. */
@NullMarked
package nokv.runtime.output;

import org.jspecify.annotations.NullMarked;
