/** The text forms of keys, values and changes, which the routes and the command line share. */
@NullMarked
package nokv.admin.text;

import org.jspecify.annotations.NullMarked;
