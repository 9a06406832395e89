package kvorum.client;

import java.time.Duration;
import java.util.HashSet;
import java.util.Set;
import java.util.function.Predicate;
import kvorum.client.ClientSession.Moment;
import kvorum.v1.Broker.ClaimPartitionsRequest;
import kvorum.v1.Broker.ClaimPartitionsResponse;
import kvorum.v1.Broker.PartitionClaim;

/**
 * The node's side of ClaimPartitions. It builds the requests, and applies the responses to a
 * PartitionTable. Several calls can be open at once. It uses no threads and reads no clock, so
 * tests can replay transcripts on it. Owned by LeaseKeeper. Not thread-safe.
 */
final class LeaseState {
  /** One call. The caller adds the broker id, epoch, capacity and load to the request. */
  record Renewal(long number, Moment sent, ClaimPartitionsRequest request) {}

  private final NodeOptions options;
  private final Duration lease;
  /** The remaining tenth allows for a controller whose clock runs faster than this one. */
  private final Duration trustedTime;
  private long sentCount;
  private long appliedNumber;
  private long highestToken;
  private Moment leaseStart; // by the last answer, or else by the first call
  // These three are from the last answer.
  private boolean isUnfenced;
  private boolean isProven;
  private boolean isFailing;
  private Moment waitingSince; // the first call since the last answer, or null
  private Duration lastWait = Duration.ZERO;
  private Moment stopStart; // null until the node stops
  private boolean hasHandedOver; // no successor is left to wait for
  private boolean hasReleasedAll;

  LeaseState(NodeOptions options, Duration lease) {
    this.options = options;
    this.lease = lease;
    trustedTime = lease.minus(lease.dividedBy(10));
  }

  boolean isStopping() {
    return stopStart != null;
  }

  boolean isReady(PartitionTable table, Moment now) {
    return isActive(now) && (!isFailing || table.hasOpenGrant());
  }

  boolean isProven(PartitionTable table, Moment now) {
    return isActive(now) && (isProven || table.hasOpenGrant());
  }

  /**
   * Returns how long a call can be unanswered before the node looks for another leader. A leader
   * that has answered slowly is given more time, because a second call would only add to its queue.
   */
  Duration patience(Moment now) {
    Duration usual =
        Times.min(Times.max(lease.dividedBy(6), Duration.ofMillis(500)), Duration.ofSeconds(3));
    Duration slow = Times.min(lastWait.multipliedBy(2), lease.dividedBy(2));
    // After this time, it is too late to save the lease.
    boolean isOutage = waitingSince != null && !isWithin(lease, waitingSince, now);
    return Times.max(Times.max(usual, slow), isOutage ? lease.dividedBy(3) : Duration.ZERO);
  }

  /** Returns true if a stopping node has released all claims, or its lease has ended. */
  boolean hasLeft(Moment now) {
    return isStopping() && (hasReleasedAll || !isWithin(lease, leaseStart, now));
  }

  /** Begins to hand the partitions over. */
  void leave(Moment now) {
    if (!isStopping()) {
      stopStart = now;
    }
  }

  /** Returns null if the node is stuck. It then lets its lease expire, so that others take over. */
  Renewal begin(PartitionTable table, Moment now) {
    table.loseIfExpired(now);
    if (table.isStuck(lease.toNanos(), now.nanos())) {
      return null;
    }
    leaseStart = leaseStart == null ? now : leaseStart;
    waitingSince = waitingSince == null ? now : waitingSince;
    table.declinePreparationsBefore(now.nanos() - options.prepareTimeout.toNanos());
    boolean isReleasing =
        hasHandedOver || (isStopping() && !isWithin(options.stopTimeout, stopStart, now));
    ClaimPartitionsRequest.Builder request = table.report(lease.toNanos(), now.nanos())
        .setLease(Times.toProto(lease))
        .addAllTopics(isReleasing ? Set.of() : options.topics)
        .setHighestToken(highestToken);
    request.getProgressBuilder().setIsStopping(isStopping());
    return new Renewal(++sentCount, now, request.build());
  }

  /** Returns true if there is already something new to report. */
  boolean apply(
      Renewal renewal, ClaimPartitionsResponse response, PartitionTable table, Moment now) {
    if (renewal.number <= appliedNumber) {
      return false;
    }
    appliedNumber = renewal.number;
    Moment start = waitingSince == null ? now : waitingSince;
    lastWait = Duration.ofNanos(now.nanos() - Math.min(renewal.sent.nanos(), start.nanos()));
    waitingSince = null;
    ClaimPartitionsRequest request = renewal.request;
    Set<Long> revoked = new HashSet<>(response.getRevokedTokensList());
    Set<Long> releasing = new HashSet<>(response.getReleasingTokensList());
    Set<Long> listed = new HashSet<>();
    table.loseIfExpired(now); // a late renewal must not revive a grant
    table.acknowledge(request);
    for (PartitionClaim claim : response.getGrantedList()) {
      listed.add(claim.getToken());
      if (claim.getToken() > highestToken && !revoked.contains(claim.getToken())) {
        var grant = new Grant(claim.getTopic(), claim.getPartitionIndex(), claim.getToken());
        table.add(grant, claim.getPartitionCount());
      }
      highestToken = Math.max(highestToken, claim.getToken());
    }
    Predicate<Grant> hasEnded =
        grant -> revoked.contains(grant.token()) && !releasing.contains(grant.token());
    table.endClaims(hasEnded);
    // If a grant arrived after the request was sent, the response covers it only by listing it.
    table.loseIf(grant -> hasEnded.test(grant)
        || (grant.token() > request.getHighestToken() && !listed.contains(grant.token())));
    boolean hasReleasedSome = table.setRevoked(revoked, now.nanos()) < revoked.size();
    table.setIncoming(
        Shard.allOf(response.getIncomingList()), Shard.allOf(response.getStandbyList()));
    table.setValidity(renewal.sent, trustedTime);
    table.loseIfExpired(now);
    leaseStart = renewal.sent;
    isUnfenced = !response.getIsFenced();
    isProven = response.getIsProven();
    isFailing = response.getIsFailing();
    hasHandedOver |= request.getProgress().getIsStopping() && !response.getIsHandingOver();
    hasReleasedAll = request.getTopicsCount() == 0 && revoked.isEmpty();
    return hasReleasedSome || hasReleasedAll || table.canPromote(now.nanos());
  }

  private boolean isActive(Moment now) {
    return !isStopping() && isUnfenced && isWithin(trustedTime, leaseStart, now);
  }

  private static boolean isWithin(Duration time, Moment start, Moment now) {
    return start != null && start.leftOf(time, now).compareTo(Duration.ZERO) > 0;
  }
}
