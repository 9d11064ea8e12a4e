/** Publishes a node's metrics: Prometheus text, JMX, CSV files and log. */
@NullMarked
package nokv.launcher.metrics;

import org.jspecify.annotations.NullMarked;
