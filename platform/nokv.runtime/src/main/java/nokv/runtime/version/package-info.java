/** Identifies this build, and the formats that a store may write. Exported to our own modules only. */
@NullMarked
package nokv.runtime.version;

import org.jspecify.annotations.NullMarked;
