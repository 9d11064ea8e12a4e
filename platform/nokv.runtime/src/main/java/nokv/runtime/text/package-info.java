/** Reads the text files of operators. Exported to our own modules only. */
@NullMarked
package nokv.runtime.text;

import org.jspecify.annotations.NullMarked;
