/** What a store's history lacks: versions that another history has issued, and the rest of interrupted imports. */
@NullMarked
package nokv.spi.history;

import org.jspecify.annotations.NullMarked;
