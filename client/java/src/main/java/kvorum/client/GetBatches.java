package kvorum.client;

import io.grpc.Deadline;
import io.grpc.ManagedChannel;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicBoolean;
import kvorum.v1.Common.ReadOptions;
import kvorum.v1.EntryOuterClass.GetEntriesRequest;
import kvorum.v1.EntryOuterClass.GetEntriesResponse;
import kvorum.v1.EntryOuterClass.GetEntryRequest;
import kvorum.v1.EntryOuterClass.GetEntryResponse;
import kvorum.v1.EntryServiceGrpc;
import kvorum.v1.Error.ErrorReason;

/**
 * Sends gets with GetMany. A get only joins a request that is sent after it began, so it stays
 * linearizable. Owned by a Batcher. Any thread may add gets, and {@link Threads#LOOP} sends them.
 */
final class GetBatches {
  /** Further gets collect meanwhile, so the batches grow with the load. */
  private static final int MAX_CALLS_IN_FLIGHT = 2;

  /** The parts that the gets of one request have in common. */
  private record Kind(ManagedChannel channel, boolean forwards, String clusterId,
      ReadOptions options) {}

  private static final class Line {
    final Queue<BatchedCall> waiting = new ArrayDeque<>();
    int callsInFlight;
  }

  private final BatchGate gate;
  private final Queue<BatchedCall> added = new ConcurrentLinkedQueue<>();
  private final AtomicBoolean isFlushDue = new AtomicBoolean();
  private final Map<Kind, Line> lines = new HashMap<>(); // the loop's thread only

  GetBatches(BatchGate gate) {
    this.gate = gate;
  }

  void add(BatchedCall get) {
    added.add(get);
    if (isFlushDue.compareAndSet(false, true)) {
      Threads.LOOP.execute(this::flush);
    }
  }

  private void flush() {
    isFlushDue.set(false);
    for (BatchedCall get = added.poll(); get != null; get = added.poll()) {
      var request = (GetEntryRequest) get.attempt.request();
      var kind = new Kind(get.attempt.channel(), get.attempt.forwards(), request.getClusterId(),
          request.getOptions());
      lines.computeIfAbsent(kind, unused -> new Line()).waiting.add(get);
    }
    lines.forEach((kind, line) -> {
      while (line.callsInFlight < MAX_CALLS_IN_FLIGHT && !line.waiting.isEmpty()) {
        sendWaiting(kind, line);
      }
    });
    lines.values().removeIf(line -> line.callsInFlight == 0);
  }

  private void sendWaiting(Kind kind, Line line) {
    var request =
        GetEntriesRequest.newBuilder().setClusterId(kind.clusterId).setOptions(kind.options);
    List<BatchedCall> gets = new ArrayList<>();
    while (gets.size() < EntryReads.MAX_KEYS_PER_GET && !line.waiting.isEmpty()) {
      BatchedCall get = line.waiting.remove();
      if (!get.isDone()) {
        var one = (GetEntryRequest) get.attempt.request();
        request.addNamesBuilder().setNamespace(one.getNamespace()).setKey(one.getKey());
        gets.add(get);
      }
    }
    if (gets.isEmpty()) {
      return;
    }
    Deadline end = gets.stream().map(get -> get.attempt.end()).max(Deadline::compareTo).get();
    line.callsInFlight++;
    new Attempt<>(gets.get(0).attempt.endpoints(), kind.channel,
        EntryServiceGrpc.getGetManyMethod(), request.build(), end, kind.forwards)
        .start().whenComplete((response, failure) -> {
          if (failure == null) {
            complete(gets, response);
          } else {
            fail(gets, (KvorumException) failure);
          }
          Threads.LOOP.execute(() -> {
            line.callsInFlight--;
            flush();
          });
        });
  }

  private static void complete(List<BatchedCall> gets, GetEntriesResponse response) {
    for (int i = 0; i < gets.size(); i++) {
      var result = i < response.getResultsCount() ? response.getResults(i) : null;
      if (result != null && result.hasEntry()) {
        gets.get(i).complete(GetEntryResponse.newBuilder()
            .setHeader(response.getHeader()).setEntry(result.getEntry()).build());
      } else if (result != null
          && result.getStatus().getReason().equals(ErrorReason.UNKNOWN_KEY.name())) {
        gets.get(i).completeExceptionally(KvorumException.of(result.getStatus()));
      } else {
        gets.get(i).sendSingly(); // it is unread, or Get has the details of its error
      }
    }
  }

  private void fail(List<BatchedCall> gets, KvorumException error) {
    if (error.isRefusal() || Failure.classify(error) != Failure.TRANSIENT) {
      gate.noteRefusal();
      gets.forEach(BatchedCall::sendSingly);
    } else {
      gets.forEach(get -> get.completeExceptionally(error));
    }
  }
}
