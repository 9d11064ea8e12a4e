/** The versions that a cluster's history lacks, so that no reader continues from another history. */
@NullMarked
package nokv.spi.history;

import org.jspecify.annotations.NullMarked;
