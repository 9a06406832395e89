package kvorum.client;

import static kvorum.client.Fixtures.PATIENCE;
import static kvorum.client.Fixtures.eventually;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.lang.ref.WeakReference;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;
import kvorum.v1.Quorum.DescribeQuorumRequest;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Futures that a program polls, and callbacks that end the process. */
public class NodeLifecycleTest {
  private static final Duration LEASE = Duration.ofSeconds(30);

  @RegisterExtension final LocalCluster cluster = new LocalCluster();

  @BeforeEach
  public void createTopic() throws Exception {
    cluster.start(1);
    cluster.leader();
    cluster.run("kvorumctl topic create shards --exclusive --partitions 3");
  }

  @Test
  public void unusedFuturesAreFreedAndOthersStillComplete() throws Exception {
    var options = new NodeOptions("localhost:1", "shards");
    var actions = new CountDownLatch(6);
    try (var node = new Node(cluster.client, options, LEASE).start();
        var session = ClientSession.open(cluster.client, LEASE, "")) {
      eventually(() -> node.owns("shards", 0));
      Grant grant = node.grantOf("shards", 0).orElseThrow();
      pollAndAddActions(() -> node.lossOf(grant), actions::countDown);
      pollAndAddActions(node::ended, actions::countDown);
      pollAndAddActions(session::lost, () -> { });
      assertEquals(6, actions.getCount());
    }
    assertTrue(actions.await(PATIENCE.toSeconds(), TimeUnit.SECONDS));
  }

  /** Adds {@code action} in three ways, and keeps none of the futures. */
  private static void pollAndAddActions(
      Supplier<CompletableFuture<Void>> futures, Runnable action) {
    futures.get().thenRun(action);
    CompletableFuture.allOf(futures.get(), futures.get()).thenRun(action);
    var old = futures.get();
    List<WeakReference<?>> unused = new ArrayList<>();
    unused.add(new WeakReference<>(futures.get()));
    unused.add(new WeakReference<>(futures.get().completeOnTimeout(null, 1, TimeUnit.NANOSECONDS)));
    eventually(() -> {
      for (int i = 0; i < 2_000; i++) {
        futures.get().orTimeout(1, TimeUnit.DAYS).cancel(false);
      }
      System.gc();
      return unused.stream().allMatch(future -> future.get() == null);
    });
    assertFalse(old.isDone());
    old.thenRun(action);
  }

  @Test
  public void badCapacitiesWitnessesAndLoadsAreRefused() {
    var options = new NodeOptions("localhost:1", "shards");
    var node = new Node(cluster.client, options, LEASE);
    for (double bad : List.of(-1.0, Double.NaN, Double.POSITIVE_INFINITY)) {
      assertThrows(IllegalArgumentException.class, () -> options.capacity(bad));
      assertThrows(IllegalArgumentException.class, () -> node.addLoad(new Grant("a", 0, 1), bad));
    }
    assertThrows(IllegalArgumentException.class, () -> options.witness(Path.of("a".repeat(200))));
  }

  @Test
  public void exitInOnGainedStillClosesTheOtherPartitions() throws Exception {
    assertEquals(List.of("lost 0", "lost 1"), runUntilExit("onGained"));
    assertFalse(cluster.run("kvorumctl broker list").contains("localhost"));
    var status = cluster.client.describeQuorum(DescribeQuorumRequest.getDefaultInstance());
    assertEquals(1, status.getDataPlane().getServices(0).getCrashCount());
  }

  @Test
  public void exitInEachOnLostEndsTheProcess() throws Exception {
    assertEquals(List.of("lost 0", "lost 1", "lost 2"), runUntilExit("onLost"));
  }

  @Test
  public void exitInAWatchListenerEndsTheProcess() throws Exception {
    runUntilExit("watch");
  }

  /** Returns the sorted output of {@link Exiting}. */
  private List<String> runUntilExit(String place) throws Exception {
    Path output = cluster.path("output");
    var builder = new ProcessBuilder(System.getProperty("java.home") + "/bin/java",
        "-XX:TieredStopAtLevel=1", "-cp", System.getProperty("java.class.path"),
        Exiting.class.getName(), place);
    builder.environment().put("KVORUM_ENDPOINTS", cluster.endpoints());
    builder.environment().put("KVORUM_TLS_DIRECTORY", "");
    Process process = builder.redirectOutput(output.toFile())
        .redirectError(cluster.path("errors").toFile()).start();
    try {
      assertTrue(process.waitFor(PATIENCE.toSeconds(), TimeUnit.SECONDS), "the process hangs");
    } finally {
      process.destroyForcibly();
    }
    assertEquals(3, process.exitValue(), Files.readString(cluster.path("errors")));
    return Files.readAllLines(output).stream().sorted().toList();
  }

  /** Calls System.exit in the callback that its argument names, while hooks close everything. */
  public static final class Exiting {
    private Exiting() {}

    public static void main(String[] args) {
      var gained = new AtomicInteger();
      var options = new NodeOptions("localhost:1", "shards").onGained(grant -> {
        if (gained.incrementAndGet() == 3 && args[0].equals("onGained")) {
          System.exit(3);
        }
      }).onLost(grant -> {
        System.out.println("lost " + grant.partition());
        if (args[0].equals("onLost")) {
          System.exit(3);
        }
      });
      var kvorum = Kvorum.fromEnvironment();
      var node = new Node(kvorum.client(), options, LEASE);
      var watch = kvorum.watch("exit", event -> System.exit(3));
      Runtime.getRuntime().addShutdownHook(new Thread(() -> {
        watch.close();
        node.close();
        kvorum.close();
      }));
      node.start();
      if (args[0].equals("watch")) {
        kvorum.put("exit", "");
      } else if (args[0].equals("onLost")) {
        eventually(() -> gained.get() == 3);
        node.close();
      }
      new CompletableFuture<Void>().join();
    }
  }
}
