package nokv.tso;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import nokv.api.Timestamp;
import nokv.spi.Register;

/**
 * The options of each timestamp server that other processes must know, in registers. A server publishes them under its
 * number before it writes a ceiling, which contains that number. Thread-safe; no method blocks.
 */
final class ServerRegistry {
  private static final String LEASE = "lease_millis";
  private static final String PORT_OFFSET = "port_offset";

  private final Function<String, Register> registers;

  ServerRegistry(Function<String, Register> registers) {
    this.registers = registers;
  }

  Register ceiling() {
    return registers.apply(TimestampServer.CEILING);
  }

  /** Publishes the options of a server. Completes with false if that has to be repeated. */
  CompletionStage<Boolean> publish(long number, ServerOptions options) {
    return raise(register(number, LEASE), options.lease().toMillis())
        .thenCombine(raise(register(number, PORT_OFFSET), options.portOffset()), Boolean::logicalAnd);
  }

  /** Completes with the lease of the server that wrote a ceiling; 0 = its release does not publish it. */
  CompletionStage<Long> leaseMillis(long ceiling) {
    return register(Timestamp.logical(ceiling), LEASE).read();
  }

  /** Completes with the port offset of the server that wrote the present ceiling; 0 = it has published none. */
  CompletionStage<Long> activePortOffset() {
    return ceiling().read().thenCompose(value -> register(Timestamp.logical(value), PORT_OFFSET).read());
  }

  /**
   * Replaces the ceiling by one of no server, with the number 0. It inherits the lease of the former, which may last.
   *
   * @return completes with false if another process has intervened
   */
  CompletionStage<Boolean> replaceCeiling(long found, long target) {
    return leaseMillis(found).thenCompose(millis -> raise(register(0, LEASE), millis)).thenCompose(
        raised -> raised ? ceiling().compareAndSet(found, target) : CompletableFuture.completedFuture(false));
  }

  private Register register(long number, String option) {
    return registers.apply("tso.server." + number + "." + option);
  }

  private static CompletionStage<Boolean> raise(Register register, long value) {
    return register.read().thenCompose(
        found -> found >= value ? CompletableFuture.completedFuture(true) : register.compareAndSet(found, value));
  }
}
