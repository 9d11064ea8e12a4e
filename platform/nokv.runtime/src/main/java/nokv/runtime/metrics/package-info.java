/** What all exporters of metrics have in common, so that a metric has the same series everywhere. */
@NullMarked
package nokv.runtime.metrics;

import org.jspecify.annotations.NullMarked;
