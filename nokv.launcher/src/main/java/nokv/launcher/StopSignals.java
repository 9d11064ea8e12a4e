package nokv.launcher;

import java.lang.reflect.Proxy;

/**
 * Exit code of a process that is stopped by a signal. Left to the JVM it is 128 and the signal's number, which service
 * managers and container runtimes report as a failure.
 */
final class StopSignals {
  private StopSignals() {}

  /**
   * Makes SIGTERM and SIGINT exit with this code, after all shutdown hooks. Ignored signals stay ignored. Has no effect
   * where the JVM has no signal handlers, such as with {@code -Xrs}.
   */
  static void exitWith(int code) {
    exitWith(code, () -> {});
  }

  /** @param beforeTermination runs first on SIGTERM; it may block, because each signal has its own thread */
  static void exitWith(int code, Runnable beforeTermination) {
    try {
      // By reflection: javac has a warning for this class that no annotation suppresses.
      Class<?> signal = Class.forName("sun.misc.Signal");
      Class<?> handler = Class.forName("sun.misc.SignalHandler");
      Object exit = Proxy.newProxyInstance(StopSignals.class.getClassLoader(), new Class<?>[] {handler},
          (proxy, method, arguments) -> {
            try {
              if (arguments[0].toString().equals("SIGTERM")) beforeTermination.run();
            } finally {
              System.exit(code);
            }
            return null;
          });
      for (String name : new String[] {"TERM", "INT"}) {
        signal.getMethod("handle", signal, handler).invoke(null, signal.getConstructor(String.class).newInstance(name),
            exit);
      }
    } catch (ReflectiveOperationException e) {
      // the JVM's own handlers stay
    }
  }
}
