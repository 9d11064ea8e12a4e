/** Shows the metrics of a store in Micrometer. Begin with {@link nokv.micrometer.NoKVMetrics}. */
@NullMarked
package nokv.micrometer;

import org.jspecify.annotations.NullMarked;
