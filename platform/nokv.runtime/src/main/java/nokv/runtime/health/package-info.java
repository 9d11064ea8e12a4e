/** The measured state of a cluster's replication, and the reporting of problems, for NoKV's own modules. */
@NullMarked
package nokv.runtime.health;

import org.jspecify.annotations.NullMarked;
