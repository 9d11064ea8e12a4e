package nokv.bench;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** The processor time that a command takes in each process of a cluster, and the rates that follow from it. */
final class ProcessorTimes {
  /** The processor time of a machine with 4 processors in a second. */
  private static final double MACHINE_MICROS = 4e6;

  /** Microseconds by row and process. */
  private final Map<String, Map<String, Double>> micros = new LinkedHashMap<>();

  void add(String row, String process, double value) {
    // The kernel counts in ticks, so an idle process without its compilers can come out below 0.
    micros.computeIfAbsent(row, _ -> new LinkedHashMap<>())
        .put(process.startsWith("gateway") ? "gateway" : process, Table.rounded(Math.max(0, value)));
  }

  Table measured() {
    var table = new Table(new ArrayList<>(List.of("CPU µs per command, by process")));
    micros.forEach((row, byProcess) -> {
      if (table.rows().isEmpty()) table.header().addAll(byProcess.keySet());
      var cells = new ArrayList<>(List.of(row));
      for (double value : byProcess.values()) cells.add(Table.figure(value));
      table.rows().add(cells);
    });
    return table;
  }

  /**
   * Returns the rates with a machine for each process. A region has three peers in a cluster of any size, so all stores
   * share the work that three did. Gateways can be added, but there is one timestamp service.
   */
  Table calculated() {
    var table = new Table(List.of("ops/s and the bottleneck: **calculated, not measured**",
        "3 stores", "9 stores", "27 stores", "each gateway"));
    micros.forEach((row, byProcess) -> {
      double inStores = byProcess.entrySet().stream().filter(each -> each.getKey().startsWith("store"))
          .mapToDouble(Map.Entry::getValue).sum();
      double ofTso = MACHINE_MICROS / byProcess.getOrDefault("tso", 0.0);
      var cells = new ArrayList<>(List.of(row));
      for (int stores : new int[] {3, 9, 27}) {
        double ofStores = stores * MACHINE_MICROS / inStores;
        cells.add(Table.figure(Math.min(ofStores, ofTso)) + (ofTso < ofStores ? " (tso)" : " (stores)"));
      }
      cells.add(Table.figure(MACHINE_MICROS / byProcess.getOrDefault("gateway", 0.0)));
      table.rows().add(cells);
    });
    return table;
  }
}
