package kvorum.client;

import com.google.protobuf.ByteString;
import io.grpc.ChannelCredentials;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.KeyStore;
import java.security.PrivateKey;
import java.security.PublicKey;
import java.security.Signature;
import java.security.cert.Certificate;
import java.security.cert.CertificateFactory;
import java.security.spec.PKCS8EncodedKeySpec;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManagerFactory;

/** Validates PEM files and creates gRPC credentials from them. */
final class TlsFiles {
  private static final int MAX_FILE_BYTES = 1 << 20;
  private static final Pattern KEY =
      Pattern.compile("-----BEGIN (RSA |EC )?PRIVATE KEY-----([^-]*)-----END");
  private static final Pattern CERTIFICATE =
      Pattern.compile("-----BEGIN CERTIFICATE-----([^-]*)-----END");
  private static final int DER_INTEGER = 0x02;
  private static final int DER_OCTET_STRING = 0x04;
  private static final int DER_SEQUENCE = 0x30;

  private interface Parser<T> {
    T parse(String text) throws GeneralSecurityException;
  }

  private TlsFiles() {}

  /**
   * Reads the files. Throws IllegalArgumentException with the path and the problem if one is
   * invalid.
   */
  static ChannelCredentials read(TlsOptions options) {
    Certificate[] chain = read(options.certificate(), TlsFiles::certificates);
    PrivateKey key = read(options.key(), text -> keyOf(chain[0].getPublicKey(), text));
    Certificate[] authorities = read(options.authorities(), TlsFiles::certificates);
    try {
      char[] noPassword = {};
      KeyStore own = emptyStore();
      own.setKeyEntry("own", key, noPassword, chain);
      var keys = KeyManagerFactory.getInstance(KeyManagerFactory.getDefaultAlgorithm());
      keys.init(own, noPassword);
      KeyStore trusted = emptyStore();
      for (Certificate authority : authorities) {
        trusted.setCertificateEntry("ca" + trusted.size(), authority);
      }
      var trust = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
      trust.init(trusted);
      SSLContext context = SSLContext.getInstance("TLS");
      context.init(keys.getKeyManagers(), trust.getTrustManagers(), null);
      return Transport.credentials(context);
    } catch (GeneralSecurityException | IOException e) {
      throw new IllegalArgumentException(options.certificate() + ": " + e.getMessage(), e);
    }
  }

  private static <T> T read(Path path, Parser<T> parser) {
    try (InputStream file = Files.newInputStream(path)) {
      byte[] bytes = file.readNBytes(MAX_FILE_BYTES);
      if (bytes.length == MAX_FILE_BYTES) {
        throw new GeneralSecurityException("it is too large for certificates");
      }
      return parser.parse(new String(bytes, StandardCharsets.ISO_8859_1));
    } catch (IOException e) {
      throw new IllegalArgumentException(path + ": it cannot be read: " + e, e);
    } catch (GeneralSecurityException | IllegalArgumentException e) {
      throw new IllegalArgumentException(path + ": " + e.getMessage(), e);
    }
  }

  // JKS, since PKCS #12 spends thousands of rounds on a password that guards nothing here.
  private static KeyStore emptyStore() throws GeneralSecurityException, IOException {
    KeyStore store = KeyStore.getInstance("JKS");
    store.load(null, null);
    return store;
  }

  private static Certificate[] certificates(String text) throws GeneralSecurityException {
    List<Certificate> found = new ArrayList<>();
    Matcher block = CERTIFICATE.matcher(text);
    while (block.find()) {
      var der = new ByteArrayInputStream(Base64.getMimeDecoder().decode(block.group(1)));
      found.add(CertificateFactory.getInstance("X.509").generateCertificate(der));
    }
    if (found.isEmpty()) {
      throw new GeneralSecurityException("it holds no certificate (PEM)");
    }
    return found.toArray(Certificate[]::new);
  }

  private static PrivateKey keyOf(PublicKey owner, String text) throws GeneralSecurityException {
    Matcher block = KEY.matcher(text);
    if (!block.find()) {
      throw new GeneralSecurityException(text.contains("ENCRYPTED")
          ? "it needs a passphrase; write it without: openssl pkey"
          : "it holds no private key (PEM)");
    }
    byte[] der = Base64.getMimeDecoder().decode(block.group(2));
    var spec = new PKCS8EncodedKeySpec(block.group(1) == null ? der : toPkcs8(der, owner));
    PrivateKey key = KeyFactory.getInstance(owner.getAlgorithm()).generatePrivate(spec);
    Signature signature = Signature.getInstance(switch (owner.getAlgorithm()) {
      case "RSA" -> "SHA256withRSA";
      case "EC" -> "SHA256withECDSA";
      default -> owner.getAlgorithm();
    });
    signature.initSign(key);
    signature.update(owner.getEncoded());
    byte[] signed = signature.sign();
    signature.initVerify(owner);
    signature.update(owner.getEncoded());
    if (!signature.verify(signed)) {
      throw new GeneralSecurityException("it does not belong to the first certificate");
    }
    return key;
  }

  // The JDK reads PKCS #8 only (RFC 5208): a version, the algorithm as the public key's encoding
  // begins with it, and the key in OpenSSL's form.
  private static byte[] toPkcs8(byte[] key, PublicKey owner) {
    byte[] info = owner.getEncoded();
    int start = info[1] < 0 ? 2 + (info[1] & 0x7f) : 2;
    ByteString algorithm = ByteString.copyFrom(info, start, 2 + info[start + 1]);
    ByteString version = der(DER_INTEGER, ByteString.copyFrom(new byte[1]));
    ByteString wrapped = der(DER_OCTET_STRING, ByteString.copyFrom(key));
    return der(DER_SEQUENCE, version.concat(algorithm).concat(wrapped)).toByteArray();
  }

  private static ByteString der(int tag, ByteString content) {
    int size = content.size();
    ByteBuffer head = ByteBuffer.allocate(4).put((byte) tag);
    if (size > 0xff) {
      head.put((byte) 0x82).put((byte) (size >> 8));
    } else if (size > 0x7f) {
      head.put((byte) 0x81);
    }
    return ByteString.copyFrom(head.put((byte) size).flip()).concat(content);
  }
}
