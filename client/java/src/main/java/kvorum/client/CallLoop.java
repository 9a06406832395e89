package kvorum.client;

import com.google.protobuf.Message;
import io.grpc.CallOptions;
import io.grpc.ClientInterceptors;
import io.grpc.Context;
import io.grpc.Deadline;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status.Code;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.ClientCalls;
import io.grpc.stub.MetadataUtils;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import kvorum.client.KvorumException.Outcome;
import kvorum.client.KvorumException.Retry;
import kvorum.v1.Common.ResponseHeader;
import kvorum.v1.Common.WriteOptions;
import kvorum.v1.Error.ErrorReason;

/** Runs the attempts of one call. Used by the calling thread only. */
final class CallLoop {
  /**
   * The parameters of a call.
   *
   * @param attemptTimeout limits each attempt, so that a hung node does not use up the deadline
   * @param pinned if not empty, the endpoint of the only attempt
   */
  record Plan(CallKind kind, Deadline deadline, Duration attemptTimeout, String pinned) {}

  // A retry needs this much time, or a tenth of the call's. If the deadline ended it, an error that
  // is known would turn into an unknown outcome.
  private static final long RETRY_RESERVE_MILLIS = 100;

  private final Endpoints endpoints;
  private final Plan plan;
  private final Deadline lastRetry;
  private final Backoff backoff = new Backoff(20, 250);
  private int movesSincePause;
  private boolean mayBeExecuted;
  private Long firstLostMillis; // when the first attempt with an unknown outcome began
  private int agesSent;
  private boolean forwards; // there is only one address, or a follower has refused the call

  CallLoop(Endpoints endpoints, Plan plan) {
    this.endpoints = endpoints;
    this.plan = plan;
    forwards = plan.pinned().isEmpty() && endpoints.hasOneAddress();
    long tenth = plan.deadline().timeRemaining(TimeUnit.MILLISECONDS) / 10;
    lastRetry =
        plan.deadline().offset(-Math.min(RETRY_RESERVE_MILLIS, tenth), TimeUnit.MILLISECONDS);
  }

  <Q extends Message, R extends Message> R run(MethodDescriptor<Q, R> method, Q request) {
    if (plan.kind() == CallKind.ONCE && optionsOf(request).hasFirstAttemptAgeMs()) {
      firstLostMillis = nowMillis() - optionsOf(request).getFirstAttemptAgeMs();
    }
    try {
      return repeat(method, request);
    } catch (KvorumException error) {
      // Only a final error from a controller settles the outcome of a lost attempt.
      boolean isSettled = error.isFromController() && Failure.classify(error) != Failure.TRANSIENT
          && error.reason() != ErrorReason.REQUEST_TIMED_OUT;
      // An older controller may have executed a previous retry, with its age as part of the body.
      isSettled &= error.reason() != ErrorReason.REQUEST_ID_REUSED || agesSent <= 1;
      throw mayBeExecuted && !isSettled ? error.asUnknownOutcome() : error;
    }
  }

  private <Q extends Message, R extends Message> R repeat(
      MethodDescriptor<Q, R> method, Q request) {
    boolean isPinned = !plan.pinned().isEmpty();
    while (!isCancelled()) {
      String endpoint = isPinned ? plan.pinned() : endpoints.preferred();
      ManagedChannel channel = null;
      long start = nowMillis();
      try {
        // Connect first, so that an unreachable controller does not leave a write's outcome
        // unknown.
        channel = isPinned
            ? endpoints.channels.connect(endpoint, plan.deadline())
            : endpoints.connectInTurn(endpoint, plan.deadline());
        return noteAnswer(endpoint, sendWithAge(channel, method, request));
      } catch (KvorumException error) {
        mayBeExecuted |= plan.kind() != CallKind.REPEATABLE && error.outcome() == Outcome.UNKNOWN;
        if (mayBeExecuted && firstLostMillis == null) {
          firstLostMillis = start;
        }
        if (Failure.classify(error) != Failure.TRANSIENT || isCancelled()) {
          throw error;
        }
        steer(endpoint, channel, error);
        if (isPinned || mayBeExecuted && plan.kind() == CallKind.WRITE || !pause(error)) {
          throw error;
        }
      }
    }
    throw KvorumException.local(Code.CANCELLED, "the caller was interrupted or cancelled");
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

  private <Q extends Message, R> R sendWithAge(
      ManagedChannel channel, MethodDescriptor<Q, R> method, Q request) {
    if (plan.kind() != CallKind.ONCE || firstLostMillis == null) {
      return send(channel, method, request);
    }
    agesSent++;
    var options = optionsOf(request).toBuilder();
    options.setFirstAttemptAgeMs(nowMillis() - firstLostMillis);
    try {
      return send(channel, method, Messages.with(request, "options", options.build()));
    } catch (KvorumException error) {
      if (error.reason() != ErrorReason.REQUEST_ID_REUSED) {
        throw error;
      }
    }
    // An older controller knows the id, but treats the age as part of the body.
    options.clearFirstAttemptAgeMs();
    return send(channel, method, Messages.with(request, "options", options.build()));
  }

  private <Q, R> R send(ManagedChannel channel, MethodDescriptor<Q, R> method, Q request) {
    Deadline end = plan.deadline().minimum(Times.after(plan.attemptTimeout()));
    var headers = new Metadata();
    headers.put(Metadata.Key.of(forwards ? "kvorum-forward" : "kvorum-no-forward",
        Metadata.ASCII_STRING_MARSHALLER), "1");
    try {
      R response = ClientCalls.blockingUnaryCall(
          ClientInterceptors.intercept(channel, MetadataUtils.newAttachHeadersInterceptor(headers)),
          method, CallOptions.DEFAULT.withDeadline(end), request);
      endpoints.served.add(method);
      return response;
    } catch (StatusRuntimeException e) {
      throw endpoints.served.review(method, KvorumException.of(e.getStatus(), e.getTrailers()));
    }
  }

  private <R extends Message> R noteAnswer(String endpoint, R response) {
    ResponseHeader header = Messages.header(response);
    endpoints.noteNode(endpoint, header.getNodeId());
    if (header.getLeaderId() == header.getNodeId()) {
      endpoints.followLeader(endpoint);
    }
    return response;
  }

  private void steer(String endpoint, ManagedChannel channel, KvorumException error) {
    String leader = endpoints.leaderNamedBy(endpoint, error);
    endpoints.avoid(endpoint);
    // An unverified address is tried only if forwarding has failed.
    if (!leader.isEmpty() && !leader.equals(endpoint)
        && (forwards || endpoints.isCandidate(leader))) {
      endpoints.followLeader(leader);
    }
    forwards |= error.reason() == ErrorReason.NOT_CONTROLLER;
    // A NAT may have forgotten a silent connection. Behind one name for all controllers, a new
    // connection may reach another of them.
    boolean wantsNewConnection = error.isFromController()
        ? error.nodeId("leader_id") >= 0 && endpoints.configured().size() == 1
        : error.isTimeout();
    if (wantsNewConnection) {
      endpoints.channels.retire(channel);
    }
  }

  /**
   * Waits before the next attempt, and returns false if the deadline comes first. The first round
   * over the nodes needs no backoff.
   */
  private boolean pause(KvorumException error) {
    int freeMoves = Math.max(endpoints.configured().size(), 2);
    if (error.retry() != Retry.SAME_NODE && ++movesSincePause <= freeMoves) {
      return !lastRetry.isExpired();
    }
    movesSincePause = 0;
    Deadline end = Times.after(Times.max(backoff.next(), error.retryDelay()));
    if (!end.isBefore(lastRetry)) {
      return false;
    }
    Times.sleepUntil(end);
    return !lastRetry.isExpired();
  }
}
