package nokv.protocol.resp.settings;

/** The kinds of keyspace events, one letter each, as in {@code notify-keyspace-events}. */
public final class KeyspaceEventFlags {
  private static final String LETTERS = "g$lshzxetdKEmn";
  private static final String ALL_OF = "g$lshzxetd";
  static final String VALID = "Ag$lshzxeKEtmdn";
  public static final int GENERIC = bit('g');
  public static final int STRING = bit('$');
  public static final int LIST = bit('l');
  public static final int SET = bit('s');
  public static final int HASH = bit('h');
  public static final int ZSET = bit('z');
  public static final int STREAM = bit('t');
  public static final int MODULE = bit('d');
  public static final int EXPIRED = bit('x');
  public static final int EVICTED = bit('e');
  /** Reads of keys that do not exist. */
  public static final int MISSED = bit('m');
  public static final int NEW = bit('n');
  public static final int KEYSPACE_CHANNEL = bit('K');
  public static final int KEYEVENT_CHANNEL = bit('E');
  /** The kinds with an event at an expiry: {@code expired} and {@code hexpired}. */
  public static final int OF_EXPIRIES = EXPIRED | HASH;
  private static final int ALL = bits(ALL_OF);

  private KeyspaceEventFlags() {}

  private static int bit(char letter) {
    return 1 << LETTERS.indexOf(letter);
  }

  private static int bits(String letters) {
    int mask = 0;
    for (char letter : letters.toCharArray()) mask |= bit(letter);
    return mask;
  }

  /**
   * Parses the letters of {@code notify-keyspace-events}.
   *
   * @throws IllegalArgumentException if a letter is unknown
   */
  static int parse(String letters) {
    int mask = 0;
    for (int i = 0; i < letters.length(); i++) {
      char letter = letters.charAt(i);
      if (letter == 'A') mask |= ALL;
      else
        if (LETTERS.indexOf(letter) < 0)
          throw new IllegalArgumentException(
              "Invalid event class character. Use '" + VALID + "'.");
        else
          mask |= bit(letter);
    }
    return mask;
  }

  /** Returns the letters of a mask in Redis's order. A stands for all kinds except {@code m} and {@code n}. */
  static String format(int mask) {
    var text = new StringBuilder();
    boolean all = (mask & ALL) == ALL;
    if (all) text.append('A');
    for (int i = 0; i < LETTERS.length(); i++) {
      char letter = LETTERS.charAt(i);
      if ((mask & bit(letter)) != 0 && !(all && ALL_OF.indexOf(letter) >= 0)) text.append(letter);
    }
    return text.toString();
  }
}
