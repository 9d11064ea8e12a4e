package nokv.launcher.cli;

import java.io.PrintWriter;
import java.util.LinkedHashMap;
import java.util.Map;

/**
 * The store that a command used. Every answer names it: JSON in the field {@value #FIELD}, text in a line on standard
 * error, so that standard output has only the answer.
 *
 * @param kind what the command reached the store by
 * @param name path of the directory, address of the node, or file of the cluster ({@code options} without a file)
 */
public record StoreSource(Kind kind, String name) {
  /** Name of the field in JSON. */
  public static final String FIELD = "source";

  /** What a command reaches a store by. */
  public enum Kind {
    DIRECTORY("directory", "the store in "),
    /** A directory that the command created. */
    NEW_DIRECTORY("directory", "a new store, created in "),
    NODE("node", "the running node on "),
    CLUSTER("cluster", "the cluster configured by ");

    private final String field;
    private final String text;

    Kind(String field, String text) {
      this.field = field;
      this.text = text;
    }
  }

  /** Returns the value of the field in JSON. It is an object, as are all groups of {@code stats}. */
  public Map<String, Object> json() {
    var json = new LinkedHashMap<String, Object>();
    json.put(kind.field, name);
    if (kind == Kind.NEW_DIRECTORY) json.put("created", true);
    return json;
  }

  /** Prints the line that belongs to an answer in text. */
  public void print(PrintWriter err) {
    err.println("nokv: used " + this);
    err.flush();
  }

  /** Returns the source as part of a sentence: {@code the store in /home/ada/nokv-data}. */
  @Override
  public String toString() {
    return kind.text + name;
  }
}
