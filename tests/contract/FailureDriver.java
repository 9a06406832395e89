import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Scanner;
import java.util.concurrent.CompletionException;
import kvorum.client.BrokerOptions;
import kvorum.client.BrokerSession;
import kvorum.client.ClientSession;
import kvorum.client.ControllerClient;
import kvorum.client.Endpoints;
import kvorum.client.Kvorum;
import kvorum.client.KvorumException;
import kvorum.client.MetadataCache;
import kvorum.client.MetadataWatcher;
import kvorum.client.Node;
import kvorum.client.NodeOptions;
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

  private static void report(String operation, String addresses, String seconds) {
    String result = "fail";
    try (var endpoints = Endpoints.plaintext(addresses)) {
      runUntilFailure(new ControllerClient(endpoints).withTimeout(LONG), operation,
          Duration.ofSeconds(Long.parseLong(seconds)));
    } catch (KvorumException e) {
      boolean isUnknown =
          operation.matches("write|voter") && e.outcome() == KvorumException.Outcome.UNKNOWN;
      result = (isUnknown ? "unknown " : "fail ") + e.getMessage();
    } catch (CompletionException e) {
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
