/**
 * Services: plugins that run above the store, in a server and in an application alike. Implement
 * {@link nokv.service.ServiceProvider}; {@code docs/guide/services.md} has an example.
 *
 * <p>Preview.
 */
@NullMarked
package nokv.service;

import org.jspecify.annotations.NullMarked;
