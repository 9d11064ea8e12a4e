package nokv.conformance;

import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Predicate;
import nokv.api.ConflictException;
import nokv.redis.CommandBinder;
import nokv.redis.CommandBinder.Handler;
import nokv.redis.RedisCall;
import nokv.redis.RedisModule;
import nokv.redis.Reply;
import nokv.redis.Scan;
import nokv.redis.ValueType;
import nokv.spi.Environment;
import nokv.spi.Option;
import nokv.spi.Options;

/**
 * Runs every handler of a module twice. The first run of a writing command ends with a conflict, so the server discards
 * it; the first run of a reading command writes its reply nowhere. For one client that waits for each reply.
 */
record RepeatingModule(RedisModule module) implements RedisModule {
  @Override
  public String name() {
    return module.name();
  }

  @Override
  public String block() {
    return module.block();
  }

  @Override
  public List<Option> options() {
    return module.options();
  }

  @Override
  public List<ValueType> types() {
    return module.types();
  }

  @Override
  public String commandTable() {
    return module.commandTable();
  }

  @Override
  public void bind(CommandBinder commands, Options options, Environment environment) {
    module.bind(new CommandBinder() {
      @Override
      public void bind(String names, Handler handler) {
        commands.bind(names, repeating(handler));
      }

      @Override
      public void bind(String names, Handler handler, Predicate<byte[][]> writes) {
        commands.bind(names, repeating(handler), writes);
      }
    }, options, environment);
  }

  private static Handler repeating(Handler handler) {
    var discarded = new AtomicBoolean();
    return call -> {
      if (!call.mayWrite()) handler.run(withoutEffects(call));
      handler.run(call);
      if (!call.mayWrite() || discarded.getAndSet(false)) return;
      discarded.set(true);
      throw new ConflictException("the contract discards the first run");
    };
  }

  private static RedisCall withoutEffects(RedisCall call) {
    Reply nowhere = proxy(Reply.class,
        (self, method, args) -> method.getName().equals("resp3") ? (Object) false : null);
    return proxy(RedisCall.class, (self, method, args) -> switch (method.getName()) {
      case "reply" -> nowhere;
      case "scan" -> proxy(Scan.class, (_, _, _) -> null);
      case "addEvent", "afterCommit" -> null;
      case "awaitKeys", "replyLater" -> true;
      default -> {
        try {
          yield method.invoke(call, args);
        } catch (InvocationTargetException e) {
          throw e.getCause();
        }
      }
    });
  }

  private static <T> T proxy(Class<T> type, InvocationHandler methods) {
    return type.cast(Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, methods));
  }
}
