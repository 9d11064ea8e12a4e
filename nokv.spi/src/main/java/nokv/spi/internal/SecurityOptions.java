package nokv.spi.internal;

import java.util.List;
import nokv.spi.Option;

/** The block {@code security} of the config file, which belongs to no plugin. */
public final class SecurityOptions {
  /** Name of the block in the config file. */
  public static final String BLOCK = "security";
  /** Name of the option that allows ports without credentials. */
  public static final String TRUSTED_NETWORK = "trusted_network";
  /** Options of the block. */
  public static final List<Option> OPTIONS = List.of(
      Option.of(
          "tls_cert", Option.Type.TEXT, "",
          "PEM file with this process's certificate, followed by the intermediate certificates. Its alternative names "
              + "must include the host of `addr`. Unset = none."),
      Option.of(
          "tls_key", Option.Type.TEXT, "", "PEM file with the private key of `tls_cert`, not encrypted."),
      Option.of(
          "tls_ca", Option.Type.TEXT, "",
          "PEM file with the certificate authorities that this process trusts. Setting it enables TLS for every gRPC "
              + "connection."),
      Option.oneOf(
          "client_auth", "",
          "Whether servers require clients and other stores to present a certificate issued by `tls_ca`. Unset = "
              + "`require` with `tls_cert` and `tls_ca`, unless there is a `token_file`.",
          "none", "require"),
      Option.of(
          "token_file", Option.Type.TEXT, "",
          "File whose first line is the token that clients and stores send with every call and servers require. "
              + "Beyond loopback it needs TLS. Unset = no token."),
      Option.of(
          TRUSTED_NETWORK, Option.Type.BOOLEAN, "false",
          "Allows [ports without credentials](../guide/security.md#ports), as `--trusted-network` does. Every client "
              + "that reaches such a port can read and write all data."));

  private SecurityOptions() {}
}
