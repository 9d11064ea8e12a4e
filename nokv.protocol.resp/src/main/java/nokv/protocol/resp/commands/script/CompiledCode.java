package nokv.protocol.resp.commands.script;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.BitSet;

/** Reads the prototypes of functions from what {@code lua_dump} of Lua 5.1 writes on a machine with 64 bits. */
final class CompiledCode {
  private static final int HEADER_BYTES = 12;
  /** Flags of a prototype: it has {@code ...} among its parameters, and it gets them in the table {@code arg}. */
  private static final int IS_VARARG = 2;
  private static final int NEEDS_ARG = 4;

  private final ByteBuffer in;
  private final BitSet found = new BitSet();
  private int functions;

  private CompiledCode(ByteBuffer dump) {
    in = dump.order(ByteOrder.nativeOrder()).position(HEADER_BYTES);
  }

  /**
   * Returns the functions that have named parameters and use {@code ...}. They are numbered in the order of their
   * keywords, from 1.
   */
  static BitSet unsafeFunctions(ByteBuffer dump) {
    var code = new CompiledCode(dump);
    code.readFunction();
    return code.found;
  }

  private void readFunction() {
    skipString(); // the name of the code
    skip(2 * Integer.BYTES + 1); // first and last line, number of upvalues
    boolean named = in.get() != 0;
    found.set(functions++, (in.get() & (IS_VARARG | NEEDS_ARG)) == IS_VARARG && named);
    skip(1); // size of its frame
    skip((long) in.getInt() * Integer.BYTES); // instructions
    for (int constants = in.getInt(); constants > 0; constants--) {
      int type = in.get();
      if (type == LuaStack.STRING) skipString();
      else skip(type == LuaStack.NUMBER ? Double.BYTES : type == LuaStack.BOOLEAN ? 1 : 0);
    }
    for (int inner = in.getInt(); inner > 0; inner--) readFunction();
    skip((long) in.getInt() * Integer.BYTES); // lines
    for (int locals = in.getInt(); locals > 0; locals--) {
      skipString();
      skip(2 * Integer.BYTES);
    }
    for (int upvalues = in.getInt(); upvalues > 0; upvalues--) skipString();
  }

  private void skipString() {
    skip(in.getLong());
  }

  private void skip(long bytes) {
    in.position(Math.toIntExact(in.position() + bytes));
  }
}
