/** The record of interrupted imports. */
@NullMarked
package nokv.runtime.history;

import org.jspecify.annotations.NullMarked;
