import java.io.BufferedReader;
import java.io.InputStreamReader;
import org.apache.pulsar.metadata.api.MetadataStoreConfig;
import org.apache.pulsar.metadata.api.extended.MetadataStoreExtended;

/**
 * Prints a store's events, and for each line of its input the cached children of that path. Usage:
 * CacheReader URL
 */
public final class CacheReader {
  public static void main(String[] arguments) throws Exception {
    var config = MetadataStoreConfig.builder().build();
    try (var store = MetadataStoreExtended.create(arguments[0], config)) {
      store.registerSessionListener(event -> System.out.println("session " + event));
      store.registerListener(change ->
          System.out.println("notified " + change.getType() + " " + change.getPath()));
      System.out.println("ready");
      new BufferedReader(new InputStreamReader(System.in)).lines()
          .forEach(path -> System.out.println("children " + store.getChildren(path).join()));
    }
  }
}
