package kvorum.client;

import java.time.Duration;
import java.util.HashSet;
import java.util.Set;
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
  /** One call. The caller adds the broker id and the epoch to the request. */
  record Renewal(long number, Moment sent, ClaimPartitionsRequest request) {}

  private final NodeOptions options;
  private final Duration lease;
  /** The remaining tenth allows for a controller whose clock runs faster than this one. */
  private final Duration trustedTime;
  private long sentCount;
  private long appliedNumber;
  private long highestToken;
  private Moment leaseStart; // by the last answer, or else by the first call
  private boolean isUnfenced;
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

  boolean isReady(Moment now) {
    return !isStopping() && isUnfenced && isWithin(trustedTime, leaseStart, now);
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
    // If a grant arrived after the request was sent, the response covers it only by listing it.
    table.loseIf(grant -> (revoked.contains(grant.token()) && !releasing.contains(grant.token()))
        || (grant.token() > request.getHighestToken() && !listed.contains(grant.token())));
    boolean hasReleasedSome = table.setRevoked(revoked, now.nanos()) < revoked.size();
    table.setIncoming(Shard.allOf(response.getIncomingList()));
    table.setValidity(renewal.sent, trustedTime);
    table.loseIfExpired(now);
    leaseStart = renewal.sent;
    isUnfenced = !response.getIsFenced();
    hasHandedOver |= request.getProgress().getIsStopping() && !response.getIsHandingOver();
    hasReleasedAll = request.getTopicsCount() == 0 && revoked.isEmpty();
    return hasReleasedSome || hasReleasedAll || table.canPromote(now.nanos());
  }

  private static boolean isWithin(Duration time, Moment start, Moment now) {
    return start != null && start.leftOf(time, now).compareTo(Duration.ZERO) > 0;
  }
}
