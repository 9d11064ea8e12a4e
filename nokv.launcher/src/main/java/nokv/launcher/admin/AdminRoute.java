package nokv.launcher.admin;

/**
 * Answers the requests for one path of the admin endpoint. Each request has a thread of its own, so a route may block.
 */
@FunctionalInterface
public interface AdminRoute {
  /**
   * Answers a request.
   *
   * @throws nokv.api.InvalidArgumentException answered with status 400 and its message
   * @throws nokv.api.NoKVException answered with status 503 and its message
   */
  AdminResponse respond(AdminRequest request);

  /** Who may use a route. */
  enum Access {
    /** Everyone who reaches the endpoint: health and metrics. */
    PUBLIC,
    /** Operators only. */
    OPERATOR,
    /** Operators only, and not while it is unknown who they are: reads or writes the stored data. */
    DATA
  }
}
