package nokv.spi.tls;

import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.PrivateKey;
import java.security.PublicKey;
import java.security.Signature;
import java.security.cert.X509Certificate;
import java.security.interfaces.RSAKey;
import java.security.spec.PKCS8EncodedKeySpec;
import java.util.List;
import nokv.api.ConfigException;

/** A certificate with its intermediate certificates, and the private key that fits it. */
record Identity(List<X509Certificate> chain, PrivateKey key) {
  /** @throws ConfigException if a file is invalid, or the key does not fit the first certificate */
  static Identity of(PemFile certificates, PemFile keyFile) {
    List<X509Certificate> chain = certificates.certificates();
    PublicKey expected = chain.getFirst().getPublicKey();
    var encoded = new PKCS8EncodedKeySpec(keyFile.privateKey(expected));
    try {
      PrivateKey key = KeyFactory.getInstance(expected.getAlgorithm()).generatePrivate(encoded);
      if (fits(key, expected)) return new Identity(chain, key);
    } catch (GeneralSecurityException e) {
      throw misfit(certificates, keyFile, chain, " (it is no valid " + expected.getAlgorithm() + " key)");
    }
    throw misfit(certificates, keyFile, chain, "");
  }

  private static ConfigException misfit(PemFile certificates, PemFile key, List<X509Certificate> chain, String why) {
    return key.error("does not fit the certificate " + chain.getFirst().getSubjectX500Principal() + " in "
        + certificates + why + "; name the key that it was issued for"
        + (chain.size() > 1 ? ", and put it before the intermediate certificates" : ""));
  }

  private static boolean fits(PrivateKey key, PublicKey expected) throws GeneralSecurityException {
    var signature = switch (expected.getAlgorithm()) {
      case "RSASSA-PSS" -> null; // a signature would need the parameters of the key
      case "RSA" -> Signature.getInstance("SHA256withRSA");
      case "EC" -> Signature.getInstance("SHA256withECDSA");
      case "DSA" -> Signature.getInstance("SHA256withDSA");
      default -> Signature.getInstance(expected.getAlgorithm());
    };
    if (expected instanceof RSAKey rsa && !rsa.getModulus().equals(((RSAKey) key).getModulus())) return false;
    if (signature == null) return true;
    signature.initSign(key);
    byte[] signed = signature.sign();
    signature.initVerify(expected);
    return signature.verify(signed);
  }

  /** Leaves out the key. */
  @Override
  public String toString() {
    return chain.getFirst().getSubjectX500Principal() + ", valid until " + chain.getFirst().getNotAfter().toInstant();
  }
}
