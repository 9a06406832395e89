package kvorum.client;

import java.net.URI;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;

/** The identity, topics and callbacks of one node. Set them all before creating it. */
public final class NodeOptions {
  final BrokerOptions broker;
  final Set<String> topics;
  Consumer<Grant> onGained = grant -> { };
  Consumer<Grant> onLost = grant -> { };
  Consumer<MetadataSnapshot> onMetadata = snapshot -> { };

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
    broker = new BrokerOptions(id).endpoint("SERVICE", host, parsed.getPort());
    this.topics = Set.copyOf(List.of(topics));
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

  /** It alternates with {@link #onGained} for each partition, and runs on the same thread. */
  public NodeOptions onLost(Consumer<Grant> callback) {
    onLost = callback;
    return this;
  }

  /** It runs on the stream's thread after each commit, which is acknowledged when it returns. */
  public NodeOptions onMetadata(Consumer<MetadataSnapshot> callback) {
    onMetadata = callback;
    return this;
  }

  int id() {
    return broker.registration.getBrokerId();
  }

  boolean serves(String topic) {
    return topics.isEmpty() || topics.contains(topic);
  }
}
