package kvorum.pulsar;

import java.lang.reflect.Modifier;
import java.util.Arrays;
import java.util.List;
import java.util.stream.Stream;
import org.apache.pulsar.metadata.api.MetadataStore;
import org.apache.pulsar.metadata.api.MetadataStoreConfig;
import org.apache.pulsar.metadata.api.MetadataStoreException;
import org.apache.pulsar.metadata.impl.AbstractMetadataStore;

/** Adapts to the base class of the installed Pulsar, which changes even in patch releases. */
final class PulsarRelease {
  private static final String SUPPORTED = "4.0.1 to 4.0.8, 4.2.4 and 5.0.2";

  private PulsarRelease() {}

  /** The store takes over the connection. */
  static MetadataStore openStore(Connection connection, Sequences sequences,
      MetadataStoreConfig config) throws MetadataStoreException {
    requireAllMethods();
    try {
      String name = config.getMetadataStoreName();
      var telemetry = config.getOpenTelemetry();
      var store = switch (constructorArity()) {
        case 2 -> new KvorumMetadataStore(name, telemetry);
        case 3 -> new KvorumMetadataStore(name, telemetry, config.getNodeSizeStats());
        default -> new KvorumMetadataStore(
            name, telemetry, config.getNodeSizeStats(), config.getNumSerDesThreads());
      };
      store.start(connection, sequences, config.getSynchronizer());
      return MetadataStore.class.cast(store);
    } catch (LinkageError e) {
      throw unsupported(e.toString());
    }
  }

  private static int constructorArity() {
    return Arrays.stream(AbstractMetadataStore.class.getDeclaredConstructors())
        .mapToInt(constructor -> constructor.getParameterCount()).max().orElse(0);
  }

  /** Otherwise a missing method would fail only at its first call. */
  private static void requireAllMethods() throws MetadataStoreException {
    List<?> missing = Stream.concat(Arrays.stream(AbstractMetadataStore.class.getDeclaredMethods()),
            Arrays.stream(KvorumMetadataStore.class.getMethods()))
        .filter(method -> Modifier.isAbstract(method.getModifiers()))
        .filter(method -> !isImplemented(method.getName(), method.getParameterTypes())).toList();
    if (!missing.isEmpty()) {
      throw unsupported("it needs " + missing.get(0));
    }
  }

  private static boolean isImplemented(String name, Class<?>[] parameters) {
    try {
      KvorumMetadataStore.class.getDeclaredMethod(name, parameters);
      return true;
    } catch (NoSuchMethodException e) {
      return false;
    }
  }

  private static MetadataStoreException unsupported(String detail) {
    return new MetadataStoreException("Kvorum's provider does not work with this Pulsar ("
        + detail + "); it supports Pulsar " + SUPPORTED);
  }
}
