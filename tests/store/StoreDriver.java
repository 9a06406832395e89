import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.protobuf.ByteString;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executors;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import kvorum.client.Batch;
import kvorum.client.Committed;
import kvorum.client.ControllerClient;
import kvorum.client.DeleteOptions;
import kvorum.client.Endpoints;
import kvorum.client.EntryEvent;
import kvorum.client.Kvorum;
import kvorum.client.KvorumException;
import kvorum.client.Lookup;
import kvorum.client.MetadataWatcher;
import kvorum.client.Page;
import kvorum.client.PutOptions;
import kvorum.client.Range;
import kvorum.client.ScanOptions;
import kvorum.client.StoredEntry;
import kvorum.client.Transaction;
import kvorum.client.WatchOptions;
import kvorum.v1.Common.Position;

/** Runs calls of the Java library for store_test.py. README.md describes the protocol. */
public final class StoreDriver {
  private static final int MAX_PRINTED_BYTES = 100;
  private static final PrintStream OUTPUT = new PrintStream(System.out, true, UTF_8);
  private static final Map<String, Page> PAGES = new ConcurrentHashMap<>();

  private final String id;
  private final Kvorum kv;

  private StoreDriver(String id, Kvorum kv) {
    this.id = id;
    this.kv = kv;
  }

  public static void main(String[] arguments) {
    Endpoints endpoints = Endpoints.plaintext(arguments[0]);
    if (arguments[1].equals("unary")) {
      endpoints.withoutBatching();
    }
    var kv = Kvorum.using(new ControllerClient(endpoints).withTimeout(Duration.ofSeconds(60)));
    var threads = Executors.newCachedThreadPool();
    new BufferedReader(new InputStreamReader(System.in, UTF_8)).lines().forEach(line -> {
      List<String> words = split(line, " ");
      var call = new StoreDriver(words.get(0), kv.inNamespace(words.get(2)));
      threads.execute(() -> call.serve(words.get(1), words.subList(3, words.size())));
    });
    System.exit(0);
  }

  private void serve(String command, List<String> arguments) {
    try {
      reply("ok", execute(command, arguments));
    } catch (RuntimeException e) {
      Throwable cause = e instanceof CompletionException ? e.getCause() : e;
      reply("error", List.of(cause instanceof KvorumException known ? known.reason() : "", cause));
    }
  }

  private List<?> execute(String command, List<String> words) {
    return switch (command) {
      case "put" -> List.of(put(words));
      case "update" -> List.of(update(words));
      case "get" -> kv.get(words.get(0))
          .map(entry -> List.of(entry.value(), entry.version())).orElse(List.of());
      case "stat" -> kv.stat(words.get(0)).stream().toList();
      case "delete" -> List.of(delete(words));
      case "get_many" -> getMany(words);
      case "scan" -> scan(words);
      case "count" -> List.of(kv.count(rangeOf(words), words.get(3)));
      case "delete_range" -> List.of(kv.deleteRange(rangeOf(words)));
      case "delete_prefix" -> List.of(kv.deletePrefix(words.get(0)));
      case "commit" -> commit(words);
      case "watch" -> List.of(watch(words).ended().join());
      default -> throw new IllegalArgumentException("unknown command " + command);
    };
  }

  private long put(List<String> words) {
    var options = new PutOptions();
    number(words.get(2)).map(Duration::ofSeconds).ifPresent(options::ttl);
    number(words.get(3)).ifPresent(options::expectedVersion);
    number(words.get(4)).ifPresent(options::expectedWrites);
    return kv.put(words.get(0), valueOf(words.get(1)), options);
  }

  private long update(List<String> words) {
    var options = words.get(1).isEmpty() ? new PutOptions().keepValue() : new PutOptions();
    number(words.get(2)).map(Duration::ofSeconds).ifPresentOrElse(options::ttl, options::keepOwner);
    number(words.get(3)).ifPresent(options::expectedVersion);
    return kv.put(words.get(0), words.get(1), options);
  }

  private boolean delete(List<String> words) {
    var options = new DeleteOptions();
    number(words.get(1)).ifPresent(options::expectedVersion);
    number(words.get(2)).ifPresent(options::expectedWrites);
    return kv.delete(words.get(0), options);
  }

  private List<?> getMany(List<String> keys) {
    Lookup found = kv.getMany(keys);
    List<Object> result = new ArrayList<>(List.of(found.position(), found.isAtomic()));
    keys.forEach(key -> result.add(found.entries().get(key)));
    return result;
  }

  private List<?> scan(List<String> words) {
    var options = new ScanOptions().after(words.get(3)).delimiter(words.get(6));
    number(words.get(4)).map(Long::intValue).ifPresent(options::limit);
    if (words.get(5).equals("1")) {
      options.reverse();
    }
    if (words.get(7).equals("1")) {
      options.keysOnly();
    }
    Page page = kv.scan(rangeOf(words), options);
    PAGES.put(id, page);
    List<Object> result = new ArrayList<>(List.of(page.position(), page.nextAfter()));
    result.addAll(page.entries());
    result.addAll(page.prefixes());
    return result;
  }

  private List<?> commit(List<String> steps) {
    Transaction transaction = kv.transaction();
    for (String text : steps) {
      List<String> step = split(text, ",");
      String key = step.get(1);
      switch (step.get(0)) {
        case "version" -> transaction.requireVersion(key, Long.parseLong(step.get(2)));
        case "writes" -> transaction.requireWrites(key, Long.parseLong(step.get(2)));
        case "unchanged" -> transaction.requireUnchanged(PAGES.get(key));
        case "put" -> number(step.get(3)).map(Duration::ofSeconds).ifPresentOrElse(
            ttl -> transaction.put(key, valueOf(step.get(2)), ttl),
            () -> transaction.put(key, valueOf(step.get(2))));
        case "delete" -> transaction.delete(key);
        case "delete_range" -> transaction.deleteRange(rangeOf(step.subList(1, step.size())));
        default -> throw new IllegalArgumentException("unknown step " + text);
      }
    }
    Committed done = transaction.commit();
    List<Object> result = new ArrayList<>(List.of(done.position()));
    done.results().forEach(write -> result.add(List.of(
        write.version(), write.createdVersion(), write.writeCount(), write.deletedCount())));
    return result;
  }

  private MetadataWatcher watch(List<String> words) {
    Consumer<Batch> listener = batch -> {
      List<Object> line = new ArrayList<>(List.of(batch.position(), batch.isSnapshot()));
      batch.events().forEach(event -> line.add(event.type() == EntryEvent.Type.PUT
          ? List.of("put", event.entry())
          : List.of("delete", event.entry().key(), event.entry().version())));
      reply("batch", line);
    };
    String key = words.get(0);
    boolean isExact = words.get(1).equals("1");
    if (words.get(2).isEmpty()) {
      return isExact ? kv.watchKeyBatches(key, listener) : kv.watchBatches(key, listener);
    }
    String[] parts = words.get(2).split(":");
    Position since = Position.newBuilder().setGeneration(Long.parseUnsignedLong(parts[0]))
        .setEpoch(Integer.parseInt(parts[1])).setOffset(Long.parseLong(parts[2])).build();
    if (words.get(3).equals("1")) {
      return kv.watchBatches(WatchOptions.prefix(key).since(since).withProgress(), listener);
    }
    return isExact
        ? kv.watchKeyBatches(key, since, listener)
        : kv.watchBatches(key, since, listener);
  }

  private void reply(String kind, List<?> items) {
    OUTPUT.println(id + " " + kind
        + items.stream().map(item -> " " + show(item)).collect(Collectors.joining()));
  }

  private static String show(Object item) {
    if (item instanceof List<?> parts) {
      return parts.stream().map(StoreDriver::show).collect(Collectors.joining(","));
    }
    if (item instanceof StoredEntry entry) {
      return show(List.of(entry.key(), entry.value(), entry.version(), entry.createdVersion(),
          entry.writeCount(), entry.createdMs(), entry.modifiedMs(), entry.expires()));
    }
    if (item instanceof Position at) {
      return Long.toUnsignedString(at.getGeneration()) + ":" + at.getEpoch() + ":" + at.getOffset();
    }
    if (item instanceof ByteString value) {
      return value.size() > MAX_PRINTED_BYTES
          ? (char) value.byteAt(0) + "*" + value.size()
          : show(value.toStringUtf8());
    }
    if (item instanceof Boolean flag) {
      return flag ? "1" : "0";
    }
    return item == null || item.equals("") ? "-" : item.toString();
  }

  private static List<String> split(String text, String separator) {
    return Arrays.stream(text.split(separator)).map(word -> word.equals("-") ? "" : word).toList();
  }

  private static Optional<Long> number(String word) {
    return word.isEmpty() ? Optional.empty() : Optional.of(Long.parseLong(word));
  }

  private static String valueOf(String word) {
    return word.startsWith("*", 1)
        ? word.substring(0, 1).repeat(Integer.parseInt(word.substring(2)))
        : word;
  }

  private static Range rangeOf(List<String> words) {
    return new Range(words.get(0), words.get(1), words.get(2));
  }
}
