package nokv.protocol.resp.server.connection;

import io.netty.channel.IoEventLoop;
import io.netty.channel.IoEventLoopGroup;
import io.netty.channel.IoEvent;
import io.netty.channel.IoHandle;
import io.netty.channel.IoHandlerFactory;
import io.netty.channel.IoRegistration;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.SingleThreadIoEventLoop;
import io.netty.channel.uring.IoUringIoHandle;
import java.util.concurrent.Executor;
import java.util.concurrent.ThreadFactory;

/**
 * An event loop whose busy sockets do not starve its tasks. Netty polls io_uring up to 128 times before it runs a task.
 * A cached GET is answered within that polling, but each stage of a write is a task. So on a saturated loop, a write
 * would wait while every reader gets dozens of replies. This loop also runs its tasks between two socket events.
 */
final class FairEventLoop extends SingleThreadIoEventLoop {
  /** How long socket events may delay a task. Enough to gather the writes of a few hundred clients for one batch. */
  static final long MAX_TASK_DELAY_NANOS = 2_000_000;

  /** False while the loop closes its ring, which also delivers events. */
  private boolean polling;
  private boolean tasksWait;
  private long waitingSinceNanos;

  private FairEventLoop(IoEventLoopGroup group, Executor thread, IoHandlerFactory handlers) {
    super(group, thread, handlers);
  }

  static IoEventLoopGroup newGroup(int loops, ThreadFactory threads, IoHandlerFactory handlers) {
    return new MultiThreadIoEventLoopGroup(loops, threads, handlers) {
      @Override
      protected IoEventLoop newChild(Executor thread, IoHandlerFactory factory, Object... arguments) {
        return new FairEventLoop(this, thread, factory);
      }
    };
  }

  /** Returns a handle for io_uring that passes each event to a socket, and then runs the tasks if they are overdue. */
  IoUringIoHandle yieldingToTasks(IoHandle socket) {
    return new YieldingHandle(socket);
  }

  @Override
  protected int runIo() {
    polling = true;
    tasksWait = false;
    try {
      return super.runIo();
    } finally {
      polling = false;
    }
  }

  private void runOverdueTasks() {
    if (!polling || !hasTasks()) return;
    long now = ticker().nanoTime();
    if (!tasksWait) {
      tasksWait = true;
      waitingSinceNanos = now;
    } else if (now - waitingSinceNanos >= MAX_TASK_DELAY_NANOS) {
      tasksWait = false;
      runAllTasks(MAX_TASK_DELAY_NANOS);
    }
  }

  @SuppressWarnings("try") // Netty's interface lets close() throw any exception
  private final class YieldingHandle implements IoUringIoHandle {
    private final IoHandle socket;

    YieldingHandle(IoHandle socket) {
      this.socket = socket;
    }

    @Override
    public void handle(IoRegistration registration, IoEvent event) {
      socket.handle(registration, event);
      runOverdueTasks();
    }

    @Override
    public void registered() {
      socket.registered();
    }

    @Override
    public void unregistered() {
      socket.unregistered();
    }

    @Override
    public void close() throws Exception {
      socket.close();
    }
  }
}
