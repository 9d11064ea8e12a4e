package nokv.api;

/**
 * A separate key space within one store. The number identifies the family in stored data on every node; the name
 * appears only in statistics and messages. All families share one log and are flushed together, so a batch over several
 * families is atomic. Two families with one number are the same, whatever their names; {@link KvStore#map} gives key
 * spaces by name.
 *
 * @param id 0 to 255; applications use {@value #FIRST_APPLICATION_ID} and above, smaller numbers are reserved for NoKV
 * @param name display name, not stored
 */
public record ColumnFamily(int id, String name) {
  /** Smallest number of an application's own family. */
  public static final int FIRST_APPLICATION_ID = 16;

  /** Default family of methods without a family parameter. */
  public static final ColumnFamily DEFAULT = new ColumnFamily(0, "default");
  /** Keys and collections of the Redis front; {@code docs/reference/formats/redis.md} describes the layout. */
  public static final ColumnFamily REDIS = new ColumnFamily(1, "redis");
  /** System records of the Redis front: function libraries and users. */
  public static final ColumnFamily REDIS_SYSTEM = new ColumnFamily(5, "redis-system");
  /** Locks of running distributed transactions. Internal to the cluster. */
  public static final ColumnFamily LOCK = new ColumnFamily(2, "lock");
  /** Replicator state such as applied positions, stored beside the data it describes. Never replicated. Internal. */
  public static final ColumnFamily LOCAL = new ColumnFamily(3, "local");

  /** Linearizable registers of a cluster, by name. Internal to the cluster. */
  public static final ColumnFamily REGISTER = new ColumnFamily(4, "register");
  /** Positions of {@linkplain Feed feeds}; {@code docs/reference/formats/feed.md} describes them. */
  public static final ColumnFamily FEED = new ColumnFamily(6, "feed");
  /** Records of a standby and of its source; {@code docs/reference/formats/standby.md} describes them. */
  public static final ColumnFamily STANDBY = new ColumnFamily(7, "standby");
  /** Entries of Spring's caches; {@code docs/reference/formats/spring-cache.md} describes them. */
  public static final ColumnFamily CACHE = new ColumnFamily(8, "cache");
  /** Entries of all {@linkplain NamedMap named maps}, see {@code docs/reference/formats/maps.md}. Preview. */
  public static final ColumnFamily MAPS = new ColumnFamily(9, "maps");
  /** Names and codecs of the named maps. Preview. */
  public static final ColumnFamily MAP_CATALOG = new ColumnFamily(10, "map-catalog");

  /**
   * Creates a family, including a reserved one. Applications use {@link #of}. Writes to the families {@link #LOCK},
   * {@link #LOCAL} and {@link #REGISTER} throw {@link InvalidArgumentException}.
   *
   * @throws IllegalArgumentException if {@code id} is not in 0 … 255
   */
  public ColumnFamily {
    if (id < 0 || id > 255) throw new IllegalArgumentException("column family id " + id + " is not in 0 … 255");
  }

  /**
   * Returns an application's own family.
   *
   * @param id {@value #FIRST_APPLICATION_ID} to 255
   * @param name display name, not stored; an open store refuses writes to one number under a second name
   * @return the family
   * @throws IllegalArgumentException if {@code id} is reserved or above 255
   */
  public static ColumnFamily of(int id, String name) {
    if (id < FIRST_APPLICATION_ID) {
      throw new IllegalArgumentException(
          "column family id " + id + " is reserved; applications use " + FIRST_APPLICATION_ID + " … 255");
    }
    return new ColumnFamily(id, name);
  }
}
