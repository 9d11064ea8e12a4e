package nokv.redis.json;

/**
 * An element of an array, or a member of an object.
 *
 * @param position in its container, from 0
 * @param name with its quotes; empty for an element
 */
record Item(int position, Json name, Json value) {
  boolean isMember() {
    return name.length() > 0;
  }
}
