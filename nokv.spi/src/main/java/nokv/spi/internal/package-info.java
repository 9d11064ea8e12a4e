/** What the classes of this module share with NoKV's other modules, and with no plugin. */
@NullMarked
package nokv.spi.internal;

import org.jspecify.annotations.NullMarked;
