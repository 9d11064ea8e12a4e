package nokv.simulation.world;

import static nokv.simulation.world.World.MICRO;
import static nokv.simulation.world.World.MILLI;
import static nokv.simulation.world.World.SECOND;

import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.Map;
import java.util.function.Consumer;
import java.util.function.Function;
import nokv.raftstore.proto.Request;
import nokv.raftstore.proto.Response;
import org.jspecify.annotations.Nullable;

/** The links between hosts, and the services that listen on them. Faults add up, so each can end by itself. */
public final class SimulatedNetwork {
  public static final int MAX_HOSTS = 16;

  /** One direction between two hosts. */
  public final class Link {
    /** The number of faults that cut it. */
    public int cuts;
    /** Added to the delay of all messages. */
    public long extraNanos;
    private long lastArrival;
    private int holds;
    private final ArrayDeque<Runnable> held = new ArrayDeque<>();

    /** Lets appends wait as if behind a large message, while heartbeats and elections pass them. */
    public void holdAppends() {
      holds++;
    }

    public void releaseAppends() {
      if (--holds == 0) while (!held.isEmpty()) held.remove().run();
    }

    public boolean holdsAppends() {
      return holds > 0;
    }

    /** Runs an action when the appends are released. */
    public void hold(Runnable send) {
      held.add(send);
    }

    public boolean isCut() {
      return cuts > 0;
    }

    /** Runs an action, which does not block, when a message has crossed the link, unless that is cut by then. */
    public void carry(Runnable arrival) {
      world.after(delay(), () -> {
        if (!isCut()) arrival.run();
      });
    }

    private long delay() {
      long delay = 20 * MICRO + extraNanos + world.random.nextLong(delayNanos);
      if (jitterNanos > 0 && world.oneIn(20)) delay += world.random.nextLong(jitterNanos);
      if (disorders > 0 && world.oneIn(4)) {
        return delay + world.between(MILLI, world.oneIn(20) ? 5 * SECOND : 100 * MILLI);
      }
      lastArrival = Math.max(lastArrival, world.now() + delay);
      return lastArrival - world.now();
    }
  }

  /** One direction of a TCP connection. Its messages arrive in order, and wait while the link is cut. */
  public final class Stream {
    private static final long RETRANSMISSION_NANOS = 200 * MILLI;

    private final Link link;
    private final ArrayDeque<Runnable> unsent = new ArrayDeque<>();

    public Stream(int from, int to) {
      link = link(from, to);
    }

    /** Sends an action, which must not block at its arrival. */
    public void send(Runnable arrival) {
      unsent.add(arrival);
      if (unsent.size() == 1) world.after(link.delay(), this::deliver);
    }

    private void deliver() {
      if (link.isCut() || loses()) world.after(RETRANSMISSION_NANOS, this::deliver);
      else while (!unsent.isEmpty()) unsent.remove().run();
    }
  }

  /** A service at an address. */
  public record Listener(SimulatedProcess process, Object service) {}

  /** The greatest delay of a message without faults. */
  public long delayNanos = MILLI;
  /** The greatest further delay of a few messages. */
  public long jitterNanos;
  /** One in so many requests of transactions arrives after its caller has given up; 0 = none. */
  public int lateRequests;
  /** One in so many hand-overs arrives late, often after its leader has given it up; 0 = none. */
  public int lateHandOvers;
  /** One in so many chunks of snapshots, or their answers, break their stream; 0 = none. */
  public int brokenStreams;
  /** One in so many writes is executed, but its answer is lost; 0 = none. */
  public int lostAnswers;
  /** The numbers of faults that lose messages, and that reorder and duplicate them. */
  public int losses;
  public int disorders;
  /** Sees each request that arrives at a store. Its result sees the response. */
  public Function<Request, Consumer<Response>> observer = request -> response -> {};
  private final World world;
  private final Link[] links = new Link[MAX_HOSTS * MAX_HOSTS];
  private final Map<String, Listener> listeners = new HashMap<>();

  SimulatedNetwork(World world) {
    this.world = world;
  }

  public static String address(int host, int port) {
    return "host" + host + ":" + port;
  }

  public static int hostOf(String address) {
    return Integer.parseInt(address, "host".length(), address.indexOf(':'), 10);
  }

  public Link link(int from, int to) {
    int index = from * MAX_HOSTS + to;
    if (links[index] == null) links[index] = new Link();
    return links[index];
  }

  /** Decides if a message is lost. */
  public boolean loses() {
    return losses > 0 && world.random.nextInt(10) < Math.min(losses, 4);
  }

  /** Returns how long a request is held up. The longest delays outlast a lock, so that others have resolved that. */
  public long lateness(SimulatedProcess sender) {
    if (lateRequests == 0 || !world.oneIn(lateRequests)) return 0;
    if (!world.oneIn(4)) return world.between(100 * MILLI, 10 * SECOND);
    // A running sender would keep its other locks alive, and repeat the request.
    world.after(MILLI, () -> sender.pause(world.between(3 * SECOND, 5 * SECOND)));
    return world.between(3 * SECOND, 6 * SECOND);
  }

  /** Decides if the answer to a write is lost. */
  public boolean losesAnswer() {
    return lostAnswers != 0 && world.oneIn(lostAnswers);
  }

  /** Decides if a stream breaks at a chunk. */
  public boolean breaksStream() {
    return brokenStreams != 0 && world.oneIn(brokenStreams);
  }

  /** Decides if a hand-over is held up. */
  public boolean delaysHandOver() {
    return lateHandOvers != 0 && world.oneIn(lateHandOvers);
  }

  /** Decides if a message arrives twice. */
  public boolean duplicates() {
    return disorders > 0 && world.oneIn(8);
  }

  /** Lets the calling process listen at an address, until it ends or runs the result. */
  public Runnable listen(String address, Object service) {
    var listener = new Listener(SimulatedProcess.current(), service);
    listeners.put(address, listener);
    Runnable close = () -> listeners.remove(address, listener);
    listener.process.onExit(close);
    return close;
  }

  public @Nullable Listener listener(String address) {
    return listeners.get(address);
  }
}
