package nokv.protocol.resp.commands.storage.collection;

import static nokv.protocol.resp.commands.storage.record.ElementKind.SET_MEMBER;
import static nokv.protocol.resp.commands.storage.record.ElementKind.ZSET_MEMBER;
import static nokv.protocol.resp.commands.storage.record.ElementKind.ZSET_SCORE;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.Objects;
import nokv.api.Direction;
import nokv.api.Entry;
import nokv.api.KeyRange;
import nokv.protocol.resp.commands.storage.data.Keyspace;
import nokv.protocol.resp.commands.storage.record.ElementIterator;
import nokv.protocol.resp.commands.storage.record.Metadata;
import nokv.protocol.resp.commands.storage.record.Metadata.Type;
import nokv.protocol.resp.commands.storage.record.PackedItems;
import org.jspecify.annotations.Nullable;

/**
 * A set or a sorted set. A small one is in its metadata record, see {@link PackedMembers}; to its commands it looks as
 * if it had the records of a large one.
 */
public final class MemberCollection extends RankedCollection {
  /** A collection is packed again only well below the limits, so that one near them keeps its layout. */
  private static final int MAX_REPACKED_MEMBERS = 64;
  private static final int MAX_REPACKED_BYTES = PackedMembers.MAX_BYTES * 2 / 3;
  private static final byte[] NOTHING = {};

  /** Null = the members have records of their own. */
  private @Nullable PackedMembers packed;
  /** Members that the command names. They need no prefetch unless {@link #unpack} runs. */
  private List<byte[]> named = List.of();
  /** The length of the last changed element, which stands for all. */
  private int elementBytes = PackedMembers.MAX_BYTES;

  /** Creates an empty collection, which is stored by {@link #save}. */
  public MemberCollection(Keyspace keys, byte[] key, Type type) {
    super(keys, key, type);
    packed = new PackedMembers(type, PackedItems.EMPTY);
  }

  public MemberCollection(Keyspace keys, byte[] key, Type type, Entry entry) {
    super(keys, key, type, entry);
    if (Metadata.isInline(entry.value())) setPacked(PackedMembers.of(type, entry.value()));
  }

  /**
   * Returns the set or sorted set at the key, or null.
   *
   * @throws RedisError if the key has another type
   */
  public static @Nullable MemberCollection find(Keyspace keys, byte[] key, Type type) {
    Entry entry = entry(keys, key, type);
    return entry == null ? null : new MemberCollection(keys, key, type, entry);
  }

  /** Like {@link #find}, but returns a new, empty collection instead of null. */
  public static MemberCollection findOrCreate(Keyspace keys, byte[] key, Type type) {
    MemberCollection found = find(keys, key, type);
    return found != null ? found : new MemberCollection(keys, key, type);
  }

  private void setPacked(PackedMembers members) {
    packed = members;
    size = members.items().size();
  }

  @Override
  public boolean isInline() {
    return packed != null;
  }

  @Override
  protected byte boundedKind() {
    return type == Type.SET ? SET_MEMBER : ZSET_SCORE;
  }

  /** Returns the kind of the records whose elements are the members. */
  public byte memberKind() {
    return type == Type.SET ? SET_MEMBER : ZSET_MEMBER;
  }

  @Override
  protected byte[] recordKinds() {
    return packed != null ? NOTHING : super.recordKinds();
  }

  @Override
  protected RedisCollection copyFields(byte[] target) {
    var copy = new MemberCollection(keys, target, type);
    copy.packed = packed;
    copy.indexForm = indexForm;
    return copy;
  }

  @Override
  protected byte[] record() {
    return packed != null ? packed.record() : super.record();
  }

  @Override
  public void save() {
    if (packed == null && size > 0 && size <= MAX_REPACKED_MEMBERS && size * elementBytes <= MAX_REPACKED_BYTES) {
      packIfSmall();
    }
    super.save();
  }

  private void packIfSmall() {
    var all = new PackedMembers(type, PackedItems.EMPTY);
    try (ElementIterator elements = iterator(boundedKind())) {
      while (elements.next()) {
        all = all.with(elements.element());
        if (all.items().byteSize() > MAX_REPACKED_BYTES + MAX_REPACKED_MEMBERS * Short.BYTES) return;
      }
    }
    clear();
    setPacked(all);
  }

  /** Gives the members and the added elements records of their own. */
  private void unpack(PackedMembers members, List<byte[]> added) {
    var elements = new ArrayList<>(added);
    try (ElementIterator all = members.iterator(boundedKind(), KeyRange.ALL, Direction.FORWARD)) {
      while (all.next()) elements.add(all.element());
    }
    // An error does not undo earlier writes, so find keys that are too long before the first one.
    for (byte[] element : elements) checkLength(boundedKind(), element);
    packed = null;
    size = 0;
    version = keys.view.elementVersion();
    setAbsent(memberKind(), named);
    for (byte[] element : elements) {
      super.add(boundedKind(), element, NOTHING, 0);
      if (type == Type.SET) continue;
      put(ZSET_MEMBER, Arrays.copyOfRange(element, Long.BYTES, element.length), Arrays.copyOf(element, Long.BYTES));
    }
  }

  @Override
  public void clear() {
    super.clear();
    if (packed != null) setPacked(new PackedMembers(type, PackedItems.EMPTY));
  }

  @Override
  public void prefetch(byte kind, List<byte[]> elements) {
    if (packed == null) {
      super.prefetch(kind, elements);
    } else {
      for (byte[] element : elements) checkLength(kind, element);
      named = elements;
    }
  }

  @Override
  public byte @Nullable [] get(byte kind, byte[] element) {
    return packed != null ? packed.get(element) : super.get(kind, element);
  }

  @Override
  public void add(byte kind, byte[] element, byte[] value, long elementExpiryMillis) {
    elementBytes = element.length;
    if (packed == null) {
      super.add(kind, element, value, elementExpiryMillis);
      return;
    }
    // Packing a long element only to unpack it would copy it twice.
    if (element.length > PackedMembers.MAX_BYTES + Long.BYTES) {
      unpack(packed, List.of(element));
      return;
    }
    PackedMembers more = packed.with(element);
    if (more.isTooLarge()) unpack(more, List.of());
    else setPacked(more);
  }

  @Override
  public void remove(byte kind, byte[] element) {
    elementBytes = element.length;
    if (packed != null) setPacked(packed.without(element));
    else super.remove(kind, element);
  }

  /** Packed members change by {@link #add} and {@link #remove} alone, whose elements have the score too. */
  @Override
  public void put(byte kind, byte[] element, byte[] value, long elementExpiryMillis) {
    if (packed == null) super.put(kind, element, value, elementExpiryMillis);
  }

  @Override
  public void delete(byte kind, byte[] element) {
    if (packed == null) super.delete(kind, element);
  }

  @Override
  public ElementIterator iterator(byte kind, KeyRange range, Direction direction) {
    if (packed == null) return super.iterator(kind, range, direction);
    countPacked(packed.items());
    return packed.iterator(kind, range, direction);
  }

  /** Returns the members that differ from an earlier state; null = an empty one. Both states must be inline. */
  public Collection<byte[]> membersChangedSince(@Nullable MemberCollection before) {
    return Objects.requireNonNull(packed).difference(
        before == null ? new PackedMembers(type, PackedItems.EMPTY) : Objects.requireNonNull(before.packed));
  }
}
