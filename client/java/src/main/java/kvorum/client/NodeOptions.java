package kvorum.client;

import java.net.InetAddress;
import java.net.URI;
import java.net.UnixDomainSocketAddress;
import java.net.UnknownHostException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;

/** The identity, topics and callbacks of one node. Set them all before creating it. */
public final class NodeOptions {
  private static final int MAX_CONCURRENCY = 1024;
  private static final double MIN_CAPACITY = 0.001;
  private static final int MAX_CAPACITY = 1_000_000;
  private static final int MAX_SOCKET_PATH_BYTES = 106;

  final BrokerOptions broker;
  final Set<String> topics;
  Consumer<Grant> onGained = grant -> { };
  Consumer<Grant> onLost = grant -> { };
  Consumer<MetadataSnapshot> onMetadata = snapshot -> { };
  Consumer<Shard> onPrepare; // null if there is none
  Consumer<Shard> onCancelled = shard -> { };
  int concurrency = 1;
  Duration prepareTimeout = Duration.ofMinutes(5);
  Duration stopTimeout = Duration.ofSeconds(15);
  double capacity;
  UnixDomainSocketAddress witness; // null if there is none

  /** Describes an ephemeral {@link Node}, whose registration ends with its lease. */
  public NodeOptions(String address, String... topics) {
    this(-1, address, topics);
  }

  /**
   * Takes the broker id, the host:port that routers return, and topics that need not exist yet.
   * Without topics, a {@link ReplicatedNode} serves all replicated ones.
   */
  public NodeOptions(int id, String address, String... topics) {
    URI parsed = Endpoints.parse(address);
    if (!parsed.getAuthority().equals(address)) {
      throw new IllegalArgumentException("the node's address " + address + " is not host:port");
    }
    String host = parsed.getHost().replaceAll("[\\[\\]]", "");
    if (host.matches("[0.:]+")) {
      Worker.LOG.log(System.Logger.Level.WARNING, "the node's address " + address
          + " is a wildcard; give it one that its callers can reach");
    }
    broker = new BrokerOptions(id).endpoint("SERVICE", host, parsed.getPort());
    this.topics = Set.copyOf(List.of(topics));
    broker.registration.addAllTopics(this.topics);
  }

  /** Returns the settings of the broker session, such as the rack and the previous epoch. */
  public BrokerOptions broker() {
    return broker;
  }

  /** If it throws, a {@link Node} declines the partition, and a {@link ReplicatedNode} fails. */
  public NodeOptions onGained(Consumer<Grant> callback) {
    onGained = callback;
    return this;
  }

  /** It alternates with {@link #onGained} for each partition. */
  public NodeOptions onLost(Consumer<Grant> callback) {
    onLost = callback;
    return this;
  }

  /** It runs on the stream's thread after each commit, which is acknowledged when it returns. */
  public NodeOptions onMetadata(Consumer<MetadataSnapshot> callback) {
    onMetadata = callback;
    return this;
  }

  /**
   * It precedes each onGained of a {@link Node}, if possible while the previous owner still serves.
   * If it throws, the node declines the partition. If the topic has standbys, the next callback
   * can follow much later.
   */
  public NodeOptions onPrepare(Consumer<Shard> callback) {
    onPrepare = callback;
    return this;
  }

  /** It takes a prepared partition for which no onGained follows. */
  public NodeOptions onCancelled(Consumer<Shard> callback) {
    onCancelled = callback;
    return this;
  }

  /** Sets the number of partitions whose callbacks can run at once. The default is 1. */
  public NodeOptions concurrency(int count) {
    if (count < 1 || count > MAX_CONCURRENCY) {
      throw new IllegalArgumentException(
          "concurrency is " + count + "; use 1 to " + MAX_CONCURRENCY);
    }
    concurrency = count;
    return this;
  }

  /** Identifies a {@link Node} to operators. The default is the host's name. */
  public NodeOptions name(String name) {
    broker.registration.setName(name);
    return this;
  }

  /** A move is declined if its onPrepare has not returned after this time, by default 5 min. */
  public NodeOptions prepareTimeout(Duration timeout) {
    prepareTimeout = Times.positive("prepareTimeout", timeout);
    return this;
  }

  /** Sets how long a stopping node waits for its successors to get ready, by default 15 s. */
  public NodeOptions stopTimeout(Duration timeout) {
    stopTimeout = Times.positive("stopTimeout", timeout);
    return this;
  }

  /**
   * Sets the size of a {@link Node} relative to the others, such as its number of cores. The
   * default, 0, counts as their mean.
   */
  public NodeOptions capacity(double size) {
    if (size != 0 && !(size >= MIN_CAPACITY && size <= MAX_CAPACITY)) {
      throw new IllegalArgumentException(
          "capacity is " + size + "; use " + MIN_CAPACITY + " to " + MAX_CAPACITY);
    }
    capacity = size;
    return this;
  }

  /**
   * Sets the socket of {@code kvorumctl node witness}, which ends the lease of a {@link Node} as
   * soon as this process has died.
   */
  public NodeOptions witness(Path socket) {
    int length = socket.toString().getBytes(StandardCharsets.UTF_8).length;
    if (length == 0 || length > MAX_SOCKET_PATH_BYTES) {
      throw new IllegalArgumentException("witness is '" + socket
          + "'; use a socket's path of 1 to " + MAX_SOCKET_PATH_BYTES + " bytes");
    }
    witness = UnixDomainSocketAddress.of(socket);
    return this;
  }

  NodeOptions withDefaultName() {
    if (!broker.registration.getName().isEmpty()) {
      return this;
    }
    try {
      return name(InetAddress.getLocalHost().getHostName());
    } catch (UnknownHostException e) {
      return name(broker.registration.getEndpoints(0).getHost());
    }
  }

  int id() {
    return broker.registration.getBrokerId();
  }

  boolean serves(String topic) {
    return topics.isEmpty() || topics.contains(topic);
  }
}
