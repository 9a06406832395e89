import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Scanner;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Executors;
import java.util.stream.IntStream;
import kvorum.client.BrokerOptions;
import kvorum.client.BrokerSession;
import kvorum.client.ClientSession;
import kvorum.client.ControllerClient;
import kvorum.client.Endpoints;
import kvorum.client.Grant;
import kvorum.client.Kvorum;
import kvorum.client.KvorumException;
import kvorum.client.MetadataCache;
import kvorum.client.MetadataWatcher;
import kvorum.client.Node;
import kvorum.client.NodeOptions;
import kvorum.client.Range;
import kvorum.client.ScanOptions;
import kvorum.v1.EntryOuterClass.GetEntryRequest;
import kvorum.v1.EntryOuterClass.PutEntryRequest;
import kvorum.v1.Quorum.AddVoterRequest;
import kvorum.v1.Stream.SubscribeRequest;

/** Runs operations of the Java library for failures_test.py, which describes the protocol. */
public final class FailureDriver {
  private static final Duration LONG = Duration.ofSeconds(120);

  private FailureDriver() {}

  private static void repeat(Runnable call) {
    while (true) {
      call.run();
    }
  }

  private static void runUntilFailure(ControllerClient client, String operation, Duration time) {
    switch (operation) {
      case "read", "pair" -> repeat(() -> client.getEntry(GetEntryRequest.getDefaultInstance()));
      case "write" -> repeat(() -> client.putEntry(PutEntryRequest.getDefaultInstance()));
      case "voter" -> repeat(() -> client.addVoter(AddVoterRequest.getDefaultInstance()));
      case "lock" -> Kvorum.using(client).lock("key", LONG).acquire();
      case "session" -> ClientSession.open(client, time, "").lost().join();
      case "watch" -> Kvorum.using(client).watch("key", event -> { }).ended().join();
      case "replica" -> {
        var request = SubscribeRequest.newBuilder().setBrokerId(1).build();
        new MetadataWatcher(client, request, new MetadataCache()).start().ended().join();
      }
      case "node", "lease" -> {
        try (var node = new Node(client, new NodeOptions("localhost:1", "shards"), time)) {
          node.start().ended().join();
        }
      }
      default -> new BrokerSession(client, new BrokerOptions(1), epoch -> { })
          .start().ended().join();
    }
  }

  private static String runCondition(ControllerClient client, String condition) {
    Kvorum kv = Kvorum.using(client);
    switch (condition) {
      case "slow_link" -> kv.put("key", "");
      case "full_link" -> {
        var watches = IntStream.range(0, 4).mapToObj(i -> kv.watch("key", event -> { })).toList();
        kv.put("key", "");
        watches.forEach(MetadataWatcher::close);
      }
      case "held_link" -> {
        var threads = Executors.newFixedThreadPool(8);
        IntStream.range(0, 80)
            .mapToObj(i -> CompletableFuture.runAsync(() -> kv.put("key", ""), threads))
            .toList().forEach(CompletableFuture::join);
        threads.shutdown();
      }
      case "many_keys" -> kv.getMany(IntStream.range(0, 1001).mapToObj(String::valueOf).toList());
      case "zero_limit" -> kv.scan(Range.all(), new ScanOptions().limit(0));
      case "minus_load", "nan_load" -> {
        try (var node = new Node(client, new NodeOptions("localhost:1", "shards"), LONG)) {
          node.addLoad(new Grant("shards", 0, 1), condition.equals("nan_load") ? Double.NaN : -1);
        }
      }
      default -> {
        return "absent";
      }
    }
    return "ok";
  }

  private static void report(String operation, String addresses, String seconds) {
    String result = "fail";
    try (var endpoints = Endpoints.plaintext(addresses)) {
      var client = new ControllerClient(endpoints);
      var time = Duration.ofSeconds(Long.parseLong(seconds));
      if (operation.contains("_")) {
        result = runCondition(client.withTimeout(time), operation);
      } else {
        runUntilFailure(client.withTimeout(LONG), operation, time);
      }
    } catch (KvorumException e) {
      boolean isUnknown =
          operation.matches("write|voter") && e.outcome() == KvorumException.Outcome.UNKNOWN;
      result = (isUnknown ? "unknown " : "fail ") + e.getMessage();
    } catch (CompletionException | IllegalArgumentException e) {
      result = "fail " + e.getMessage();
    }
    System.out.print(addresses + " " + result + "\n");
  }

  public static void main(String[] args) {
    var input = new Scanner(System.in, StandardCharsets.UTF_8);
    while (input.hasNextLine()) {
      String[] words = input.nextLine().split(" ");
      new Thread(() -> report(words[0], words[1], words[2])).start();
    }
  }
}
