package nokv.metrics;

import com.codahale.metrics.FixedNameCsvFileProvider;
import java.io.File;

/** The files of a CSV reporter. Creates their directory again after it was deleted, as by a rotation of logs. */
final class CsvFiles extends FixedNameCsvFileProvider {
  @Override
  public File getFile(File directory, String metricName) {
    var _ = directory.mkdirs(); // the reporter logs a failure when it opens the file
    return super.getFile(directory, metricName);
  }
}
