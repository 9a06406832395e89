package kvorum.client;

import java.nio.file.Path;

/**
 * The client's identity and trusted CAs, as PEM files. They are reloaded for each connection.
 *
 * @param certificate the client's certificate, followed by any intermediates
 * @param key PKCS #8, or OpenSSL's forms for RSA and EC; without a passphrase
 * @param authorities the CAs of the controllers
 * @param serverName the name to verify in controller certificates; if empty, the endpoint's host
 */
public record TlsOptions(Path certificate, Path key, Path authorities, String serverName) {
  /** Returns the options for a directory that contains tls.crt, tls.key and ca.crt. */
  public static TlsOptions in(Path folder) {
    return new TlsOptions(
        folder.resolve("tls.crt"), folder.resolve("tls.key"), folder.resolve("ca.crt"), "");
  }

  public TlsOptions withServerName(String name) {
    return new TlsOptions(certificate, key, authorities, name);
  }
}
