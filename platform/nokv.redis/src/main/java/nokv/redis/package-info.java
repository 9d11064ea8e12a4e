/**
 * Redis commands and types from plugins. A plugin provides a {@link nokv.redis.RedisModule}.
 *
 * <table>
 * <caption>Contents</caption>
 * <tr><td>commands</td><td>{@link nokv.redis.CommandBinder}, {@link nokv.redis.RedisCall},
 * {@link nokv.redis.ArgumentReader}, {@link nokv.redis.Reply}, {@link nokv.redis.CommandException}</td></tr>
 * <tr><td>values</td><td>{@link nokv.redis.ValueType}, {@link nokv.redis.RedisValue}, {@link nokv.redis.RecordCursor},
 * {@link nokv.redis.Scan}, {@link nokv.redis.SortedSetValue}</td></tr>
 * <tr><td>exchange with Redis</td><td>{@link nokv.redis.RedisFormat}, {@link nokv.redis.DumpOutput},
 * {@link nokv.redis.DumpInput}, {@link nokv.redis.ValueBuilder}</td></tr>
 * </table>
 *
 * <p>Plugins implement {@code RedisModule}, its handlers and {@code RedisFormat}; the server implements all other
 * interfaces. Arrays are not copied: a plugin must not change an argument, nor an array that it has passed to the
 * server.
 *
 * <p>Preview.
 */
@NullMarked
package nokv.redis;

import org.jspecify.annotations.NullMarked;
