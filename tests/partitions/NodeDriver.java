import io.grpc.ManagedChannelBuilder;
import java.io.File;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Scanner;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Collectors;
import kvorum.client.BasicNode;
import kvorum.client.ControllerClient;
import kvorum.client.Endpoints;
import kvorum.client.Grant;
import kvorum.client.HeldLock;
import kvorum.client.Kvorum;
import kvorum.client.Node;
import kvorum.client.NodeOptions;
import kvorum.client.ReplicatedNode;
import kvorum.client.Router;
import kvorum.client.Shard;
import kvorum.v1.EntryOuterClass.PutEntryRequest;
import kvorum.v1.EntryServiceGrpc;

/** Runs the Java library's nodes for fleet.py, which describes the protocol. */
public final class NodeDriver {
  private final ControllerClient client;
  private final ReplicatedNode counters;
  private final Node shards;
  private final Map<String, Long> delays = new ConcurrentHashMap<>();
  private final Map<Integer, CompletableFuture<Void>> hangs = new ConcurrentHashMap<>();
  private volatile int refused = -1;
  private volatile CompletableFuture<Void> mayClose = CompletableFuture.completedFuture(null);

  /** Runs the commands that use no node. */
  private static final class Entries {
    private final Kvorum client;
    private final Duration ttl;
    private final EntryServiceGrpc.EntryServiceBlockingStub stub;
    private HeldLock lock;

    Entries(Endpoints endpoints, Duration timeout) {
      client = Kvorum.using(new ControllerClient(endpoints).withTimeout(timeout));
      ttl = timeout;
      stub = EntryServiceGrpc.newBlockingStub(
          ManagedChannelBuilder.forTarget(endpoints.configured().get(0)).usePlaintext().build());
    }

    List<Long> answer(String[] words) {
      long start = System.nanoTime();
      if (words[0].equals("lock")) {
        lock = client.lock(words[1] + "-lock", ttl).acquire();
        client.watch(words[1], event -> emit("saw", List.of(event.text())));
      } else if (words[0].equals("put")) {
        client.guardedBy(lock).put(words[1], words[2]);
      } else if (words[1].equals("library")) {
        client.put("timed", "");
      } else {
        stub.put(PutEntryRequest.newBuilder().setKey("timed").build());
      }
      return List.of(System.nanoTime() - start);
    }
  }

  private NodeDriver(
      ControllerClient client, int id, String address, Duration lease, String traits) {
    this.client = client;
    counters = new ReplicatedNode(client, options(id + 100, address, "counters")).start();
    NodeOptions options = options(traits.contains("ephemeral") ? -1 : id, address, "shards")
        .name("node-" + id)
        .concurrency(traits.contains("concurrent") ? 4 : 1)
        .prepareTimeout(lease)
        .stopTimeout(lease)
        .capacity(Double.parseDouble(System.getenv().getOrDefault("NODE_CAPACITY", "0")))
        .onCancelled(shard -> emit("cancelled", List.of(shard.partition())));
    if (traits.contains("prepares")) {
      options.onPrepare(this::prepare);
    }
    if (System.getenv("NODE_WITNESS") != null) {
      options.witness(Path.of(System.getenv("NODE_WITNESS")));
    }
    shards = new Node(client, options, lease);
    shards.start();
  }

  private void hang(int partition) {
    hangs.getOrDefault(partition, CompletableFuture.completedFuture(null)).join();
  }

  private void prepare(Shard shard) {
    hang(shard.partition());
    work("prepare", shard.topic());
    emit("prepared", List.of(shard.partition()));
    if (shard.partition() == refused) {
      throw new IllegalStateException("the test refuses this partition");
    }
  }

  private static void emit(String kind, Collection<?> words) {
    System.out.print(
        words.stream().map(String::valueOf).collect(Collectors.joining(" ", kind + " ", "\n")));
  }

  private void work(String callback, String topic) {
    try {
      if (topic.equals("shards") && delays.getOrDefault(callback, 0L) > 0) { // sleep(0) yields
        Thread.sleep(delays.get(callback));
      }
    } catch (InterruptedException e) {
      throw new IllegalStateException(e);
    }
  }

  private NodeOptions options(int id, String address, String topic) {
    return new NodeOptions(id, address, topic).onGained(grant -> {
      if (grant.partition() == refused) {
        throw new IllegalStateException("the test refuses this partition");
      }
      emit("gained", List.of(topic, grant.partition(), grant.token(), System.nanoTime()));
      if (topic.equals("shards")) {
        shards.lossOf(grant)
            .thenRun(() -> emit("ended", List.of(grant.token(), System.nanoTime())));
        hang(grant.partition());
      }
      work("gained", topic);
    }).onLost(grant -> {
      mayClose.join();
      work("lost", topic);
      emit("lost", List.of(topic, grant.partition(), grant.token(), System.nanoTime()));
    });
  }

  private Collection<?> answer(String[] words) throws IOException {
    return switch (words[0]) {
      case "owned" -> owned(words[1], Integer.parseInt(words[2]));
      case "route" -> route(words[1].getBytes(StandardCharsets.UTF_8));
      case "epoch" -> List.of(counters.epoch());
      case "guard" -> counters.grantOf("counters", 0).map(each -> each.guard().getPartitionLeader())
          .map(each -> List.of(each.getTopicId(), each.getPartitionIndex(), each.getLeaderEpoch()))
          .orElseThrow();
      case "errors" -> List.of(errorOf(shards), errorOf(counters));
      case "key" -> List.of(shards.grantFor("shards", words[1].getBytes(StandardCharsets.UTF_8))
          .map(Grant::partition).orElse(-1));
      case "ready" -> shards.isReady() ? List.of("ready") : List.of();
      case "proven" -> shards.isProven() ? List.of("proven") : List.of();
      case "fork" -> List.of(new ProcessBuilder("true").start().onExit().join().exitValue());
      case "spawn" -> List.of(new ProcessBuilder("sleep", "60").redirectInput(new File("/dev/null"))
          .redirectOutput(ProcessBuilder.Redirect.DISCARD).redirectErrorStream(true).start().pid());
      case "refuse", "hang", "delay", "block", "unblock", "load", "interrupt" -> configure(words);
      default -> report(words);
    };
  }

  private List<?> configure(String[] words) {
    switch (words[0]) {
      case "refuse" -> refused = Integer.parseInt(words[1]);
      case "delay" -> delays.put(words[1], Long.parseLong(words[2]));
      case "hang" -> {
        hangs.values().forEach(hang -> hang.complete(null));
        hangs.put(Integer.parseInt(words[1]), new CompletableFuture<>());
      }
      case "load" -> shards.grantOf("shards", Integer.parseInt(words[1]))
          .ifPresent(grant -> shards.addLoad(grant, Long.parseLong(words[2])));
      case "interrupt" -> {
        Thread.getAllStackTraces().keySet().forEach(Thread::interrupt);
        Thread.interrupted();
        System.gc();
      }
      case "block" -> mayClose = new CompletableFuture<>();
      default -> mayClose.complete(null);
    }
    return List.of();
  }

  private static String errorOf(BasicNode node) {
    return node.ended().handle((unused, cause) -> String.valueOf(cause)).getNow("");
  }

  private List<Long> owned(String topic, int count) {
    BasicNode node = topic.equals("shards") ? shards : counters;
    List<Long> answer = new ArrayList<>(List.of(System.nanoTime()));
    for (int partition = 0; partition < count; partition++) {
      answer.add(node.grantOf(topic, partition).map(Grant::token).orElse(-1L));
    }
    return answer;
  }

  private List<?> route(byte[] key) {
    try (var router = new Router(client, "shards")) {
      return List.of(router.partitionFor(key).orElse(-1), router.addressFor(key).orElse("none"));
    }
  }

  private Set<Integer> report(String[] words) {
    var grant = new Grant("counters", Integer.parseInt(words[1]), Long.parseLong(words[2]));
    int follower = Integer.parseInt(words[3]);
    switch (words[0]) {
      case "caught-up" -> counters.isr().caughtUp(grant, follower, Long.parseLong(words[4]));
      case "lagging" -> counters.isr().lagging(grant, follower);
      case "recovered" -> counters.isr().recovered(grant);
      default -> { }
    }
    return counters.isr().requiredReplicas(grant).orElse(Set.of());
  }

  public static void main(String[] args) throws IOException {
    int port = Integer.parseInt(args[1]);
    try (var listener = new ServerSocket(port, 0, InetAddress.getLoopbackAddress());
        var endpoints = Endpoints.plaintext(args[2])) {
      var driver = new NodeDriver(new ControllerClient(endpoints), Integer.parseInt(args[0]),
          "127.0.0.1:" + listener.getLocalPort(), Duration.ofMillis(Long.parseLong(args[3])),
          args[4]);
      var entries = new Entries(endpoints, Duration.ofMillis(Long.parseLong(args[3])));
      var input = new Scanner(System.in);
      for (String line = input.nextLine(); !line.equals("stop"); line = input.nextLine()) {
        String[] words = line.split(" ");
        emit("=", words[0].matches("lock|put|time") ? entries.answer(words) : driver.answer(words));
      }
      driver.shards.close();
      driver.counters.close();
    }
  }
}
