package nokv.tso;

import java.util.concurrent.CompletionStage;
import java.util.function.Consumer;
import nokv.simulation.world.Fiber;
import nokv.simulation.world.SimulatedProcess;
import org.jspecify.annotations.Nullable;

/**
 * Asks the former holder of the timestamp lease for a timestamp as soon as its successor has issued one. A real client
 * almost never does so in the moment before the former holder learns of the takeover.
 */
public final class LeaseHolders {
  private record Holder(SimulatedProcess process, TimestampServer server) {}

  private @Nullable Holder last;

  /** Called when a {@link TimestampServer} begins or renews its lease. */
  public void onLease(SimulatedProcess process, Object server) {
    Holder former = last;
    Holder present = new Holder(process, (TimestampServer) server);
    last = present;
    if (former == null || former.equals(present)) return;
    ask(present, first -> ask(former, second -> {
      if (second <= first) process.world.fail(former.process + " issues " + second + " after " + process + " " + first);
    }));
  }

  private static void ask(Holder holder, Consumer<Long> onTimestamp) {
    holder.process.start(Fiber.Kind.EVENT_LOOP, () -> {
      CompletionStage<Long> answer = holder.server.takeAsync(1);
      answer.thenAccept(timestamp -> {
        if (timestamp != 0) onTimestamp.accept(timestamp);
      });
    });
  }
}
