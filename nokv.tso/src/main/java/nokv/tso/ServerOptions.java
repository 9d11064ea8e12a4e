package nokv.tso;

import java.time.Duration;

/**
 * The options of a timestamp server. Those of other servers may differ.
 *
 * @param lease time without a renewal after which another server may take over
 * @param portOffset from a store's port to that of its server; 0 = stores have no servers
 * @param confirms true if the server reads the ceiling for each request, instead of relying on its lease
 */
record ServerOptions(Duration lease, int portOffset, boolean confirms) {}
