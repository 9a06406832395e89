package kvorum.client;

import io.grpc.Deadline;
import java.time.Duration;
import java.util.HashSet;
import java.util.Set;
import java.util.function.Supplier;
import kvorum.v1.Broker.ClaimPartitionsRequest;
import kvorum.v1.Broker.ClaimPartitionsResponse;
import kvorum.v1.Broker.PartitionClaim;

/** Calls ClaimPartitions, and passes the results to the node's Ownership. Thread-safe. */
final class LeaseKeeper {
  private record Renewal(long number, ClientSession.Moment sent, ClaimPartitionsRequest request) {}

  private final ControllerClient client;
  private final BasicNode node;
  private final Duration lease;
  private final OutageLog outage = new OutageLog("renew the lease");
  private volatile Deadline releaseAt; // when a stopping node no longer waits for its successors
  private volatile Deadline leaseEnd; // by the last answer, or else by the first call
  private volatile Supplier<Duration> readyTime = () -> Duration.ZERO;
  private volatile boolean isOver;

  // Guarded by this.
  private final Backoff pauses = new Backoff(4, 100);
  private boolean isDue;
  private long endedNumber;
  private Duration nextPause;

  // Guarded by the node's Ownership.
  private long sentCount;
  private long appliedNumber;
  private long highestToken;

  LeaseKeeper(ControllerClient client, BasicNode node, Duration lease) {
    // The bounds let an invalid lease get its error, and limit the number of open calls.
    this.client = client.withTimeout(clamp(lease, 1_000, 30_000));
    this.node = node;
    this.lease = lease;
  }

  /** Makes the next call start as soon as possible. */
  synchronized void wake() {
    isDue = true;
    notifyAll();
  }

  /** Makes {@link #run} return once all claims are released, or the lease has ended. */
  synchronized void leave() {
    releaseAt = releaseAt == null ? Times.after(node.options.stopTimeout) : releaseAt;
    wake();
  }

  boolean isReady() {
    return releaseAt == null && readyTime.get().compareTo(Duration.ZERO) > 0;
  }

  void run() {
    leaseEnd = Times.after(lease);
    try {
      while (!isOver && (releaseAt == null || (!leaseEnd.isExpired() && node.epoch() >= 0))) {
        Duration pause = step();
        synchronized (this) {
          Times.await(this, Times.after(pause == null ? pauses.next() : pause), () -> isDue);
          isDue = false;
        }
      }
    } finally {
      isOver = true;
      node.ownership.change(PartitionTable::loseAll);
    }
  }

  private static Duration clamp(Duration time, long minMillis, long maxMillis) {
    return Times.min(Times.max(time, Duration.ofMillis(minMillis)), Duration.ofMillis(maxMillis));
  }

  /** Starts a call, and waits a short time for it. Returns the next pause, or null to back off. */
  private Duration step() {
    Renewal renewal = node.ownership.apply(this::begin);
    if (renewal == null) {
      outage.failed("a callback has blocked the release of a partition for longer than the lease");
      return null;
    }
    if (renewal.request.getBrokerEpoch() < 0) {
      try {
        node.membership.register();
      } catch (KvorumException e) {
        onFailure(e);
      }
      return null;
    }
    node.startWorker(new Worker("kvorum-renewal", () -> noteEnd(renewal.number, renew(renewal))));
    synchronized (this) {
      Deadline end = Times.after(clamp(lease.dividedBy(6), 500, 3_000));
      if (Times.await(this, end, () -> endedNumber == renewal.number)) {
        return nextPause;
      }
    }
    // The leader may be frozen or only slow, so this call stays open while the next asks another.
    client.endpoints.avoid(client.endpoints.preferred());
    return Duration.ZERO;
  }

  /** Returns null if the node is stuck. It then lets its lease expire, so that others take over. */
  private Renewal begin(PartitionTable table) {
    var sent = ClientSession.Moment.now();
    if (table.isStuck(lease.toNanos(), sent.nanos())) {
      return null;
    }
    Deadline release = releaseAt;
    table.declinePreparationsBefore(sent.nanos() - node.options.prepareTimeout.toNanos());
    ClaimPartitionsRequest.Builder request = table.report(lease.toNanos(), sent.nanos())
        .setBrokerId(node.membership.id())
        .setBrokerEpoch(node.epoch())
        .setLease(Times.toProto(lease))
        .addAllTopics(release != null && release.isExpired() ? Set.of() : node.options.topics)
        .setHighestToken(highestToken);
    request.getProgressBuilder().setIsStopping(release != null);
    return new Renewal(++sentCount, sent, request.build());
  }

  private Duration renew(Renewal renewal) {
    ClaimPartitionsResponse response;
    try {
      response = client.claimPartitions(renewal.request);
    } catch (KvorumException e) {
      node.membership.noteRenewal(renewal.request.getBrokerEpoch(), e);
      onFailure(e);
      return null;
    }
    node.membership.noteRenewal(renewal.request.getBrokerEpoch(), null);
    outage.succeeded();
    if (node.ownership.apply(table -> apply(renewal, response, table))) {
      wake();
    }
    boolean isWaiting = response.getIsWaiting() || releaseAt != null;
    return isWaiting ? null : renewal.sent.leftOf(lease.dividedBy(3));
  }

  private synchronized void noteEnd(long number, Duration pause) {
    if (number > endedNumber) {
      endedNumber = number;
      nextPause = pause;
      if (pause != null) {
        pauses.reset();
      }
      notifyAll();
    }
  }

  private void onFailure(KvorumException e) {
    // A node with an id leaves a denial to its broker session.
    boolean isTolerated = e.isDenial() && node.options.id() >= 0;
    if (Failure.classify(e) == Failure.PERMANENT && !isTolerated && !isOver) {
      isOver = true;
      throw e;
    }
    outage.failed(e.getMessage());
  }

  /** Returns true if there is already something new to report. */
  private boolean apply(Renewal renewal, ClaimPartitionsResponse response, PartitionTable table) {
    if (isOver || renewal.number < appliedNumber) {
      return false;
    }
    appliedNumber = renewal.number;
    ClaimPartitionsRequest request = renewal.request;
    Set<Long> revoked = new HashSet<>(response.getRevokedTokensList());
    Set<Long> releasing = new HashSet<>(response.getReleasingTokensList());
    Set<Long> listed = new HashSet<>();
    table.acknowledge(request);
    for (PartitionClaim claim : response.getGrantedList()) {
      listed.add(claim.getToken());
      if (claim.getToken() > highestToken && !revoked.contains(claim.getToken())) {
        var grant = new Grant(claim.getTopic(), claim.getPartitionIndex(), claim.getToken());
        table.add(grant, claim.getPartitionCount());
      }
      highestToken = Math.max(highestToken, claim.getToken());
    }
    // If a grant arrived after the request was sent, the response covers it only by listing it.
    table.loseIf(grant -> (revoked.contains(grant.token()) && !releasing.contains(grant.token()))
        || (grant.token() > request.getHighestToken() && !listed.contains(grant.token())));
    boolean hasReleasedSome = table.setRevoked(revoked, System.nanoTime()) < revoked.size();
    table.setIncoming(Shard.allOf(response.getIncomingList()));
    // The remaining tenth allows for a controller whose clock runs faster than this one.
    Duration trusted = lease.minus(lease.dividedBy(10));
    Supplier<Duration> timeLeft = () -> renewal.sent.leftOf(trusted);
    node.ownership.setTimeLeft(timeLeft);
    readyTime = response.getIsFenced() ? () -> Duration.ZERO : timeLeft;
    leaseEnd = Times.after(renewal.sent.leftOf(lease));
    if (request.getProgress().getIsStopping() && !response.getIsHandingOver()) {
      releaseAt = Times.after(Duration.ZERO);
    }
    if (request.getTopicsCount() == 0 && revoked.isEmpty()) {
      isOver = true;
    }
    return isOver || hasReleasedSome || table.canPromote(System.nanoTime());
  }
}
