package nokv.launcher.drill;

import java.io.BufferedReader;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import nokv.api.NoKVException;
import nokv.launcher.cli.ProcessSupervisor;
import org.jspecify.annotations.Nullable;

/**
 * One process of the cluster. It ends with this one, even if that is killed: its standard input is a pipe from here.
 */
final class ChildProcess {
  private final String name;
  private final Process process;
  private final CompletableFuture<Void> ready = new CompletableFuture<>();
  private @Nullable Process pause;

  ChildProcess(String name, Path program, String jvmOptions, List<String> arguments) throws IOException {
    this.name = name;
    var builder = ProcessSupervisor.child(program, jvmOptions, arguments);
    // The drill's files select no file system, and no plain store is created beside a key.
    if (builder.environment().getOrDefault("NOKV_PLUGINS_VFS", "").isEmpty()) {
      builder.environment().keySet().removeIf(variable -> variable.startsWith("NOKV_ENCRYPTED_"));
    }
    process = builder.start();
    // A virtual thread would occupy a carrier while it waits for the pipe.
    Thread.ofPlatform().daemon().start(this::readOutput);
  }

  private void readOutput() {
    String last = "no output";
    try (BufferedReader lines = process.inputReader(StandardCharsets.UTF_8)) {
      for (String line; (line = lines.readLine()) != null;) {
        if (line.startsWith("nokv: ready")) ready.complete(null);
        last = line;
      }
    } catch (IOException e) {
      // the process was killed
    }
    ready.completeExceptionally(new NoKVException(name + " ended before it was ready: " + last));
  }

  void awaitReady() throws InterruptedException {
    try {
      ready.get();
    } catch (ExecutionException e) {
      throw e.getCause() instanceof NoKVException known ? known : new NoKVException("starting " + name, e);
    }
  }

  /** Sends SIGKILL and waits for the end. */
  void kill() {
    process.destroyForcibly().onExit().join();
  }

  /** Sends SIGTERM and waits for the end. */
  void stop() {
    // Process.destroy would also close the standard input, which is another reason to end.
    process.toHandle().destroy();
    process.onExit().join();
  }

  /** Pauses the process with SIGSTOP until {@link #resume}, or until this process ends. */
  void pause() throws IOException {
    // cat ends when its standard input closes
    pause = new ProcessBuilder("sh", "-c", "kill -STOP $1; cat; kill -CONT $1", "sh", String.valueOf(process.pid()))
        .start();
  }

  void resume() throws IOException, InterruptedException {
    Process running = Objects.requireNonNull(pause);
    running.getOutputStream().close();
    running.waitFor();
  }
}
