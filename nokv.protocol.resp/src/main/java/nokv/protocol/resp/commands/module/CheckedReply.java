package nokv.protocol.resp.commands.module;

import java.math.BigDecimal;
import nokv.protocol.resp.wire.ReplyWriter;
import nokv.redis.Reply;

/** Counts the elements of a module's reply: after one too many or too few, the client would misread all replies. */
final class CheckedReply implements Reply {
  private final ReplyWriter writer;
  /** Number of elements that are still to come. */
  private long missing = 1;
  private boolean empty = true;

  CheckedReply(ReplyWriter writer) {
    this.writer = writer;
  }

  /** Counts an element that is followed by so many of its own. */
  private ReplyWriter begin(long elements) {
    if (missing == 0) throw new IllegalStateException("it writes more than one reply");
    if (elements < 0) throw new IllegalArgumentException("the size of a reply is negative");
    missing += elements - 1;
    empty = false;
    return writer;
  }

  boolean isEmpty() {
    return empty;
  }

  void checkComplete() {
    if (missing > 0) throw new IllegalStateException(empty ? "it writes no reply" : "its reply is incomplete");
  }

  /** Refuses further elements, because the writer goes on with the next command. */
  void close() {
    missing = 0;
  }

  @Override
  public boolean resp3() {
    return writer.resp3();
  }

  @Override
  public void ok() {
    begin(0).ok();
  }

  @Override
  public void simple(String text) {
    begin(0).simple(text.replace('\r', ' ').replace('\n', ' '));
  }

  @Override
  public void error(String text) {
    begin(0).error(text);
  }

  @Override
  public void integer(long value) {
    begin(0).integer(value);
  }

  @Override
  public void bool(boolean value) {
    begin(0).bool(value);
  }

  @Override
  public void doubleNumber(double value) {
    if (Double.isNaN(value)) throw new IllegalArgumentException("a reply is NaN");
    begin(0).doubleNumber(value);
  }

  @Override
  public void decimal(BigDecimal value) {
    begin(0).decimal(value);
  }

  @Override
  public void bulk(byte[] bytes) {
    begin(0).bulk(bytes);
  }

  @Override
  public void bulk(String text) {
    begin(0).bulk(text);
  }

  @Override
  public void nil() {
    begin(0).nil();
  }

  @Override
  public void nilArray() {
    begin(0).nilArray();
  }

  @Override
  public void array(int size) {
    begin(size).array(size);
  }

  @Override
  public void set(int size) {
    begin(size).set(size);
  }

  @Override
  public void map(int size) {
    begin(2L * size).map(size);
  }
}
