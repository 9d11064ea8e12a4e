/** The JSON type and commands of Redis, as a Redis module. */
module nokv.redis.json {
  requires nokv.redis;
  requires com.google.re2j;

  provides nokv.redis.RedisModule with nokv.redis.json.JsonModule;
}
