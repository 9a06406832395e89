package kvorum.client;

import java.nio.file.Path;

/**
 * Who the client is and whom it trusts, as PEM files. They are read again for each connection.
 *
 * @param certificate the client's own first, then those between it and its CA
 * @param key PKCS #8, or OpenSSL's forms for RSA and EC; without a passphrase
 * @param authorities the CAs of the controllers
 * @param serverName looked for in the controllers' certificates; empty: the endpoint's host
 */
public record TlsOptions(Path certificate, Path key, Path authorities, String serverName) {
  /** For a folder with tls.crt, tls.key and ca.crt. */
  public static TlsOptions in(Path folder) {
    return new TlsOptions(
        folder.resolve("tls.crt"), folder.resolve("tls.key"), folder.resolve("ca.crt"), "");
  }

  public TlsOptions withServerName(String name) {
    return new TlsOptions(certificate, key, authorities, name);
  }
}
