/** Auto-configuration for Spring Boot 3.5 and 4: the store, its health and metrics, and caches in it. */
@NullMarked
package nokv.spring;

import org.jspecify.annotations.NullMarked;
