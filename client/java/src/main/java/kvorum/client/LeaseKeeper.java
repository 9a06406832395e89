package kvorum.client;

import io.grpc.Deadline;
import java.time.Duration;
import kvorum.client.ClientSession.Moment;
import kvorum.client.LeaseState.Renewal;
import kvorum.v1.Broker.ClaimPartitionsRequest;
import kvorum.v1.Broker.ClaimPartitionsResponse;

/** Sends the calls of a LeaseState from its own threads. Thread-safe. */
final class LeaseKeeper {
  final LoadCounters loads = new LoadCounters();
  private final ControllerClient client;
  private final BasicNode node;
  private final Duration lease;
  private final WitnessLink witness; // null if there is none
  private final OutageLog outage = new OutageLog("renew the lease");
  private volatile boolean isOver;

  // Guarded by this.
  private final Backoff pauses = new Backoff(4, 100);
  private final Backoff retries; // after failures
  private boolean isDue;
  private long endedNumber;
  private Duration nextPause;

  private final LeaseState state; // guarded by the node's Ownership

  LeaseKeeper(ControllerClient client, BasicNode node, Duration lease, WitnessLink witness) {
    // The bounds let an invalid lease get its error, and limit the number of open calls.
    this.client = client.withTimeout(clamp(lease, 1_000, 30_000));
    this.node = node;
    this.lease = lease;
    this.witness = witness;
    retries = new Backoff(4, clamp(lease.dividedBy(3), 4, 3_000).toMillis());
    state = new LeaseState(node.options, lease);
  }

  /** Makes the next call start as soon as possible. */
  synchronized void wake() {
    isDue = true;
    notifyAll();
  }

  /** Makes {@link #run} return once all claims are released, or the lease has ended. */
  void leave() {
    node.ownership.change(table -> state.leave(Moment.now()));
    wake();
  }

  boolean isReady() {
    return node.ownership.apply(table -> state.isReady(table, Moment.now()));
  }

  boolean isProven() {
    return node.ownership.apply(table -> state.isProven(table, Moment.now()));
  }

  void run() {
    try {
      while (!isOver && !hasLeft()) {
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

  private boolean hasLeft() {
    boolean isRegistered = node.epoch() >= 0;
    return node.ownership.apply(
        table -> state.hasLeft(Moment.now()) || (state.isStopping() && !isRegistered));
  }

  private static Duration clamp(Duration time, long minMillis, long maxMillis) {
    return Times.min(Times.max(time, Duration.ofMillis(minMillis)), Duration.ofMillis(maxMillis));
  }

  /** Starts a call, and waits a short time for it. Returns the next pause, or null to back off. */
  private Duration step() {
    Renewal renewal = node.ownership.apply(table -> state.begin(table, Moment.now()));
    if (renewal == null) {
      outage.failed("a callback has blocked the release of a partition for longer than the lease");
      return null;
    }
    ClaimPartitionsRequest request = renewal.request().toBuilder()
        .setProgress(renewal.request().getProgress().toBuilder().setHasFailed(node.hasFailed()))
        .setBrokerId(node.membership.id()).setBrokerEpoch(node.epoch())
        .setCapacity(node.options.capacity).setLoad(loads.report(renewal.request())).build();
    if (request.getBrokerEpoch() < 0) {
      try {
        node.membership.register();
      } catch (KvorumException e) {
        return onFailure(e);
      }
      return null;
    }
    Deadline end = Times.after(node.ownership.apply(table -> state.patience(Moment.now())));
    node.startWorker(
        new Worker("kvorum-renewal", () -> noteEnd(renewal.number(), renew(renewal, request))));
    synchronized (this) {
      if (Times.await(this, end, () -> endedNumber == renewal.number())) {
        return nextPause;
      }
    }
    // The leader may be frozen or only slow, so this call stays open while the next asks another.
    client.endpoints.avoid(client.endpoints.preferred());
    return Duration.ZERO;
  }

  private Duration renew(Renewal renewal, ClaimPartitionsRequest request) {
    ClaimPartitionsResponse response;
    try {
      response = client.claimPartitions(request);
    } catch (KvorumException e) {
      node.membership.noteRenewal(request.getBrokerEpoch(), e);
      return onFailure(e);
    }
    node.membership.noteRenewal(request.getBrokerEpoch(), null);
    outage.succeeded();
    if (witness != null) {
      witness.announce(
          response.getHeader().getClusterId(), request.getBrokerId(), request.getBrokerEpoch());
    }
    synchronized (this) {
      retries.reset();
    }
    if (node.ownership.apply(
        table -> !isOver && state.apply(renewal, response, table, Moment.now()))) {
      wake();
    }
    boolean isWaiting =
        response.getIsWaiting() || node.ownership.apply(table -> state.isStopping());
    return isWaiting ? null : renewal.sent().leftOf(lease.dividedBy(3));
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

  /** Returns the time until the next attempt. */
  private Duration onFailure(KvorumException e) {
    // A node with an id leaves a denial to its broker session.
    boolean isTolerated = e.isDenial() && node.options.id() >= 0;
    if (Failure.classify(e) == Failure.PERMANENT && !isTolerated && !isOver) {
      isOver = true;
      throw e;
    }
    outage.failed(e.getMessage());
    synchronized (this) {
      return retries.next();
    }
  }
}
