/** Spring's caches in a store. Begin with {@link nokv.spring.cache.NoKVCacheManager}. */
@NullMarked
package nokv.spring.cache;

import org.jspecify.annotations.NullMarked;
