package kvorum.client;

import io.grpc.Deadline;
import io.grpc.ManagedChannel;
import java.lang.ref.Cleaner;
import java.net.URI;
import java.net.URISyntaxException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;

/**
 * Holds the connections to a cluster's controllers, maps nodes to endpoints, and chooses the
 * endpoint to try next. Owned by the application, which must close it after all its users.
 * Thread-safe.
 */
public final class Endpoints implements AutoCloseable {
  static final int MAX_COUNT = 64;
  private static final int DEFAULT_PORT = 7400;
  /** How long one controller may take to connect before the next is tried. */
  private static final Duration CONNECT_SLICE = Duration.ofMillis(300);
  private static final int NOBODY = -1;
  private static final Cleaner CLEANER = Cleaner.create();

  final Channels channels;
  final OpenSessions sessions = new OpenSessions();
  final ServedMethods served = new ServedMethods();
  private final List<String> configured;
  /** The node that last answered at each endpoint. Untried endpoints are absent. */
  private final Map<String, Integer> nodes = new HashMap<>();
  private final Map<String, OutageLog> outages = new HashMap<>();
  private final Map<String, CompletableFuture<ManagedChannel>> connecting = new HashMap<>();
  private final Map<String, Batcher> batchers = new HashMap<>();
  private final MemberFinder members;
  private boolean batches = true;
  private boolean discoversMembers = true;
  private String leader = "";
  private int turn;

  private Endpoints(String text, TlsOptions tls) {
    // An env file leaves quotes and line ends in a variable.
    configured = Arrays.stream(text.split(","))
        .map(item -> item.replaceAll("^[\\s\"']+|[\\s\"']+$", ""))
        .filter(item -> !item.isEmpty())
        .map(item -> parse(item).getAuthority())
        .distinct()
        .toList();
    if (configured.isEmpty() || configured.size() > MAX_COUNT) {
      throw new IllegalArgumentException(configured.size() + " endpoints given; name 1 to "
          + MAX_COUNT + " as host:port,host:port");
    }
    channels = new Channels(tls);
    members = new MemberFinder(this);
    CLEANER.register(this, channels::close); // in case the application never closes them
  }

  /**
   * Uses plaintext connections to "host:port,host:port". The default port is 7400.
   *
   * @throws IllegalArgumentException if the list is malformed
   */
  public static Endpoints plaintext(String endpoints) {
    return new Endpoints(endpoints, null);
  }

  /**
   * Uses mutual TLS for every connection, including those that follow a leader hint.
   *
   * @throws IllegalArgumentException if the list is malformed or the files do not match
   */
  public static Endpoints tls(String endpoints, TlsOptions options) {
    return new Endpoints(endpoints, Objects.requireNonNull(options));
  }

  /**
   * Uses KVORUM_ENDPOINTS, or localhost:7400 if that is unset or empty. A non-empty
   * KVORUM_TLS_DIRECTORY turns on mutual TLS.
   *
   * @throws IllegalArgumentException if the list is malformed or the files do not match
   */
  public static Endpoints fromEnvironment() {
    return fromEnvironment(System.getenv());
  }

  static Endpoints fromEnvironment(Map<String, String> variables) {
    String endpoints = variables.getOrDefault("KVORUM_ENDPOINTS", "");
    String directory = variables.getOrDefault("KVORUM_TLS_DIRECTORY", "");
    return new Endpoints(endpoints.isEmpty() ? "localhost" : endpoints,
        directory.isEmpty() ? null : TlsOptions.in(Path.of(directory)));
  }

  /** Turns off the search for voters that are not configured. Call it before the first use. */
  public synchronized Endpoints withoutMemberDiscovery() {
    discoversMembers = false;
    return this;
  }

  /** Sends each later call as its own RPC, also while many calls overlap. */
  public synchronized Endpoints withoutBatching() {
    batches = false;
    return this;
  }

  public List<String> configured() {
    return configured;
  }

  /** Reports open sessions and locks as lost, waits for their listeners, and releases them. */
  @Override
  public void close() {
    if (sessions.close()) {
      channels.close();
    }
  }

  static URI parse(String endpoint) {
    String whole = endpoint.matches(".*:[0-9]+") ? endpoint : endpoint + ":" + DEFAULT_PORT;
    String fault = "endpoint \"" + KvorumException.oneLine(endpoint)
        + "\" is not host:port with a port of 1 to 65535"
        + (endpoint.contains("_") ? "; gRPC for Java takes no '_' in a host's name" : "");
    try {
      URI address = new URI("//" + whole);
      int port = address.getPort();
      if (port < 1 || port > 65535 || !whole.equals(address.getHost() + ":" + port)) {
        throw new IllegalArgumentException(fault);
      }
      return address;
    } catch (URISyntaxException e) {
      throw new IllegalArgumentException(fault, e);
    }
  }

  /** Connects to one of several endpoints, using only a slice of the remaining time. */
  ManagedChannel connectInTurn(String endpoint, Deadline deadline) {
    try {
      var channel = channels.connect(endpoint, deadline.minimum(Times.after(CONNECT_SLICE)));
      outageOf(endpoint).succeeded();
      return channel;
    } catch (KvorumException e) {
      noteNode(endpoint, NOBODY);
      if (Failure.classify(e) == Failure.TRANSIENT) {
        outageOf(endpoint).failed(e.getMessage());
      }
      throw e;
    }
  }

  /** Like {@link #connectInTurn}, on one thread for all who wait for this endpoint. */
  CompletableFuture<ManagedChannel> connectInTurnAsync(String endpoint) {
    ManagedChannel channel = channels.ifConnected(endpoint);
    if (channel != null) {
      return CompletableFuture.completedFuture(channel);
    }
    synchronized (this) {
      connecting.values().removeIf(CompletableFuture::isDone);
      return connecting.computeIfAbsent(endpoint, unused -> CompletableFuture.supplyAsync(
          () -> connectInTurn(endpoint, Times.after(CONNECT_SLICE)), Threads.BLOCKING));
    }
  }

  /** Returns null if batching is off. */
  synchronized Batcher batcherOf(String endpoint) {
    if (batchers.size() >= 2 * MAX_COUNT) {
      batchers.keySet().retainAll(configured);
    }
    return batches ? batchers.computeIfAbsent(endpoint, unused -> new Batcher()) : null;
  }

  private synchronized OutageLog outageOf(String endpoint) {
    if (outages.size() >= 2 * MAX_COUNT) {
      outages.keySet().retainAll(configured);
    }
    return outages.computeIfAbsent(endpoint, name -> new OutageLog("connect to " + name));
  }

  /** Cycles through the configured endpoints and then the learned ones. */
  String inTurn(int index) {
    List<String> all = members.candidates();
    return all.get(Math.floorMod(index, all.size()));
  }

  /** Returns the last known leader, or otherwise the next endpoint in turn. */
  synchronized String preferred() {
    return leader.isEmpty() ? inTurn(turn) : leader;
  }

  synchronized void followLeader(String endpoint) {
    leader = endpoint;
  }

  boolean hasOneAddress() {
    return members.candidates().size() == 1;
  }

  boolean isCandidate(String endpoint) {
    return members.candidates().contains(endpoint);
  }

  synchronized void avoid(String endpoint) {
    if (inTurn(turn).equals(endpoint)) {
      turn++;
    }
    if (leader.equals(endpoint)) {
      leader = "";
    }
  }

  synchronized void noteNode(String endpoint, int nodeId) {
    if (nodes.size() >= 2 * MAX_COUNT) {
      nodes.keySet().retainAll(configured);
    }
    nodes.put(endpoint, nodeId);
    if (discoversMembers && nodeId != NOBODY) {
      members.refreshIfDue();
    }
  }

  /**
   * Returns the endpoint to try for the leader that {@code error}, from {@code endpoint}, names.
   */
  String leaderNamedBy(String endpoint, KvorumException error) {
    if (error.isFromController()) {
      noteNode(endpoint, error.nodeId("node_id"));
    }
    return locate(error.nodeId("leader_id"), error.details().getOrDefault("leader_endpoint", ""));
  }

  /**
   * Returns the endpoint to try for a node, or an empty string. An advertised address may be
   * unreachable from here (containers, NAT), so configured endpoints go first: the one where the
   * node answered, then untried ones.
   */
  synchronized String locate(int nodeId, String advertised) {
    if (nodeId < 0) {
      return advertised;
    }
    for (String endpoint : configured) {
      if (nodes.getOrDefault(endpoint, NOBODY) == nodeId) {
        return endpoint;
      }
    }
    int there = nodes.getOrDefault(advertised, NOBODY);
    if (there == nodeId || there == NOBODY && configured.contains(advertised)) {
      return advertised;
    }
    return configured.stream()
        .filter(endpoint -> !nodes.containsKey(endpoint))
        .findFirst()
        .orElse(there == NOBODY ? advertised : "");
  }
}
