package kvorum.client;

import io.grpc.Deadline;
import io.grpc.StatusRuntimeException;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;
import kvorum.v1.Quorum.ControllerNode;
import kvorum.v1.Quorum.DescribeClusterRequest;
import kvorum.v1.Quorum.DescribeClusterResponse;
import kvorum.v1.QuorumServiceGrpc;

/**
 * Learns the addresses of the voters that are not configured. An address counts only after it has
 * answered for the same cluster and generation, so one that is unreachable from here delays no
 * call. Owned by Endpoints. Thread-safe.
 */
final class MemberFinder {
  private static final Duration SEARCH_INTERVAL = Duration.ofSeconds(10);
  private static final Duration TIMEOUT = Duration.ofSeconds(1);

  private record Identity(String clusterId, long generation) {
    Identity(DescribeClusterResponse cluster) {
      this(cluster.getHeader().getClusterId(), cluster.getHeader().getCommitted().getGeneration());
    }
  }

  private final Endpoints endpoints;
  private volatile List<String> candidates;
  private volatile Identity identity;
  private Deadline nextSearch = Times.after(Duration.ZERO);
  private Worker search;

  MemberFinder(Endpoints endpoints) {
    this.endpoints = endpoints;
    candidates = endpoints.configured();
  }

  /** Returns the configured endpoints and then the learned ones. */
  List<String> candidates() {
    return candidates;
  }

  /** Starts a search in the background, unless the last one is recent. */
  synchronized void refreshIfDue() {
    if (nextSearch.isExpired() && (search == null || search.ended().isDone())) {
      nextSearch = Times.after(SEARCH_INTERVAL);
      search = new Worker("kvorum-members", this::search);
      search.start();
    }
  }

  private void search() {
    List<String> configured = endpoints.configured();
    for (String endpoint : candidates) {
      DescribeClusterResponse cluster = describe(endpoint);
      if (cluster != null && (configured.contains(endpoint) || isKnown(cluster))) {
        if (identity != null && !isKnown(cluster)) {
          endpoints.followLeader(endpoint);
        }
        identity = new Identity(cluster);
        candidates = Stream.concat(configured.stream(), verifyVoters(cluster).stream()).toList();
        return;
      }
    }
  }

  private boolean isKnown(DescribeClusterResponse cluster) {
    return cluster != null && new Identity(cluster).equals(identity);
  }

  private Set<String> verifyVoters(DescribeClusterResponse cluster) {
    Set<String> verified = new TreeSet<>();
    Set<String> seen = new HashSet<>(endpoints.configured());
    Deque<ControllerNode> nodes = new ArrayDeque<>(cluster.getControllersList());
    if (nodes.stream().filter(ControllerNode::getVoter).count() <= seen.size()) {
      return verified;
    }
    while (!nodes.isEmpty()) {
      ControllerNode node = nodes.remove();
      if (node.getVoter() && seen.add(node.getClientEndpoint())) {
        DescribeClusterResponse there = describe(node.getClientEndpoint());
        if (isKnown(there)) {
          verified.add(node.getClientEndpoint());
          nodes.addAll(there.getControllersList()); // a follower may know only the leader's address
        }
      }
    }
    return verified;
  }

  /** Returns null if the endpoint does not answer. */
  private DescribeClusterResponse describe(String endpoint) {
    Deadline deadline = Times.after(TIMEOUT);
    try {
      return QuorumServiceGrpc.newBlockingStub(endpoints.channels.connect(endpoint, deadline))
          .withDeadline(deadline)
          .describeCluster(DescribeClusterRequest.getDefaultInstance());
    } catch (KvorumException | StatusRuntimeException e) {
      return null;
    }
  }
}
