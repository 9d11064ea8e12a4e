/** Checks that the selected plugins fit a node's data and its options. */
@NullMarked
package nokv.runtime.plugins;

import org.jspecify.annotations.NullMarked;
