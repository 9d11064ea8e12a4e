package nokv.launcher.cli;

import java.io.PrintWriter;
import java.util.LinkedHashMap;
import java.util.Map;
import nokv.service.JsonTrees;
import picocli.CommandLine;

/** Prints the result of a command and determines its exit code. */
public final class ResultPrinter {
  private ResultPrinter() {}

  /**
   * Prints the answer of a store, and which store it is.
   *
   * @return exit code, as below
   */
  public static int print(CommandLine command, StoreAccess.Used<Map<String, Object>> used, boolean json) {
    if (!json) {
      int code = print(command.getOut(), used.answer(), false);
      used.source().print(command.getErr());
      return code;
    }
    var tree = new LinkedHashMap<>(used.answer());
    tree.put(StoreSource.FIELD, used.source().json());
    return print(command.getOut(), tree, true);
  }

  /**
   * Prints the result.
   *
   * @return exit code: 1 if {@code ok} is false in the result, otherwise 0
   */
  public static int print(PrintWriter out, Map<String, Object> tree, boolean json) {
    out.print(json ? JsonTrees.write(tree) + "\n" : TableFormatter.write(tree));
    out.flush();
    return Boolean.FALSE.equals(tree.get("ok")) ? ExitCode.FAILED : ExitCode.OK;
  }
}
