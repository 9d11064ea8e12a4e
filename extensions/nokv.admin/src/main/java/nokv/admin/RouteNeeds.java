package nokv.admin;

import java.util.List;
import nokv.service.AdminRequest;
import nokv.service.AdminRoute;

/**
 * What a route of the endpoint itself takes. The endpoint refuses a request with anything else.
 *
 * @param parameters the names in the query
 * @param fields the names in the JSON object of the body
 * @param heapBytes estimate for answering a request, besides its body, see {@link RequestMemory}
 */
record RouteNeeds(List<String> parameters, List<String> fields, long heapBytes) {
  static final RouteNeeds NOTHING = new RouteNeeds(List.of(), List.of(), 256 << 10);
  static final RouteNeeds PROBE = NOTHING.withHeap(0);
  /** A page of stored data in a binary form, as for a standby, with its copies. */
  private static final long SERVICE_DATA_BYTES = 16 << 20;

  static RouteNeeds parameters(String... names) {
    return new RouteNeeds(List.of(names), List.of(), NOTHING.heapBytes);
  }

  /** Returns the heap for a route of a service or command, whose handler calls {@link AdminRequest#requireKnown}. */
  static long heapBytes(AdminRoute route) {
    return route.access() == AdminRoute.Access.DATA ? SERVICE_DATA_BYTES : NOTHING.heapBytes;
  }

  RouteNeeds withFields(String... names) {
    return new RouteNeeds(parameters, List.of(names), heapBytes);
  }

  RouteNeeds withHeap(long bytes) {
    return new RouteNeeds(parameters, fields, bytes);
  }
}
