package nokv.net.tls;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.math.BigInteger;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.security.PublicKey;
import java.security.cert.CertificateException;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Base64;
import java.util.List;
import nokv.api.ConfigException;

/**
 * The content of a PEM file (RFC 7468). Text around its blocks, and blocks of other kinds, are ignored.
 *
 * @param option names the file in messages, such as {@code resp.tls_key}
 * @param text of a binary file, one character for each byte
 */
record PemFile(String option, Path path, String text) {
  private static final int MAX_BYTES = 16 << 20;
  private static final String BEGIN = "-----BEGIN ";
  private static final String DASHES = "-----";
  private static final byte[] DER_ZERO = {2, 1, 0};
  private static final int DER_OCTET_STRING = 4;
  private static final int DER_SEQUENCE = 0x30;

  private record Block(String label, String body) {}

  /** @throws ConfigException if the file cannot be read */
  static PemFile read(String option, Path path) {
    try (InputStream in = Files.newInputStream(path)) {
      byte[] bytes = in.readNBytes(MAX_BYTES);
      // PEM is ASCII, and what precedes it has no meaning, such as a byte order mark. DER stays as it is.
      String text = new String(bytes, ISO_8859_1);
      var file = new PemFile(option, path, text.substring(Math.max(0, text.indexOf(BEGIN))));
      if (bytes.length == MAX_BYTES) throw file.error("is too large; expected a PEM file");
      if (!text.contains(BEGIN) && text.replace("\0", "").contains(BEGIN)) {
        throw file.error("is not UTF-8; save it as UTF-8");
      }
      return file;
    } catch (IOException e) {
      String reason = switch (e) {
        case NoSuchFileException _ -> "there is no such file";
        case AccessDeniedException _ -> "permission denied";
        default -> e.getMessage();
      };
      throw new ConfigException(option + " = " + path + " cannot be read (" + reason + "); expected a PEM file");
    }
  }

  ConfigException error(String problem) {
    return new ConfigException(this + " " + problem);
  }

  /** Returns the certificates, at least one, in the order of the file. */
  List<X509Certificate> certificates() {
    try {
      var factory = CertificateFactory.getInstance("X.509");
      var found = new ArrayList<X509Certificate>();
      for (Block block : blocks()) {
        if (!block.label.endsWith("CERTIFICATE")) continue;
        found.add((X509Certificate) factory.generateCertificate(new ByteArrayInputStream(decode(block))));
      }
      if (text.startsWith(Character.toString(DER_SEQUENCE)) && !text.contains(BEGIN)
          || text.contains(BEGIN + "PKCS7")) {
        factory.generateCertificates(new ByteArrayInputStream(text.getBytes(ISO_8859_1)))
            .forEach(each -> found.add((X509Certificate) each));
      }
      if (found.isEmpty()) throw error("contains no certificate; expected a PEM file with BEGIN CERTIFICATE");
      return List.copyOf(found);
    } catch (CertificateException e) {
      throw error("has a damaged certificate (" + e.getMessage() + "); replace the file");
    }
  }

  /**
   * Returns the private key in PKCS #8.
   *
   * @param expected its public key, whose algorithm and curve complete a key in PKCS #1 or SEC 1
   */
  byte[] privateKey(PublicKey expected) {
    Block key = blocks().stream().filter(block -> block.label.endsWith("PRIVATE KEY")).findFirst()
        .orElseThrow(() -> error("contains no private key; expected a PEM file with BEGIN PRIVATE KEY"));
    if (key.label.startsWith("ENCRYPTED") || key.body.contains("Proc-Type:")) {
      throw error("is encrypted with a passphrase; write it without one: openssl pkey -in " + path + " -out NEW_FILE");
    }
    return switch (key.label) {
      case "PRIVATE KEY" -> decode(key);
      case "RSA PRIVATE KEY", "EC PRIVATE KEY" ->
        der(DER_SEQUENCE, DER_ZERO, firstElement(expected.getEncoded()), der(DER_OCTET_STRING, decode(key)));
      default -> throw error("has a key of the form " + key.label + "; expected PKCS #8, PKCS #1 or SEC 1");
    };
  }

  private List<Block> blocks() {
    var blocks = new ArrayList<Block>();
    for (int at = text.indexOf(BEGIN); at >= 0; at = text.indexOf(BEGIN, at)) {
      int labelEnd = text.indexOf(DASHES, at + BEGIN.length());
      String label = labelEnd < 0 ? "" : text.substring(at + BEGIN.length(), labelEnd);
      at = labelEnd < 0 ? -1 : text.indexOf("-----END " + label + DASHES, labelEnd + DASHES.length());
      if (at < 0) throw error("is incomplete: a BEGIN line has no END line; replace the file");
      blocks.add(new Block(label, text.substring(labelEnd + DASHES.length(), at)));
    }
    return blocks;
  }

  private byte[] decode(Block block) {
    try {
      return Base64.getMimeDecoder().decode(block.body);
    } catch (IllegalArgumentException e) {
      throw error("has a damaged " + block.label + "; replace the file");
    }
  }

  private static byte[] der(int tag, byte[]... parts) {
    int length = Arrays.stream(parts).mapToInt(part -> part.length).sum();
    byte[] digits = BigInteger.valueOf(length).toByteArray();
    int skipped = digits.length > 1 && digits[0] == 0 ? 1 : 0;
    var out = new ByteArrayOutputStream();
    out.write(tag);
    if (length >= 0x80) out.write(0x80 | (digits.length - skipped));
    out.write(digits, skipped, digits.length - skipped);
    for (byte[] part : parts) out.writeBytes(part);
    return out.toByteArray();
  }

  /** Returns the first element of a sequence in DER. That of a public key is its algorithm. */
  private static byte[] firstElement(byte[] sequence) {
    int start = 2 + lengthBytes(sequence[1]);
    int extra = lengthBytes(sequence[start + 1]);
    int length = extra == 0 ? sequence[start + 1] : new BigInteger(1, sequence, start + 2, extra).intValue();
    return Arrays.copyOfRange(sequence, start, start + 2 + extra + length);
  }

  /** Returns how many bytes of a length follow its first one. */
  private static int lengthBytes(byte first) {
    return first < 0 ? first & 0x7f : 0;
  }

  /** Leaves out the text, which may be a key. */
  @Override
  public String toString() {
    return option + " = " + path;
  }
}
