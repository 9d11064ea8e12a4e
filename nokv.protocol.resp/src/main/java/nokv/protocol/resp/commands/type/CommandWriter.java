package nokv.protocol.resp.commands.type;

import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import nokv.protocol.resp.wire.RedisNumbers;

/**
 * Writes commands as a client sends them, for the replication stream. Several commands that belong together are written
 * between {@link #begin} and {@link #end}, and get MULTI and EXEC around them. Not thread-safe.
 */
public final class CommandWriter {
  /** Elements in one command; more are divided. */
  public static final int MAX_ARGUMENTS = 1024;
  private static final byte[] MULTI = "*1\r\n$5\r\nMULTI\r\n".getBytes(StandardCharsets.ISO_8859_1);
  private static final byte[] EXEC = "*1\r\n$4\r\nEXEC\r\n".getBytes(StandardCharsets.ISO_8859_1);
  private static final int FIRST_BYTES = 4 << 10;
  /** A larger buffer is not kept for the next commit. */
  private static final int MAX_KEPT_BYTES = 1 << 20;

  private byte[] buffer = new byte[FIRST_BYTES];
  private int size;
  private int commands;
  private int firstDatabase;
  private int database;
  /** The types of modules that a replica needs for these commands. */
  public final Set<String> moduleTypes = new HashSet<>();
  /** True if these commands set the expiry of hash fields, which Redis has from 7.4 on and Valkey from 9.0. */
  public boolean expiresFields;

  public CommandWriter() {
    begin();
  }

  /** Starts a group of commands. */
  public void begin() {
    if (buffer.length > MAX_KEPT_BYTES) buffer = new byte[FIRST_BYTES];
    size = MULTI.length;
    commands = 0;
    moduleTypes.clear();
    expiresFields = false;
    firstDatabase = -1;
    database = -1;
  }

  /** Selects the database of the next commands. */
  public void select(int index) {
    if (firstDatabase < 0) firstDatabase = index;
    else if (index != database) command("SELECT", 1).add(index);
    database = index;
  }

  /** Ends the group. */
  public void end() {
    if (commands < 2) return;
    write(EXEC, EXEC.length);
    System.arraycopy(MULTI, 0, buffer, 0, MULTI.length);
  }

  public boolean isEmpty() {
    return commands == 0;
  }

  /** Returns the database that must be selected before these commands; -1 = any. */
  public int firstDatabase() {
    return firstDatabase;
  }

  /** Returns the database that is selected after these commands; -1 = that before them. */
  public int lastDatabase() {
    return database;
  }

  public byte[] bytes() {
    return buffer;
  }

  /** Returns the offset of the commands in {@link #bytes}. */
  public int start() {
    return commands < 2 ? MULTI.length : 0;
  }

  public int length() {
    return size - start();
  }

  /**
   * Starts a command.
   *
   * @param arguments number of arguments that follow
   */
  public CommandWriter command(String name, int arguments) {
    commands++;
    writeHeader('*', arguments + 1);
    return add(name);
  }

  /**
   * Writes a command with any number of elements, as several ones if they are many.
   *
   * @param arguments elements, or elements with their values in turn
   */
  public void elements(String command, byte[] key, List<byte[]> arguments) {
    for (int from = 0; from < arguments.size(); from += MAX_ARGUMENTS) {
      List<byte[]> part = arguments.subList(from, Math.min(from + MAX_ARGUMENTS, arguments.size()));
      command(command, 1 + part.size()).add(key);
      for (byte[] each : part) add(each);
    }
  }

  public CommandWriter add(String word) {
    return add(word.getBytes(StandardCharsets.ISO_8859_1));
  }

  public CommandWriter add(long number) {
    return add(RedisNumbers.format(number));
  }

  public CommandWriter add(byte[] argument) {
    return add(argument, 0, argument.length);
  }

  public CommandWriter add(byte[] bytes, int from, int count) {
    writeHeader('$', count);
    reserve(count + 2);
    System.arraycopy(bytes, from, buffer, size, count);
    size += count;
    buffer[size++] = '\r';
    buffer[size++] = '\n';
    return this;
  }

  private void writeHeader(char kind, int number) {
    byte[] digits = RedisNumbers.format(number);
    reserve(digits.length + 3);
    buffer[size++] = (byte) kind;
    write(digits, digits.length);
    buffer[size++] = '\r';
    buffer[size++] = '\n';
  }

  private void write(byte[] bytes, int count) {
    reserve(count + 2);
    System.arraycopy(bytes, 0, buffer, size, count);
    size += count;
  }

  private void reserve(int count) {
    if (buffer.length - size < count) buffer = Arrays.copyOf(buffer, Math.max(2 * size, Math.addExact(size, count)));
  }
}
