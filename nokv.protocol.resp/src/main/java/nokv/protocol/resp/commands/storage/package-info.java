/**
 * How keys of any type and their elements are stored. The packages, each using only those before it:
 *
 * <ul>
 * <li>{@code record}: the stored bytes
 * <li>{@code cache}: elements between commands; {@code staging}: large writes in small commits
 * <li>{@code data}: keys
 * <li>{@code collection}: their elements; {@code count}: their number
 * </ul>
 */
package nokv.protocol.resp.commands.storage;
