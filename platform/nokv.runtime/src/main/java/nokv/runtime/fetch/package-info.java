/** Lets work that must not wait step aside while its data come from a disk or from another process. */
@NullMarked
package nokv.runtime.fetch;

import org.jspecify.annotations.NullMarked;
