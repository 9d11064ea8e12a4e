/**
 * Reports a node's metrics. A plugin adds a reporter by a {@link nokv.metrics.ReporterProvider}.
 *
 * <p>Preview.
 */
@NullMarked
package nokv.metrics;

import org.jspecify.annotations.NullMarked;
