package kvorum.client;

import com.google.protobuf.Message;
import io.grpc.Context;
import io.grpc.Deadline;
import io.grpc.ManagedChannel;
import io.grpc.MethodDescriptor;
import io.grpc.Status.Code;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import kvorum.client.KvorumException.Outcome;
import kvorum.client.KvorumException.Retry;
import kvorum.v1.Common.ResponseHeader;
import kvorum.v1.Common.WriteOptions;
import kvorum.v1.Error.ErrorReason;

/**
 * Decides where the attempts of one call go, and whether another one follows. {@link #run} makes
 * them on the calling thread, and AsyncCall without a thread. Used by one thread at a time.
 */
final class CallLoop<Q extends Message, R extends Message> {
  /**
   * The parameters of a call.
   *
   * @param attemptTimeout limits the first attempt, so that a hung node does not use up the
   *     deadline. It doubles after each timeout, so that a large message can cross a slow link.
   * @param pinned if not empty, the endpoint of the only attempt
   * @param isBatchable true if an attempt may share an RPC with other calls
   */
  record Plan(CallKind kind, Deadline deadline, Duration attemptTimeout, String pinned,
      boolean isBatchable) {}

  // A retry needs this much time, or a tenth of the call's. If the deadline ended it, an error that
  // is known would turn into an unknown outcome.
  private static final long RETRY_RESERVE_MILLIS = 100;

  private final Endpoints endpoints;
  private final Plan plan;
  private final MethodDescriptor<Q, R> method;
  private final Q request;
  private final Deadline lastRetry;
  private final Backoff backoff = new Backoff(20, 250);
  private Duration attemptTimeout;
  private int movesSincePause;
  private boolean mayBeExecuted;
  private Long firstLostMillis; // when the first attempt with an unknown outcome began
  private boolean forwards; // there is only one address, or a follower has refused the call
  private boolean metFollower;

  // Of the current attempt.
  private String endpoint;
  private ManagedChannel channel; // null until it is connected
  private long startMillis;

  CallLoop(Endpoints endpoints, Plan plan, MethodDescriptor<Q, R> method, Q request) {
    this.endpoints = endpoints;
    this.plan = plan;
    this.method = method;
    this.request = request;
    attemptTimeout = plan.attemptTimeout();
    forwards = plan.pinned().isEmpty() && endpoints.hasOneAddress();
    long tenth = plan.deadline().timeRemaining(TimeUnit.MILLISECONDS) / 10;
    lastRetry =
        plan.deadline().offset(-Math.min(RETRY_RESERVE_MILLIS, tenth), TimeUnit.MILLISECONDS);
    if (plan.kind() == CallKind.ONCE && optionsOf(request).hasFirstAttemptAgeMs()) {
      firstLostMillis = nowMillis() - optionsOf(request).getFirstAttemptAgeMs();
    }
  }

  R run() {
    try {
      return repeat();
    } catch (KvorumException error) {
      throw conclude(error);
    }
  }

  private R repeat() {
    while (!isCancelled()) {
      beginAttempt();
      try {
        // Connect first, so that an unreachable controller does not leave a write's outcome
        // unknown.
        channel = plan.pinned().isEmpty()
            ? endpoints.connectInTurn(endpoint, plan.deadline())
            : endpoints.channels.connect(endpoint, plan.deadline());
        return noteAnswer(send());
      } catch (KvorumException error) {
        Times.sleepUntil(planRetry(error, isCancelled()));
        if (isTooLateToRetry()) {
          throw error;
        }
      }
    }
    throw KvorumException.local(Code.CANCELLED, "the caller was interrupted or cancelled");
  }

  private R send() {
    Batcher batcher = batcher();
    return batcher == null ? attemptOn(channel).run() : batcher.run(attemptOn(channel));
  }

  /** Returns the endpoint to connect to. */
  String beginAttempt() {
    endpoint = plan.pinned().isEmpty() ? endpoints.preferred() : plan.pinned();
    channel = null;
    startMillis = nowMillis();
    return endpoint;
  }

  /** Sends the request without waiting. See {@link Attempt#start}. */
  CompletableFuture<R> startOn(ManagedChannel connected) {
    Batcher batcher = batcher();
    return batcher == null ? attemptOn(connected).start() : batcher.start(attemptOn(connected));
  }

  /** Returns null if this attempt needs an RPC of its own, to be forwarded or to take longer. */
  private Batcher batcher() {
    boolean isOrdinary = !metFollower && attemptTimeout.equals(plan.attemptTimeout());
    return plan.isBatchable() && isOrdinary ? endpoints.batcherOf(endpoint) : null;
  }

  private Attempt<Q, R> attemptOn(ManagedChannel connected) {
    channel = connected;
    Q sent = request;
    if (plan.kind() == CallKind.ONCE && firstLostMillis != null) {
      var options =
          optionsOf(request).toBuilder().setFirstAttemptAgeMs(nowMillis() - firstLostMillis);
      sent = Messages.with(request, "options", options.build());
    }
    Deadline end = plan.deadline().minimum(Times.after(attemptTimeout));
    return new Attempt<>(endpoints, channel, method, sent, end, forwards);
  }

  /** Returns the time of the next attempt, or throws the error if there is none. */
  Deadline planRetry(KvorumException error, boolean isCancelled) {
    mayBeExecuted |= plan.kind() != CallKind.REPEATABLE && error.outcome() == Outcome.UNKNOWN;
    if (mayBeExecuted && firstLostMillis == null) {
      firstLostMillis = startMillis;
    }
    if (Failure.classify(error) != Failure.TRANSIENT || isCancelled) {
      throw error;
    }
    if (error.isTimeout() && attemptTimeout.compareTo(Times.left(plan.deadline())) < 0) {
      attemptTimeout = attemptTimeout.multipliedBy(2);
    }
    steer(error);
    Deadline next = Times.after(pauseAfter(error));
    if (!plan.pinned().isEmpty() || mayBeExecuted && plan.kind() == CallKind.WRITE
        || !next.isBefore(lastRetry)) {
      throw error;
    }
    return next;
  }

  boolean isTooLateToRetry() {
    return lastRetry.isExpired();
  }

  /** Returns the error to report for the call, given that of its last attempt. */
  KvorumException conclude(KvorumException error) {
    // Only a final error from a controller settles the outcome of a lost attempt.
    boolean isSettled = error.isFromController() && Failure.classify(error) != Failure.TRANSIENT
        && error.reason() != ErrorReason.REQUEST_TIMED_OUT;
    return mayBeExecuted && !isSettled ? error.asUnknownOutcome() : error;
  }

  private static boolean isCancelled() {
    return Thread.currentThread().isInterrupted() || Context.current().isCancelled();
  }

  private static long nowMillis() {
    return TimeUnit.NANOSECONDS.toMillis(System.nanoTime());
  }

  private static WriteOptions optionsOf(Message request) {
    return (WriteOptions) Messages.get(request, "options");
  }

  R noteAnswer(R response) {
    ResponseHeader header = Messages.header(response);
    endpoints.noteNode(endpoint, header.getNodeId());
    if (header.getLeaderId() == header.getNodeId()) {
      endpoints.followLeader(endpoint);
    }
    return response;
  }

  private void steer(KvorumException error) {
    String leader = endpoints.leaderNamedBy(endpoint, error);
    endpoints.avoid(endpoint);
    // An unverified address is tried only if forwarding has failed.
    if (!leader.isEmpty() && !leader.equals(endpoint)
        && (forwards || endpoints.isCandidate(leader))) {
      endpoints.followLeader(leader);
    }
    metFollower |= error.reason() == ErrorReason.NOT_CONTROLLER;
    forwards |= metFollower;
    // A NAT may have forgotten a silent connection. Behind one name for all controllers, a new
    // connection may reach another of them.
    boolean wantsNewConnection = error.isFromController()
        ? error.nodeId("leader_id") >= 0 && endpoints.configured().size() == 1
        : error.isTimeout();
    if (wantsNewConnection) {
      endpoints.channels.retire(channel);
    }
  }

  /** The first round over the nodes needs no backoff. */
  private Duration pauseAfter(KvorumException error) {
    int freeMoves = Math.max(endpoints.configured().size(), 2);
    if (error.retry() != Retry.SAME_NODE && ++movesSincePause <= freeMoves) {
      return Duration.ZERO;
    }
    movesSincePause = 0;
    return Times.max(backoff.next(), error.retryDelay());
  }
}
