package kvorum.client;

import io.grpc.Deadline;
import io.grpc.Status.Code;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import kvorum.v1.Broker.ClaimPartitionsRequest;
import kvorum.v1.Broker.ClaimPartitionsResponse;
import kvorum.v1.Broker.PartitionClaim;
import kvorum.v1.Error.ErrorReason;

/** Calls ClaimPartitions, and passes the results to the node's Ownership. Thread-safe. */
final class LeaseKeeper {
  private final ControllerClient client;
  private final BasicNode node;
  private final Duration lease;
  private final Set<Long> declined = ConcurrentHashMap.newKeySet();
  private volatile Deadline leaveBy;
  private boolean isDue;

  // Only for the thread that calls run.
  private final Backoff pauses = new Backoff(4, 100);
  private final OutageLog outage = new OutageLog("renew the lease");
  private long highestToken;

  LeaseKeeper(ControllerClient client, BasicNode node, Duration lease) {
    // The timeout is short, so that a frozen leader leaves time to find its successor.
    this.client = client.withTimeout(Times.max(lease.dividedBy(6), Duration.ofMillis(500)));
    this.node = node;
    this.lease = lease;
  }

  /** Makes the next call start immediately. */
  synchronized void wake() {
    isDue = true;
    notifyAll();
  }

  void decline(long token) {
    declined.add(token);
  }

  /** Makes {@link #run} return once all claims are released, or the lease has ended. */
  void leave() {
    leaveBy = Times.after(lease);
    wake();
  }

  void run() {
    for (Duration pause = synchronize(); pause != null; pause = synchronize()) {
      synchronized (this) {
        Times.await(this, Times.after(pause), () -> isDue);
        isDue = false;
      }
      if (leaveBy != null && (leaveBy.isExpired() || node.epoch() < 0)) {
        return;
      }
    }
  }

  private ClaimPartitionsRequest nextRequest() {
    List<Long> held = node.ownership.heldTokens();
    Set<Long> failed = Set.copyOf(declined);
    return ClaimPartitionsRequest.newBuilder()
        .setBrokerId(node.options.id())
        .setBrokerEpoch(node.epoch())
        .setLease(Times.toProto(lease))
        .addAllTopics(leaveBy == null ? node.options.topics : Set.of())
        .addAllHeldTokens(held.stream().filter(token -> !failed.contains(token)).toList())
        .addAllDeclinedTokens(failed)
        .setHighestToken(highestToken)
        .build();
  }

  /** Makes one call. Returns the time until the next, or null if there is none. */
  private Duration synchronize() {
    ClaimPartitionsRequest request = nextRequest();
    // A stuck node lets its lease expire, so that other nodes can take over.
    if (request.getBrokerEpoch() < 0 || node.ownership.isStuck(lease)) {
      return pauses.next();
    }
    var sent = ClientSession.Moment.now();
    ClaimPartitionsResponse response;
    try {
      response = client.claimPartitions(request);
    } catch (KvorumException e) {
      if (e.code() == Code.INVALID_ARGUMENT || e.code() == Code.UNIMPLEMENTED
          || e.reason() == ErrorReason.UNSUPPORTED_VERSION || e.isCausedByClose()) {
        throw e;
      }
      outage.failed(e.getMessage());
      return pauses.next();
    }
    outage.succeeded();
    apply(response, sent);
    request.getDeclinedTokensList().forEach(declined::remove);
    if (response.getIsWaiting() || response.getRevokedTokensCount() > 0) {
      return pauses.next();
    }
    pauses.reset();
    return request.getTopicsCount() == 0 ? null : lease.dividedBy(3);
  }

  private void apply(ClaimPartitionsResponse response, ClientSession.Moment sent) {
    Set<Long> revoked = new HashSet<>(response.getRevokedTokensList());
    List<Grant> granted = new ArrayList<>();
    for (PartitionClaim claim : response.getGrantedList()) {
      highestToken = claim.getToken();
      if (!revoked.contains(claim.getToken())) {
        granted.add(new Grant(claim.getTopic(), claim.getPartitionIndex(), claim.getToken()));
      }
    }
    // The remaining tenth allows for a controller whose clock runs faster than this one.
    Duration trusted = lease.minus(lease.dividedBy(10));
    node.ownership.update(
        grant -> revoked.contains(grant.token()), granted, () -> sent.leftOf(trusted));
  }
}
