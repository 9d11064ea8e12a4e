package nokv.testkit;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyStore;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;

/** Creates a certificate authority and certificates with the JDK's keytool, as PEM files in a directory. */
public final class Certificates {
  /** Password of {@link #keyStore}. */
  public static final String PASSWORD = "secret";

  private final Path directory;

  /** Creates an authority. */
  public Certificates(Path directory) throws Exception {
    this.directory = directory;
    keytool("-genkeypair", "-alias", "ca", "-keyalg", "EC", "-dname", "CN=" + directory.getFileName(), "-ext", "bc:c",
        "-validity", "2");
    writePem(ca(), "CERTIFICATE", load().getCertificate("ca").getEncoded());
  }

  /** Returns the certificate of the authority. */
  public Path ca() {
    return directory.resolve("ca.pem");
  }

  /** Returns the PKCS #12 file with all keys. */
  public Path keyStore() {
    return directory.resolve("all.p12");
  }

  public Path cert(String name) {
    return directory.resolve(name + ".pem");
  }

  public Path key(String name) {
    return directory.resolve(name + ".key");
  }

  /** Creates a certificate for this machine. */
  public Certificates issue(String name) throws Exception {
    return issue(name, "-0d");
  }

  /**
   * Creates a certificate for this machine.
   *
   * @param start when the certificate becomes valid, for two days: {@code -5d} = five days ago
   */
  public Certificates issue(String name, String start) throws Exception {
    keytool("-genkeypair", "-alias", name, "-keyalg", "EC", "-dname", "CN=" + name, "-signer", "ca", "-ext",
        "san=ip:127.0.0.1,dns:localhost", "-validity", "2", "-startdate", start);
    KeyStore store = load();
    writePem(cert(name), "CERTIFICATE", store.getCertificate(name).getEncoded());
    writePem(key(name), "PRIVATE KEY", store.getKey(name, PASSWORD.toCharArray()).getEncoded());
    return this;
  }

  private KeyStore load() throws Exception {
    return KeyStore.getInstance(keyStore().toFile(), PASSWORD.toCharArray());
  }

  private static void writePem(Path file, String label, byte[] content) throws IOException {
    String text = Base64.getMimeEncoder(64, new byte[] {'\n'}).encodeToString(content);
    Files.writeString(file, "-----BEGIN " + label + "-----\n" + text + "\n-----END " + label + "-----\n");
  }

  private void keytool(String... arguments) throws IOException, InterruptedException {
    var command = new ArrayList<>(
        List.of(Program.jdkTool("keytool"), "-J-XX:+UseSerialGC", "-J-XX:TieredStopAtLevel=1"));
    command.addAll(List.of(arguments));
    command.addAll(List.of("-keystore", keyStore().toString(), "-storetype", "PKCS12", "-storepass", PASSWORD));
    Program.run(new ProcessBuilder(command)).successfulOutput();
  }
}
