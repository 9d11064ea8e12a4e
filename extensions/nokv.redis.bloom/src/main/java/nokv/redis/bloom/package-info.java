/**
 * The Bloom and cuckoo filters of Redis, as a plugin that uses only public interfaces. Each item sets the same bytes as
 * in Redis, because a filter does not hold its items and so cannot be converted.
 *
 * <p>To write a module of your own, read in this order:
 * <ol>
 * <li>{@link BloomModule} declares the types, and {@code commands.txt} the syntax, flags and keys of the commands.
 * <li>{@link BloomCommands} and {@link CuckooCommands} bind one handler to each command. A handler parses the arguments,
 * calls the data structure and replies. {@link FilterCall} has what they share.
 * <li>{@link BloomFilter} and {@link CuckooFilter} are the data structures, with the layouts of their headers.
 * <li>{@link Pages} stores a large value as small records, and batches their reads.
 * <li>{@link DumpFormat} exchanges values with Redis. A type that Redis does not have needs no such class.
 * </ol>
 */
package nokv.redis.bloom;
