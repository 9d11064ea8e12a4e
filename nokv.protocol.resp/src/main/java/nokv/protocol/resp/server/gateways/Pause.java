package nokv.protocol.resp.server.gateways;

/**
 * A pause of clients by CLIENT PAUSE.
 *
 * @param millis its remaining time
 */
public record Pause(long millis, boolean writesOnly) {}
