/**
 * Client of a running node's admin endpoint.
 *
 * <p>Preview.
 */
@NullMarked
package nokv.admin.client;

import org.jspecify.annotations.NullMarked;
