package kvorum.pulsar;

import java.nio.file.Path;
import java.time.Duration;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import kvorum.client.Endpoints;
import kvorum.client.KvorumException;
import kvorum.client.TlsOptions;
import org.apache.pulsar.metadata.api.MetadataStore;
import org.apache.pulsar.metadata.api.MetadataStoreConfig;
import org.apache.pulsar.metadata.api.MetadataStoreException;
import org.apache.pulsar.metadata.api.MetadataStoreProvider;

/**
 * Opens URLs of the form {@code kvorum://HOST:PORT,HOST:PORT/NAMESPACE?tls=DIRECTORY}. Pulsar loads
 * this class if the system property {@code pulsar.metadatastore.providers} names it.
 */
public final class KvorumMetadataStoreProvider implements MetadataStoreProvider {
  private static final Pattern URL =
      Pattern.compile("kvorum://([^/?]+)/([A-Za-z0-9._-]{1,64})(?:\\?tls=(.+))?");

  @Override
  public String urlScheme() {
    return "kvorum";
  }

  @Override
  public MetadataStore create(String url, MetadataStoreConfig config, boolean enableSessionWatcher)
      throws MetadataStoreException {
    Matcher parts = URL.matcher(url);
    if (!parts.matches()) {
      throw new MetadataStoreException("the URL " + url
          + " must have the form kvorum://HOST:PORT,HOST:PORT/NAMESPACE[?tls=DIRECTORY]");
    }
    Endpoints endpoints = null;
    Connection connection = null;
    try {
      endpoints = parts.group(3) == null
          ? Endpoints.plaintext(parts.group(1))
          : Endpoints.tls(parts.group(1), TlsOptions.in(Path.of(parts.group(3))));
      var timeout = Duration.ofMillis(config.getSessionTimeoutMillis());
      connection = new Connection(endpoints, parts.group(2), timeout);
      return PulsarRelease.openStore(connection, new Sequences(connection.entries()), config);
    } catch (KvorumException | MetadataStoreException | IllegalArgumentException
        | IllegalStateException e) {
      if (connection != null) {
        connection.abandon();
      }
      if (endpoints != null) {
        endpoints.close();
      }
      throw new MetadataStoreException("cannot open " + url + ": " + e.getMessage(), e);
    }
  }
}
