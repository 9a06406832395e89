package kvorum.client;

import com.google.protobuf.Message;
import io.grpc.Deadline;
import io.grpc.MethodDescriptor;
import java.time.Duration;
import java.util.HashSet;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Supplier;
import kvorum.v1.Broker.ClaimPartitionsRequest;
import kvorum.v1.Common.Consistency;
import kvorum.v1.Common.Position;
import kvorum.v1.Common.Propagation;
import kvorum.v1.Common.ReadOptions;
import kvorum.v1.Common.ResponseHeader;
import kvorum.v1.Common.Wait;
import kvorum.v1.Common.WriteOptions;
import kvorum.v1.EntryOuterClass.DeleteEntryRequest;
import kvorum.v1.EntryOuterClass.DeleteEntryResponse;
import kvorum.v1.EntryOuterClass.GetEntryRequest;
import kvorum.v1.EntryOuterClass.GetEntryResponse;
import kvorum.v1.EntryOuterClass.PutEntryRequest;
import kvorum.v1.EntryOuterClass.PutEntryResponse;
import kvorum.v1.EntryServiceGrpc;
import kvorum.v1.Metadata.AwaitAppliedRequest;
import kvorum.v1.Metadata.CommitRequest;
import kvorum.v1.Metadata.CommitResponse;
import kvorum.v1.MetadataServiceGrpc;
import kvorum.v1.Quorum.DescribeQuorumRequest;
import kvorum.v1.Quorum.DescribeQuorumResponse;
import kvorum.v1.Quorum.ReplicaStatus;

/**
 * Makes blocking calls to the active controller, follows leader changes, and retries when that is
 * safe. A mutation gets a request_id unless it has one, so it is executed only once. A write that
 * waits for brokers continues to wait under the next leader. Failures are {@link KvorumException}s.
 * Thread-safe. The {@code with} methods return cheap views.
 */
public final class ControllerClient extends ControllerCalls {
  private static final Duration DEFAULT_TIMEOUT = Duration.ofSeconds(10);
  private static final Duration ATTEMPT_TIMEOUT = Duration.ofSeconds(3);

  private record Settings(
      String clusterId, Duration timeout, String pinned, boolean readsOwnWrites) {}

  /** A call with its final request. {@code brokerWait} is null unless it waits for brokers. */
  private record Prepared<Q>(
      Q request, CallLoop.Plan plan, AwaitAppliedRequest brokerWait, Deadline start) {}

  final Endpoints endpoints;
  private final AtomicReference<Position> lastPosition; // shared by all views
  private final Settings settings;

  public ControllerClient(Endpoints endpoints) {
    this.endpoints = endpoints;
    lastPosition = new AtomicReference<>();
    settings = new Settings("", DEFAULT_TIMEOUT, "", false);
  }

  private ControllerClient(ControllerClient base, Settings settings) {
    endpoints = base.endpoints;
    lastPosition = base.lastPosition;
    this.settings = settings;
  }

  /**
   * Returns a view that adds this cluster id to requests without one, so that other clusters refuse
   * them.
   */
  public ControllerClient withClusterId(String clusterId) {
    return new ControllerClient(
        this, new Settings(clusterId, settings.timeout, settings.pinned, settings.readsOwnWrites));
  }

  /** Returns a view with this timeout for a call and all its retries (default 10 s). */
  public ControllerClient withTimeout(Duration timeout) {
    return new ControllerClient(this,
        new Settings(settings.clusterId, timeout, settings.pinned, settings.readsOwnWrites));
  }

  /** Returns a view that makes one attempt at this controller, even if it is not the leader. */
  public ControllerClient withEndpoint(String endpoint) {
    String pinned = Endpoints.parse(endpoint).getAuthority();
    return new ControllerClient(
        this, new Settings(settings.clusterId, settings.timeout, pinned, settings.readsOwnWrites));
  }

  /**
   * Returns a view whose CONSISTENCY_LOCAL reads wait until their node has reached {@link
   * #lastPosition}.
   */
  public ControllerClient withReadsOfOwnWrites() {
    return new ControllerClient(
        this, new Settings(settings.clusterId, settings.timeout, settings.pinned, true));
  }

  public Duration timeout() {
    return settings.timeout;
  }

  /** Returns a position that covers everything this client and its views have written or read. */
  public Optional<Position> lastPosition() {
    return Optional.ofNullable(lastPosition.get());
  }

  /**
   * Returns the leader's description of the quorum, which alone has every replica's progress. Falls
   * back to another node's.
   */
  public DescribeQuorumResponse describeQuorumOfLeader() {
    Deadline deadline = Times.after(settings.timeout);
    var request = DescribeQuorumRequest.getDefaultInstance();
    DescribeQuorumResponse answer = describeQuorum(request);
    Set<String> asked = new HashSet<>();
    while (answer.getHeader().getLeaderId() != answer.getHeader().getNodeId()) {
      int leader = answer.getHeader().getLeaderId();
      String endpoint = endpoints.locate(leader, answer.getVotersList().stream()
          .filter(voter -> voter.getNodeId() == leader)
          .map(ReplicaStatus::getClientEndpoint)
          .findFirst()
          .orElse(""));
      if (endpoint.isEmpty() || deadline.isExpired() || !asked.add(endpoint)) {
        break;
      }
      try {
        Duration timeout = Times.min(Times.left(deadline), ATTEMPT_TIMEOUT);
        answer = withEndpoint(endpoint).withTimeout(timeout).describeQuorum(request);
      } catch (KvorumException | IllegalArgumentException unreachable) {
        endpoints.noteNode(endpoint, -1);
      }
    }
    return answer;
  }

  /**
   * Like {@link #putEntry}, but returns at once. See {@link AsyncKvorum} for the rules of the
   * futures.
   */
  public CompletableFuture<PutEntryResponse> putEntryAsync(PutEntryRequest request) {
    return callAsync(EntryServiceGrpc.getPutMethod(), request, Supplier::get);
  }

  public CompletableFuture<GetEntryResponse> getEntryAsync(GetEntryRequest request) {
    return callAsync(EntryServiceGrpc.getGetMethod(), request, Supplier::get);
  }

  public CompletableFuture<DeleteEntryResponse> deleteEntryAsync(DeleteEntryRequest request) {
    return callAsync(EntryServiceGrpc.getDeleteMethod(), request, Supplier::get);
  }

  public CompletableFuture<CommitResponse> commitAsync(CommitRequest request) {
    return callAsync(MetadataServiceGrpc.getCommitMethod(), request, Supplier::get);
  }

  /** Validates the request, and adds this client's cluster id unless it has one. */
  <Q extends Message> Q addressed(Q request) {
    Messages.validate(request);
    boolean lacksId =
        !settings.clusterId.isEmpty() && "".equals(Messages.get(request, "cluster_id"));
    return lacksId ? Messages.with(request, "cluster_id", settings.clusterId) : request;
  }

  @Override
  <Q extends Message, R extends Message> R call(MethodDescriptor<Q, R> method, Q request) {
    Prepared<Q> call = prepare(method, request);
    R response = run(method, call.request, call.plan);
    return call.brokerWait == null ? response : goOnWaiting(response, call);
  }

  /** Like {@link #call}. The future completes with the result of {@code decoder}. */
  <Q extends Message, R extends Message, T> CompletableFuture<T> callAsync(
      MethodDescriptor<Q, R> method, Q request, AsyncCall.Decoder<R, T> decoder) {
    Prepared<Q> call;
    try {
      call = prepare(method, request);
    } catch (KvorumException e) {
      return CompletableFuture.failedFuture(e);
    }
    var loop = new CallLoop<>(endpoints, call.plan, method, call.request);
    return new AsyncCall<>(endpoints, call.plan, loop, decoder, response -> {
      notePosition(response);
      return call.brokerWait == null
          ? CompletableFuture.completedFuture(response)
          : CompletableFuture.supplyAsync(() -> goOnWaiting(response, call), Threads.BLOCKING);
    }).start();
  }

  private <Q extends Message> Prepared<Q> prepare(MethodDescriptor<Q, ?> method, Q request) {
    CallKind kind = CallKind.of(method);
    Deadline deadline = Times.after(settings.timeout);
    request = addressed(request);
    AwaitAppliedRequest wait = request instanceof AwaitAppliedRequest itself ? itself : null;
    Object options = Messages.get(request, "options");
    if (options instanceof WriteOptions write) {
      if (write.getValidateOnly()) {
        kind = CallKind.REPEATABLE;
      }
      if (kind == CallKind.ONCE && write.getRequestId().isEmpty()) {
        String id = UUID.randomUUID().toString();
        request = Messages.with(request, "options", write.toBuilder().setRequestId(id).build());
      }
      if (write.getWaitValue() > Wait.WAIT_COMMITTED_VALUE) {
        wait = waitOf((String) Messages.get(request, "cluster_id"), write);
      }
    } else if (options instanceof ReadOptions read && settings.readsOwnWrites) {
      request = Messages.with(request, "options", withLastPosition(read));
    }
    boolean takesItsTime =
        wait != null || kind == CallKind.WRITE || Messages.get(request, "wait_timeout") != null
            || (request instanceof ClaimPartitionsRequest claim && claim.hasProgress());
    Duration attemptTimeout = takesItsTime ? settings.timeout : ATTEMPT_TIMEOUT;
    boolean isBatchable = !takesItsTime && settings.pinned.isEmpty() && Batcher.accepts(request);
    var plan = new CallLoop.Plan(kind, deadline, attemptTimeout, settings.pinned, isBatchable);
    return new Prepared<>(
        request, plan, settings.pinned.isEmpty() ? wait : null, Times.after(Duration.ZERO));
  }

  private <Q extends Message, R extends Message> R run(
      MethodDescriptor<Q, R> method, Q request, CallLoop.Plan plan) {
    R response = new CallLoop<>(endpoints, plan, method, request).run();
    notePosition(response);
    return response;
  }

  private void notePosition(Message response) {
    Position applied = Messages.header(response).getApplied();
    if (applied.getGeneration() != 0) {
      lastPosition.updateAndGet(
          last -> last != null && Positions.covers(last, applied) ? last : applied);
    }
  }

  private ReadOptions withLastPosition(ReadOptions read) {
    Position last = lastPosition.get();
    boolean mayLag = read.getConsistency() == Consistency.CONSISTENCY_LOCAL;
    return mayLag && last != null && !read.hasMinPosition()
        ? read.toBuilder().setMinPosition(last).build()
        : read;
  }

  private static AwaitAppliedRequest waitOf(String clusterId, WriteOptions write) {
    var wait = AwaitAppliedRequest.newBuilder()
        .setClusterId(clusterId)
        .setWaitValue(write.getWaitValue())
        .setWaitCount(write.getWaitCount())
        .addAllWaitBrokerIds(write.getWaitBrokerIdsList());
    return (write.hasWaitTimeout() ? wait.setWaitTimeout(write.getWaitTimeout()) : wait).build();
  }

  /**
   * Continues the wait for a write's position under each new leader, within the original timeout.
   */
  private <R extends Message> R goOnWaiting(R response, Prepared<?> call) {
    AwaitAppliedRequest wait = call.brokerWait;
    ResponseHeader.Builder header = Messages.header(response).toBuilder();
    var ask = wait.toBuilder().setPosition(header.getPropagation().getPosition());
    Deadline waitEnd = call.start
        .offset(wait.getWaitTimeout().getSeconds(), TimeUnit.SECONDS)
        .offset(wait.getWaitTimeout().getNanos(), TimeUnit.NANOSECONDS);
    var plan = new CallLoop.Plan(
        CallKind.REPEATABLE, call.plan.deadline(), settings.timeout, "", /* isBatchable= */ false);
    while (header.getPropagation().getOutcome() == Propagation.Outcome.OUTCOME_LEADER_CHANGED) {
      if (wait.hasWaitTimeout()) {
        ask.setWaitTimeout(Times.toProto(Times.left(waitEnd)));
      }
      try {
        var answer = run(MetadataServiceGrpc.getAwaitAppliedMethod(), ask.build(), plan);
        header.setPropagation(answer.getHeader().getPropagation());
      } catch (KvorumException e) {
        break; // the response already says: committed, but the wait was cut short
      }
    }
    return Messages.with(response, "header", header.build());
  }
}
