package nokv.bench;

import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import nokv.bench.Report.Column;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** Measures how long a cluster without clients lacks its third replica after a store has lost its disk. */
@Command(name = "rebuild", mixinStandardHelpOptions = true, sortOptions = false,
    description = "Fills three stores, empties one, and measures its rebuild without clients.")
final class RebuildBench implements Callable<Integer>, AlternatingRuns.Scenario {
  private static final List<Column> COLUMNS = List.of(new Column("rebuild, s", "seconds", 1),
      new Column("throughput, MB/s", "megabytesPerSecond", 1),
      new Column("write amplification at the new store", "writtenPerUserByte", 1),
      new Column("CPU time of all stores, s", "cpuSeconds", 1));

  @Option(names = "--gigabytes", defaultValue = "4", description = "size of the data (default: ${DEFAULT-VALUE})")
  private double gigabytes;

  @Mixin
  private final AlternatingRuns runs = new AlternatingRuns();

  @Override
  public Integer call() throws Exception {
    return runs.run(AlternatingRuns.Form.stores, List.of("nokv"), this);
  }

  @Override
  public List<Table> tables(Report report) {
    return List.of(report.table("data", COLUMNS));
  }

  @Override
  public void run(String engine, Deployment deployment, Report report) throws Exception {
    ServerProcesses servers = deployment.servers;
    var data = new BulkData(gigabytes);
    var errors = new ErrorCount();
    data.load(deployment.awaitPrimary(), data.keys, Double.POSITIVE_INFINITY, errors);
    if (errors.total() > 0) throw new IllegalStateException(engine + " has refused a part of the data");
    String lost = deployment.loseDisk();
    servers.awaitCompactions();
    double cpu = servers.cpuSeconds();
    long began = System.nanoTime();
    deployment.rebuild(lost);
    double seconds = Figures.secondsSince(began);
    report.add(Table.figure(gigabytes) + " GB", engine, Map.of("seconds", seconds,
        "megabytesPerSecond", data.megabytes() / seconds,
        "writtenPerUserByte", (double) servers.writtenBytes(lost) / data.sentBytes(),
        "cpuSeconds", servers.cpuSeconds() - cpu));
  }
}
