/** The admin endpoint: HTTP server, routes and JSON. */
@NullMarked
package nokv.launcher.admin;

import org.jspecify.annotations.NullMarked;
