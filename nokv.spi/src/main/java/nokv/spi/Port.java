package nokv.spi;

/**
 * An address on which a plugin listens. A process refuses to start if such a port would let in clients that
 * {@code docs/guide/security.md} keeps out. Preview.
 *
 * @param option the key of the option with the address, such as {@code resp.listen_addr}
 * @param address {@code host:port}
 * @param authenticates true if a client needs a password, a token or a certificate
 * @param restricts true if a client without credentials cannot read and write all data
 * @param remedy tells an operator how to make the port authenticate, such as {@code set resp.requirepass}
 */
public record Port(String option, String address, boolean authenticates, boolean restricts, String remedy) {
  /**
   * Creates a port that gives a client without credentials either all data or none.
   *
   * @param option the key of the option with the address
   * @param address {@code host:port}
   * @param authenticates true if a client needs a password, a token or a certificate
   * @param remedy tells an operator how to make the port authenticate
   */
  public Port(String option, String address, boolean authenticates, String remedy) {
    this(option, address, authenticates, authenticates, remedy);
  }
}
