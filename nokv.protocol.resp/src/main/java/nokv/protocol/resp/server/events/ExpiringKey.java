package nokv.protocol.resp.server.events;

import nokv.protocol.resp.wire.ByteString;

/**
 * What an expiry ends.
 *
 * @param fields true = not the key expires, but a field of its hash
 */
record ExpiringKey(int database, ByteString name, boolean fields) {}
