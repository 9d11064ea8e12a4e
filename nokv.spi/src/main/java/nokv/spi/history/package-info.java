/** Breaks in a store's history: versions of another history, interrupted imports, and what a restore ends. */
@NullMarked
package nokv.spi.history;

import org.jspecify.annotations.NullMarked;
