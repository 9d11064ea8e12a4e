package nokv.clients.faults;

import java.io.IOException;
import java.lang.ProcessBuilder.Redirect;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import nokv.testkit.Program;

/** The processes and the disk of one server. Their output goes to the file {@code log} in its directory. */
final class Machine {
  /** Runs a command with a file system of its own, which only it sees and which ends with it. */
  private static final List<String> WITH_SMALL_DISK = List.of("unshare", "--map-root-user", "--mount", "sh", "-c",
      "mount -t tmpfs -o size=256m tmpfs \"$0\" && exec \"$@\"");

  final Path directory;
  final Path disk;
  private final boolean smallDisk;
  private final List<ProcessBuilder> programs = new ArrayList<>();
  private final List<Process> processes = new ArrayList<>();

  Machine(Path directory, boolean smallDisk) throws IOException {
    this.directory = directory.toAbsolutePath();
    this.disk = Files.createDirectories(this.directory.resolve("disk"));
    this.smallDisk = smallDisk;
  }

  /** Starts a process. The first one is the server, which uses the disk. */
  void start(ProcessBuilder program) throws IOException {
    if (smallDisk && programs.isEmpty()) {
      program.command().addFirst(disk.toString());
      program.command().addAll(0, WITH_SMALL_DISK);
    }
    programs
        .add(program.redirectErrorStream(true).redirectOutput(Redirect.appendTo(directory.resolve("log").toFile())));
    processes.add(program.start());
  }

  void kill() {
    processes.forEach(Process::destroyForcibly);
    processes.forEach(process -> process.onExit().join());
    processes.clear();
  }

  /** Sends SIGTERM, and waits for the end. */
  void stop() {
    processes.forEach(Process::destroy);
    processes.forEach(process -> process.onExit().join());
    processes.clear();
  }

  void restart() throws IOException {
    for (ProcessBuilder program : programs) processes.add(program.start());
  }

  void signal(String name) throws IOException, InterruptedException {
    for (Process process : processes) Program.run("kill", "-" + name, String.valueOf(process.pid())).successfulOutput();
  }

  /** Takes all free space of the small disk. */
  void fillDisk() {
    if (!smallDisk) throw new IllegalStateException(disk + " is on a disk that others use");
    byte[] chunk = new byte[1 << 20];
    try (var out = Files.newOutputStream(filler(), StandardOpenOption.CREATE, StandardOpenOption.APPEND)) {
      while (true) out.write(chunk);
    } catch (IOException e) {
      // The disk is full, or has ended with its server. The test checks that the fault has had an effect.
    }
  }

  void freeDisk() throws IOException {
    Files.deleteIfExists(filler());
  }

  private Path filler() {
    return Path.of("/proc/" + processes.getFirst().pid() + "/root" + disk, "filler");
  }
}
