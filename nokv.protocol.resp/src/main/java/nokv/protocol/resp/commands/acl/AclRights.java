package nokv.protocol.resp.commands.acl;

import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import java.util.function.BiFunction;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import nokv.protocol.resp.commands.call.CommandTable;
import nokv.protocol.resp.commands.call.RedisCommand;
import nokv.protocol.resp.commands.storage.record.Metadata;
import nokv.protocol.resp.wire.ByteString;
import nokv.protocol.resp.wire.RedisError;
import org.jspecify.annotations.Nullable;

/**
 * The rights of one user, built from rules. Rules are applied to a copy by one thread before it is published; published
 * rights are immutable.
 */
public final class AclRights {
  private static final Pattern HASH = Pattern.compile("[0-9a-f]{64}");
  private static final RedisError INVALID_HASH = new RedisError(
      "The password hash must be exactly 64 characters and contain only lowercase hexadecimal characters");

  private final CommandTable table;
  private boolean enabled;
  private boolean withoutPassword;
  /** The sanitize-payload flag. It is only stored and shown, because RESTORE always validates the payload. */
  private String sanitizeFlag = "";
  /** SHA-256 hashes in hexadecimal. */
  private final List<String> passwords = new ArrayList<>();
  /** The first one holds the rules outside of parentheses. */
  private final List<AclSelector> selectors = new ArrayList<>();
  private boolean unrestricted;

  /**
   * Creates rights that allow nothing.
   *
   * @param table commands that rules can name
   */
  public AclRights(CommandTable table) {
    this.table = table;
    selectors.add(new AclSelector(table));
  }

  public AclRights(AclRights original) {
    table = original.table;
    enabled = original.enabled;
    withoutPassword = original.withoutPassword;
    sanitizeFlag = original.sanitizeFlag;
    passwords.addAll(original.passwords);
    for (AclSelector each : original.selectors) selectors.add(new AclSelector(each));
    unrestricted = original.unrestricted;
  }

  /** Returns the initial rights of the default user: everything, without a password. */
  public static AclRights ofDefaultUser(CommandTable table) {
    return new AclRights(table).withRules(List.of("+@all", "~*", "&*", "on", "nopass"), false);
  }

  /**
   * Returns a copy with these rules applied. The rules of a selector in parentheses may be spread over several
   * elements.
   *
   * @param allChannels true if a reset allows all channels
   * @throws RedisError with the message of ACL SETUSER, if a rule is invalid
   */
  public AclRights withRules(List<String> rules, boolean allChannels) {
    return withRules(rules, allChannels, (rule, index) -> "'" + AclSelector.decode(rule) + "'");
  }

  /** @param naming returns what an error calls the rule that begins at an index */
  AclRights withRules(List<String> rules, boolean allChannels, BiFunction<String, Integer, String> naming) {
    var changed = new AclRights(this);
    StringBuilder selector = null;
    int first = 0;
    for (int i = 0; i < rules.size(); i++) {
      String rule = rules.get(i);
      if (selector == null) first = i;
      if (selector == null && rule.startsWith("(") && !rule.endsWith(")")) {
        selector = new StringBuilder(rule);
        continue;
      }
      if (selector != null) {
        selector.append(' ').append(rule);
        if (!rule.endsWith(")")) continue;
      }
      String whole = selector == null ? rule : selector.toString();
      selector = null;
      try {
        if (!whole.isEmpty()) changed.apply(whole, allChannels);
      } catch (RedisError e) {
        throw new RedisError("ERR Error in ACL SETUSER modifier " + naming.apply(whole, first) + ": " + e.text());
      }
    }
    if (selector != null) {
      throw new RedisError("ERR Unmatched parenthesis in acl selector starting at "
          + naming.apply(rules.get(first), first) + ".");
    }
    changed.unrestricted = changed.selectors.stream().anyMatch(AclSelector::allowsEverything);
    return changed;
  }

  private void apply(String rule, boolean allChannels) {
    switch (rule.toLowerCase(Locale.ROOT)) {
      case "on" -> enabled = true;
      case "off" -> enabled = false;
      case "skip-sanitize-payload", "sanitize-payload" -> sanitizeFlag = rule.toLowerCase(Locale.ROOT);
      case "nopass" -> {
        withoutPassword = true;
        passwords.clear();
      }
      case "resetpass" -> {
        withoutPassword = false;
        passwords.clear();
      }
      case "clearselectors" -> selectors.subList(1, selectors.size()).clear();
      case "reset" -> {
        for (String each : List.of("resetpass", "resetkeys", allChannels ? "allchannels" : "resetchannels", "off",
            "sanitize-payload", "clearselectors", "-@all")) {
          apply(each, allChannels);
        }
      }
      default -> applyPrefixed(rule);
    }
  }

  private void applyPrefixed(String rule) {
    switch (rule.charAt(0)) {
      case '>' -> addPassword(hash(rule.substring(1)));
      case '#' -> addPassword(checkedHash(rule.substring(1)));
      case '<' -> removePassword(hash(rule.substring(1)));
      case '!' -> removePassword(checkedHash(rule.substring(1)));
      case '(' -> {
        if (!rule.endsWith(")")) throw new RedisError("Syntax error");
        var selector = new AclSelector(table);
        for (String each : rule.substring(1, rule.length() - 1).trim().split(" +")) {
          if (!each.isEmpty()) selector.apply(each);
        }
        selectors.add(selector);
      }
      default -> selectors.getFirst().apply(rule);
    }
  }

  private void addPassword(String hash) {
    if (!passwords.contains(hash)) passwords.add(hash);
    withoutPassword = false;
  }

  private void removePassword(String hash) {
    if (!passwords.remove(hash)) {
      throw new RedisError("The password you are trying to remove from the user does not exist");
    }
  }

  private static String checkedHash(String hash) {
    if (!HASH.matcher(hash).matches()) throw INVALID_HASH;
    return hash;
  }

  private static String hash(String password) {
    return HexFormat.of().formatHex(ByteString.digest("SHA-256").digest(AclSelector.bytes(password)));
  }

  // Queries

  public boolean isEnabled() {
    return enabled;
  }

  /** Returns true if every password is accepted. If this is the default user, clients need not log in. */
  public boolean needsNoPassword() {
    return withoutPassword;
  }

  /** Returns true if a client can act as this user without knowing a password. */
  boolean admitsEveryone() {
    return enabled && withoutPassword;
  }

  /** Returns true if a client needs no password to run every command on every key as this user. */
  boolean givesEveryoneAllData() {
    return withoutPassword && isOperator();
  }

  /** Returns true if the password is correct. Takes the same time wherever a wrong password differs. */
  public boolean acceptsPassword(byte[] password) {
    if (!enabled) return false;
    if (withoutPassword) return true;
    byte[] given = AclSelector.bytes(hash(AclSelector.text(password)));
    boolean found = false;
    for (String each : passwords) found |= MessageDigest.isEqual(given, AclSelector.bytes(each));
    return found;
  }

  /** Returns true if every command is allowed. */
  public boolean isUnrestricted() {
    return unrestricted;
  }

  /** Returns true if the user is enabled and may run every command on every key. */
  boolean isOperator() {
    return enabled && selectors.stream().anyMatch(AclSelector::allowsAllData);
  }

  /** Returns true if a command, given by its full name, is allowed with some keys or channels. */
  public boolean allowsCommand(String name) {
    return allowsCommand(name, selector -> true);
  }

  /** Returns true if a command is allowed by a selector that passes a test. */
  boolean allowsCommand(String name, Predicate<AclSelector> test) {
    return unrestricted || selectors.stream().anyMatch(selector -> selector.allowsCommand(name) && test.test(selector));
  }

  /**
   * Checks a command against all selectors.
   *
   * @return null if a selector allows the command, otherwise the denial of the selector that came closest to allowing
   *     it
   */
  public @Nullable AclDenial check(RedisCommand command, byte[][] args) {
    if (unrestricted) return null;
    AclDenial nearest = null;
    for (AclSelector selector : selectors) {
      AclDenial denial = selector.check(command, args);
      if (denial == null) return null;
      int order = nearest == null ? 1 : denial.reason().compareTo(nearest.reason());
      if (order > 0 || order == 0 && denial.position() > java.util.Objects.requireNonNull(nearest).position()) {
        nearest = denial;
      }
    }
    return nearest;
  }

  /** Returns true if a command is allowed that also reads keys it does not name. */
  public boolean allowsReadingAnyKey(RedisCommand command, byte[][] args) {
    return allowsReading(command, args, AclSelector::readsEveryKey);
  }

  /** Returns true if a command is allowed by a selector that also allows reading some keys. */
  boolean allowsReading(RedisCommand command, byte[][] args, Predicate<AclSelector> keys) {
    return unrestricted
        || selectors.stream().anyMatch(selector -> keys.test(selector) && selector.check(command, args) == null);
  }

  /** Returns true if a command, given by its name, is allowed with this one argument. */
  public boolean allows(String name, byte[] argument) {
    byte[][] args = {AclSelector.bytes(name), argument};
    return check(table.require(args), args) == null;
  }

  // Text form

  public List<String> flags() {
    var flags = new ArrayList<String>();
    flags.add(enabled ? "on" : "off");
    if (withoutPassword) flags.add("nopass");
    if (!sanitizeFlag.isEmpty()) flags.add(sanitizeFlag);
    return flags;
  }

  public List<String> passwords() {
    return passwords;
  }

  public List<AclSelector> selectors() {
    return selectors;
  }

  /** Returns the rules that give a new user these rights. */
  public String describe() {
    var text = new StringBuilder(String.join(" ", flags()));
    for (String password : passwords) text.append(" #").append(password);
    for (AclSelector selector : selectors) {
      if (selector == selectors.getFirst()) text.append(' ').append(selector.describe());
      else text.append(" (").append(selector.describe()).append(')');
    }
    return text.toString();
  }

  /** Parses the result of {@link #describe}. */
  public static AclRights parse(CommandTable table, String description) {
    return new AclRights(table).withRules(List.of(description.trim().split(" +")), false);
  }

  /**
   * Parses the result of {@link #toRecord}.
   *
   * @throws RedisError if it is damaged, or has a version or rules that this build does not know
   */
  static AclRights fromRecord(CommandTable table, byte[] record) {
    if (record.length == 0) throw new RedisError("ERR the record is empty");
    if (record[0] != Metadata.FORMAT_VERSION) {
      throw new RedisError("ERR format version " + record[0] + " is not supported, this build reads version "
          + Metadata.FORMAT_VERSION);
    }
    return parse(table, new String(record, 1, record.length - 1, StandardCharsets.ISO_8859_1));
  }

  public byte[] toRecord() {
    byte[] text = describe().getBytes(StandardCharsets.ISO_8859_1);
    byte[] record = new byte[1 + text.length];
    record[0] = Metadata.FORMAT_VERSION;
    System.arraycopy(text, 0, record, 1, text.length);
    return record;
  }
}
