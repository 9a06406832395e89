import static java.nio.charset.StandardCharsets.UTF_8;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import org.apache.pulsar.metadata.api.GetResult;
import org.apache.pulsar.metadata.api.MetadataStoreConfig;
import org.apache.pulsar.metadata.api.Stat;
import org.apache.pulsar.metadata.api.extended.CreateOption;
import org.apache.pulsar.metadata.api.extended.MetadataStoreExtended;

/** Runs calls.txt, and prints "row NAME: RESULTS" for each row. Usage: CallTable URL FILE */
public final class CallTable {
  private CallTable() {}

  public static void main(String[] arguments) throws Exception {
    var config = MetadataStoreConfig.builder().build();
    try (var store = MetadataStoreExtended.create(arguments[0], config);
        var other = MetadataStoreExtended.create(arguments[0], config)) {
      for (String row : Files.readAllLines(Path.of(arguments[1]))) {
        if (!row.isEmpty() && !row.startsWith("#")) {
          String[] parts = row.split(": |; differs because ");
          String parent = "/" + parts[0].replaceAll("\\W", "-");
          System.out.println("row " + parts[0] + ": " + run(store, other, parent, parts[1]));
        }
      }
    }
    System.exit(0);
  }

  private static List<String> run(
      MetadataStoreExtended store, MetadataStoreExtended other, String parent, String calls) {
    store.put(parent, new byte[0], Optional.empty()).join();
    List<CompletableFuture<String>> results = new ArrayList<>();
    for (String call : calls.split("; ")) {
      String[] words = call.replaceAll("^other | &$", "").split(" ");
      var result = start(call.startsWith("other ") ? other : store, parent, words)
          .handle((value, failure) -> failure == null ? String.valueOf(value) : nameOf(failure));
      results.add(result);
      if (!call.endsWith("&")) {
        result.join();
      }
    }
    return results.stream().map(CompletableFuture::join).toList();
  }

  private static CompletableFuture<?> start(
      MetadataStoreExtended store, String parent, String[] words) {
    String path = parent + "/" + words[1];
    Optional<Long> version =
        words.length > 2 ? Optional.of(Long.parseLong(words[2])) : Optional.empty();
    byte[] data = words[0].getBytes(UTF_8);
    return switch (words[0]) {
      case "get" -> store.get(path).thenApply(found -> found.map(CallTable::describe));
      case "exists" -> store.exists(path);
      case "children" -> store.getChildren(path);
      case "delete" -> store.delete(path, version);
      case "put" -> store.put(path, data, version).thenApply(CallTable::describe);
      case "ephemeral" -> store.put(path, data, version, EnumSet.of(CreateOption.Ephemeral))
          .thenApply(CallTable::describe);
      default -> throw new IllegalArgumentException("unknown call " + words[0]);
    };
  }

  private static String describe(GetResult node) {
    return "'" + new String(node.getValue(), UTF_8) + "' " + describe(node.getStat());
  }

  private static String describe(Stat stat) {
    String owner = !stat.isEphemeral() ? "" : stat.isCreatedBySelf() ? " own" : " foreign";
    return "v" + stat.getVersion() + owner;
  }

  private static String nameOf(Throwable failure) {
    return (failure instanceof CompletionException ? failure.getCause() : failure)
        .getClass().getSimpleName();
  }
}
