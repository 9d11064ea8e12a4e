package nokv.service.host;

/** Version of this build, read from its module descriptor. */
public final class BuildVersion {
  public static final String TEXT = text();

  private BuildVersion() {}

  private static String text() {
    var descriptor = BuildVersion.class.getModule().getDescriptor();
    return descriptor == null ? "(development)" : descriptor.rawVersion().orElse("(development)");
  }
}
