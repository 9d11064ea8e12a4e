package nokv.protocol.resp.commands.type.hash;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import nokv.protocol.resp.commands.type.ChangedKey;
import nokv.protocol.resp.commands.type.CommandWriter;

/** Sets the expiry of fields of one hash at the replicas, with one command for those that expire together. */
final class FieldExpiryEncoder {
  private final ChangedKey change;
  private final Map<Long, List<byte[]>> fieldsByExpiry = new TreeMap<>();

  FieldExpiryEncoder(ChangedKey change) {
    this.change = change;
  }

  /** @param storeMillis when the field expires, in the store's time */
  void add(byte[] field, long storeMillis) {
    fieldsByExpiry.computeIfAbsent(storeMillis, _ -> new ArrayList<>()).add(field);
  }

  void send() {
    fieldsByExpiry.forEach((storeMillis, fields) -> {
      change.out().expiresFields = true;
      for (int from = 0; from < fields.size(); from += CommandWriter.MAX_ARGUMENTS) {
        List<byte[]> part = fields.subList(from, Math.min(from + CommandWriter.MAX_ARGUMENTS, fields.size()));
        CommandWriter out = change.command("HPEXPIREAT", 4 + part.size()).add(change.machineMillis(storeMillis))
            .add("FIELDS").add(part.size());
        part.forEach(out::add);
      }
    });
  }
}
