/** The admin endpoint: HTTP server, routes and page. */
@NullMarked
package nokv.admin;

import org.jspecify.annotations.NullMarked;
