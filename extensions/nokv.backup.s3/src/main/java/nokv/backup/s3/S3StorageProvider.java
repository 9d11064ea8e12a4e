package nokv.backup.s3;

import java.util.List;
import nokv.backup.BackupStorage;
import nokv.backup.BackupStorageProvider;
import nokv.spi.Environment;
import nokv.spi.Option;
import nokv.spi.Option.Type;
import nokv.spi.Options;
import nokv.spi.Vfs;

/** Provides {@code s3://BUCKET/PREFIX}, see {@code docs/guide/buckets.md}. */
public final class S3StorageProvider implements BackupStorageProvider {
  @Override
  public String name() {
    return "s3";
  }

  @Override
  public List<Option> options() {
    return List.of(
        Option.of("endpoint", Type.TEXT, "",
            "URL of a server for [backups in a bucket](../guide/buckets.md), such as "
                + "`https://s3.example.com`. Unset = `AWS_ENDPOINT_URL`, or Amazon S3."),
        Option.of("region", Type.TEXT, "",
            "Region of the bucket. Unset = that of the AWS tools; with an endpoint, by default `us-east-1`."),
        Option.of("access_key", Type.TEXT, "",
            "ID of the access key. Unset = the credentials of the AWS tools: variables, profile, or the role of the "
                + "container or machine."),
        Option.of("secret_key", Type.TEXT, "", "Secret of the access key.").asSecret(),
        Option.of("path_style", Type.BOOLEAN, "",
            "Names the bucket in the path of a request, not in its host name. Unset = true with an endpoint."),
        Option.of("timeout", Type.DURATION, "2m",
            "Time for one request, of which four send 8 MiB each at a time. A quarter of it is the longest wait for "
                + "an answer. Raise it for a link of less than 3 Mbit/s.")
            .within("100ms", "1d"),
        Option.of("retry_for", Type.DURATION, "5m",
            "How long a request is repeated while the server throttles, fails or cannot be reached. Until the server "
                + "has answered once, at most 5 s.")
            .within("0s", "1d"));
  }

  @Override
  public BackupStorage open(Environment environment, Options options, Vfs vfs) {
    return ClientLoader.open(environment, options);
  }
}
