/** A Redis type that counts events in a sliding window. */
module example.window {
  requires nokv.redis;

  provides nokv.redis.RedisModule with example.window.WindowModule;
}
