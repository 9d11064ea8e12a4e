/** {@link nokv.runtime.Node}, which assembles the plugins of a configuration. */
@NullMarked
package nokv.runtime;

import org.jspecify.annotations.NullMarked;
