package kvorum.client;

import static kvorum.client.Fixtures.getOf;
import static kvorum.client.Fixtures.putOf;

import io.grpc.Status.Code;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import kvorum.v1.Metadata.CommitRequest;
import kvorum.v1.Session.CloseSessionRequest;
import kvorum.v1.Session.ListSessionsRequest;
import kvorum.v1.Session.SessionInfo;

/** The steps of tests/brokers/scenarios.txt. In all methods, w[0] is the verb. */
final class ScenarioSteps implements AutoCloseable {
  final ExecutorService threads = Executors.newCachedThreadPool();
  private final LocalCluster cluster;
  private final CapturedLog log = new CapturedLog();
  private final Map<String, Object> objects = new ConcurrentHashMap<>();
  private final Map<String, BlockingQueue<String>> queues = new ConcurrentHashMap<>();
  private final ServerSocket decoy = new ServerSocket(0, 50, InetAddress.getByName("127.0.0.1"));
  private final AtomicInteger decoyCount = new AtomicInteger();

  ScenarioSteps(LocalCluster cluster) throws IOException {
    this.cluster = cluster;
    threads.submit(() -> {
      while (true) {
        decoy.accept().close();
        decoyCount.incrementAndGet();
      }
    });
  }

  String run(String step) throws Exception {
    try {
      return query(step.split(" ")).toString();
    } catch (KvorumException e) {
      if (e.code() == Code.CANCELLED) {
        return "error closed";
      }
      boolean isUnanswered = Failure.classify(e) == Failure.TRANSIENT
          || e.outcome() == KvorumException.Outcome.UNKNOWN;
      return "error " + (isUnanswered ? "unavailable" : e.reason());
    } catch (IllegalArgumentException e) {
      return "error argument";
    }
  }

  private Object query(String[] w) throws Exception {
    return switch (w[0]) {
      case "join" -> ((Future<?>) objects.get(w[1])).get();
      case "get" -> client(w[1]).get(w[2]).map(KeyValue::text).orElse("none");
      case "delete" -> client(w[1]).delete(w[2]);
      case "delete-prefix" -> client(w[1]).deletePrefix(w.length > 2 ? w[2] : "");
      case "list" -> describe(client(w[1]).list(w[2]));
      case "count" -> client(w[1]).list(w[2]).size();
      case "acquire" -> {
        ClusterLock lock = client(w[2]).lock(w[3], seconds(w[4]));
        yield keep(w[1],
            w[5].equals("forever") ? Optional.of(lock.acquire()) : lock.tryAcquire(seconds(w[5])));
      }
      case "campaign" ->
          keep(w[1], Optional.of(client(w[2]).election(w[3], seconds(w[5])).campaign(w[4])));
      case "held" -> lock(w[1]).isHeld();
      case "next" -> queue(w[1]).take();
      case "warned" -> log.contains(join(w, 1));
      case "sessions" -> sessions().size();
      case "waiters" -> sessions().stream().filter(SessionInfo::getIsWaiting).count();
      case "decoy-attempts" ->
          Integer.parseInt(w[1]) <= decoyCount.get() && decoyCount.get() <= Integer.parseInt(w[2]);
      default -> {
        actOnClient(w);
        yield "ok";
      }
    };
  }

  private void actOnClient(String[] w) throws Exception {
    switch (w[0]) {
      case "start" -> objects.put(w[1], threads.submit(() -> run(join(w, 2))));
      case "connect" -> {
        String endpoints = w.length > 3 ? "127.0.0.1:" + decoy.getLocalPort() : cluster.endpoints();
        ControllerClient client = cluster.connect(Endpoints.plaintext(endpoints));
        objects.put(w[1], client.withTimeout(seconds(w[2])));
      }
      case "close" -> {
        Object named = objects.get(w[1]);
        (named instanceof ControllerClient own ? own.endpoints : (AutoCloseable) named).close();
      }
      case "put" -> client(w[1]).put(w[2], w[3]);
      case "put-if" -> client(w[1]).put(w[2], w[3], w[4].equals("current")
          ? client(w[1]).get(w[2]).orElseThrow().version()
          : Long.parseLong(w[4]));
      case "put-guarded" -> client(w[1]).guardedBy(lock(w[4])).put(w[2], w[3]);
      case "watch" -> {
        Consumer<EntryEvent> listener = event -> queue(w[1])
            .add((lowerCase(event.type()) + " " + event.key() + " " + event.text()).strip());
        objects.put(w[1], w[3].equals("key")
            ? client(w[2]).watch(w[4], listener)
            : client(w[2]).watchPrefix(w[4], listener));
      }
      case "register" -> {
        EphemeralEntry entry = client(w[2]).register(w[3], w[4], seconds(w[5]));
        entry.addStateListener(state -> queue(w[1]).add(lowerCase(state)));
        objects.put(w[1], entry);
      }
      case "set" -> ((EphemeralEntry) objects.get(w[1])).setValue(w[2]);
      case "release" -> lock(w[1]).release();
      case "observe" -> objects.put(w[1], client(w[2]).election(w[3], seconds("10")).observe(
          leader -> queue(w[1]).add(leader.map(who -> who.value().toStringUtf8()).orElse("none"))));
      default -> actOnCluster(w);
    }
  }

  private void actOnCluster(String[] w) throws Exception {
    switch (w[0]) {
      case "freeze", "thaw" -> {
        for (int id = 1; id <= cluster.size(); id++) {
          cluster.signal(id, w[0].equals("freeze") ? "STOP" : "CONT");
        }
      }
      case "kill-leader" -> cluster.kill(cluster.leader());
      case "restart" -> {
        for (int id = 1; id <= cluster.size(); id++) {
          cluster.kill(id);
          cluster.launch(id);
        }
      }
      case "expire" -> cluster.client.closeSession(CloseSessionRequest.newBuilder()
          .setSessionId(cluster.client.getEntry(getOf(w[1])).getEntry().getSessionId()).build());
      case "fill" -> {
        var commit = CommitRequest.newBuilder();
        for (int left = Integer.parseInt(w[2]) - 1; left >= 0; left--) {
          commit.addOperationsBuilder().setPutEntry(putOf(w[1] + left));
          if (left % 500 == 0) {
            cluster.client.commit(commit.build());
            commit.clear();
          }
        }
      }
      default -> throw new AssertionError("unknown step: " + w[0]);
    }
  }

  private String keep(String name, Optional<HeldLock> acquired) {
    acquired.ifPresent(held -> {
      held.addStateListener(state -> queue(name).add(lowerCase(state)));
      objects.put(name, held);
    });
    return acquired.isPresent() ? "held" : "busy";
  }

  private Kvorum client(String name) {
    return Kvorum.using((ControllerClient) objects.get(name));
  }

  private HeldLock lock(String name) {
    return (HeldLock) objects.get(name);
  }

  private BlockingQueue<String> queue(String name) {
    return queues.computeIfAbsent(name, unused -> new LinkedBlockingQueue<>());
  }

  private List<SessionInfo> sessions() {
    return cluster.client.listSessions(ListSessionsRequest.getDefaultInstance()).getSessionsList();
  }

  private static String describe(List<KeyValue> entries) {
    return entries.isEmpty() ? "none" : entries.stream()
        .map(entry -> entry.key() + "=" + entry.text()).collect(Collectors.joining(" "));
  }

  private static String join(String[] words, int first) {
    return String.join(" ", List.of(words).subList(first, words.length));
  }

  private static String lowerCase(Enum<?> value) {
    return value.name().toLowerCase(Locale.ROOT);
  }

  private static Duration seconds(String text) {
    return Duration.parse("PT" + text + "S");
  }

  @Override
  public void close() throws IOException {
    for (Object each : objects.values()) {
      if (each instanceof MetadataWatcher watcher) {
        watcher.close();
      }
    }
    threads.shutdownNow();
    decoy.close();
    log.close();
  }
}
