package nokv.launcher.drill;

import java.util.Collection;
import java.util.HashSet;
import java.util.Set;

/**
 * What became of the jobs of a {@link JobQueue}.
 *
 * @param done includes jobs whose acknowledgement did not arrive
 */
record JobCounts(int acknowledged, int done, long lost, int runTwice) {
  /**
   * @param received the jobs that workers have got, each as often as they did
   * @param done the cluster's list of done jobs
   */
  static JobCounts of(Collection<String> acknowledged, Collection<String> received, Collection<String> done) {
    Set<String> distinct = new HashSet<>(done);
    Set<String> twice = duplicates(done);
    twice.addAll(duplicates(received));
    return new JobCounts(acknowledged.size(), distinct.size(),
        acknowledged.stream().filter(job -> !distinct.contains(job)).count(), twice.size());
  }

  private static Set<String> duplicates(Collection<String> jobs) {
    var seen = new HashSet<String>();
    var duplicates = new HashSet<String>();
    for (String job : jobs) if (!seen.add(job)) duplicates.add(job);
    return duplicates;
  }

  String summary() {
    String counts = "Jobs: " + acknowledged + " acknowledged, " + lost + " lost, " + runTwice + " run twice.";
    long unacknowledged = done - (acknowledged - lost);
    if (unacknowledged == 0) return counts;
    return counts + " Another " + unacknowledged + " ran without an acknowledgement, which is expected: a failure can "
        + "cut off the reply after the commit.";
  }
}
