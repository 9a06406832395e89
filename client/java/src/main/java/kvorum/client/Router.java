package kvorum.client;

import io.grpc.Status.Code;
import java.util.List;
import java.util.Optional;
import java.util.zip.CRC32;
import kvorum.v1.Quorum.DescribeClusterRequest;
import kvorum.v1.Stream.SubscribeFilter;
import kvorum.v1.Stream.SubscribeRequest;

/**
 * Maps keys to the nodes that serve them, from a copy of one topic's metadata. The copy can be
 * behind, so a node must check that it owns the partition, and its clients must retry. Thread-safe.
 */
public final class Router implements AutoCloseable {
  private final String name;
  private final MetadataCache cache = new MetadataCache();
  private final MetadataWatcher watcher;

  /** Waits for the first copy, for at most the client's timeout. The topic need not exist yet. */
  public Router(ControllerClient client, String topic) {
    name = topic;
    var header = client.describeCluster(DescribeClusterRequest.getDefaultInstance()).getHeader();
    var filter = SubscribeFilter.newBuilder()
        .addAllKinds(List.of("broker", "topic", "partition"))
        .addTopicNames(topic);
    var request = SubscribeRequest.newBuilder().setSubscriberId("router").setFilter(filter);
    watcher = new MetadataWatcher(client, request.build(), cache).start();
    if (!cache.awaitPosition(header.getApplied(), client.timeout())) {
      watcher.close();
      throw KvorumException.local(
          Code.UNAVAILABLE, "the router received no metadata: " + watcher.progress().lastError());
    }
  }

  /** Returns the CRC-32 of the key modulo the count, as the routers of all languages do. */
  public static int partitionFor(byte[] key, int partitionCount) {
    var crc = new CRC32();
    crc.update(key);
    return (int) (crc.getValue() % partitionCount);
  }

  /** The result is empty if the topic does not exist. */
  public Optional<Integer> partitionFor(byte[] key) {
    return Optional.ofNullable(cache.snapshot().topics().get(name))
        .map(topic -> partitionFor(key, topic.partitions().size()));
  }

  /** Returns host:port. The result is empty if the key's partition has no leader. */
  public Optional<String> addressFor(byte[] key) {
    MetadataSnapshot snapshot = cache.snapshot();
    return Optional.ofNullable(snapshot.topics().get(name))
        .map(topic -> topic.partitions().get(partitionFor(key, topic.partitions().size())))
        .map(partition -> snapshot.brokers().get(partition.getLeader()))
        .map(leader -> leader.getEndpoints(0))
        .map(endpoint -> withBrackets(endpoint.getHost()) + ":" + endpoint.getPort());
  }

  @Override
  public void close() {
    watcher.close();
  }

  private static String withBrackets(String host) {
    return host.contains(":") && !host.startsWith("[") ? "[" + host + "]" : host;
  }
}
