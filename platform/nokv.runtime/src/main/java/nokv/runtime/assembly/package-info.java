/**
 * Assembles the node behind a store that an application opens through {@link nokv.api.NoKV}. It is the only link
 * from {@code nokv.api} to the SPI, so that the rest of the API can be read without it. It also checks the selected
 * plugins of any node against its options and its data. Exported only to our own modules.
 */
@NullMarked
package nokv.runtime.assembly;

import org.jspecify.annotations.NullMarked;
