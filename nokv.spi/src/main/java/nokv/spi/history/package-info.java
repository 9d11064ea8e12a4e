/** The record of interrupted imports. */
@NullMarked
package nokv.spi.history;

import org.jspecify.annotations.NullMarked;
