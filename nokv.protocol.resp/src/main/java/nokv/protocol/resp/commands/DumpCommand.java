package nokv.protocol.resp.commands;

import nokv.api.Entry;
import nokv.protocol.resp.commands.call.Call;
import nokv.protocol.resp.commands.rdb.ValueWriter;

/** DUMP: a value in the form that {@link ValueWriter} writes. */
final class DumpCommand {
  private DumpCommand() {}

  static void dump(Call call) {
    call.view.pinSnapshot();
    Entry entry = call.entry(1);
    if (entry == null) call.reply().nil();
    else call.reply().bulk(ValueWriter.payload(call.keys, call.arg(1), entry));
  }
}
