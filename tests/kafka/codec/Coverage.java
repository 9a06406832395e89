import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.Set;
import java.util.TreeSet;
import org.apache.kafka.common.metadata.MetadataRecordType;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.server.common.Feature;
import org.apache.kafka.server.common.MetadataVersion;

/**
 * Checks that omissions.txt names exactly the controller APIs, versions, records and feature levels
 * that Kafka has and Kvorum lacks.
 */
public final class Coverage {
  private final Set<String> supported = new HashSet<>();
  private final Set<String> omitted = new TreeSet<>();

  public static void main(String[] arguments) throws Exception {
    if (!Tool.IS_NEWEST_KAFKA) {
      System.out.println("omissions.txt describes only the newest release");
      return;
    }
    Set<String> omitted = new Coverage().findOmissions();
    Set<String> stale = new TreeSet<>();
    for (String line : Files.readAllLines(Path.of(System.getProperty("omissions")))) {
      if (!line.isBlank() && !line.startsWith("#") && !omitted.remove(line)) {
        stale.add(line);
      }
    }
    omitted.forEach(line -> System.out.println("missing in Kvorum: " + line));
    stale.forEach(line -> System.out.println("listed, but not missing: " + line));
    Tool.check(omitted.isEmpty() && stale.isEmpty(), "omissions.txt is out of date");
  }

  private Set<String> findOmissions() throws Exception {
    for (String line : Tool.lines("codecs")) {
      String[] words = line.split(" ");
      int last = Integer.parseInt(words[words.length - 1]);
      for (int next = words.length == 4 ? Integer.parseInt(words[2]) : last; next <= last; next++) {
        supported.add(words[0] + " " + words[1] + " " + next);
      }
    }
    for (ApiKeys api : ApiKeys.controllerApis()) {
      compare("api", api.id, api.name, api.oldestVersion(), api.latestVersion(false));
    }
    // Kvorum writes one version of each record, so only the newest one matters.
    for (MetadataRecordType type : MetadataRecordType.values()) {
      short newest = type.highestSupportedVersion();
      compare("record", type.id(), type.name(), newest, newest);
    }
    for (Feature feature : Feature.PRODUCTION_FEATURES) {
      String name = feature.featureName();
      compare("feature", name, name, feature.minimumProduction(), feature.latestProduction());
    }
    String name = MetadataVersion.FEATURE_NAME;
    compare("feature", name, name, MetadataVersion.MINIMUM_VERSION.featureLevel(),
        MetadataVersion.latestProduction().featureLevel());
    return omitted;
  }

  /** Adds a line for each range of versions that Kvorum lacks. */
  private void compare(String kind, Object key, String name, int oldest, int newest) {
    int first = oldest;
    for (int version = oldest; version <= newest + 1; version++) {
      if (version > newest || supported.contains(kind + " " + key + " " + version)) {
        if (first < version) {
          String end = first < version - 1 ? "-" + (version - 1) : "";
          omitted.add(kind + " " + name + " " + first + end);
        }
        first = version + 1;
      }
    }
  }
}
