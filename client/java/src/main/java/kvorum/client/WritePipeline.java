package kvorum.client;

import com.google.protobuf.Message;
import io.grpc.ClientCall;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.Status;
import io.grpc.Status.Code;
import java.time.Duration;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicBoolean;
import kvorum.client.KvorumException.Outcome;
import kvorum.v1.EntryOuterClass.DeleteEntryRequest;
import kvorum.v1.EntryOuterClass.PutEntryRequest;
import kvorum.v1.Metadata.CommitRequest;
import kvorum.v1.Pipeline.PipelinedResult;
import kvorum.v1.Pipeline.PipelinedWrite;
import kvorum.v1.Pipeline.WriteRequest;
import kvorum.v1.Pipeline.WriteResponse;
import kvorum.v1.PipelineServiceGrpc;

/**
 * Sends writes on one call of PipelineService.Write. Each message has the writes that are waiting
 * when it is built. Owned by a Batcher. Any thread may add writes, and only {@link Threads#LOOP}
 * uses the call.
 */
final class WritePipeline extends ClientCall.Listener<WriteResponse> {
  private static final int MAX_WRITES_PER_MESSAGE = 1000;
  private static final int MAX_MESSAGE_BYTES = 256 << 10;
  private static final Duration IDLE_TIME = Duration.ofSeconds(1);

  private final ManagedChannel channel;
  private final BatchGate gate;
  private final boolean forwards;
  private final Queue<BatchedCall> waiting = new ConcurrentLinkedQueue<>();
  private final Map<Long, BatchedCall> sent = new ConcurrentHashMap<>(); // by tag
  private final AtomicBoolean isFlushDue = new AtomicBoolean();
  private volatile boolean isRetired;
  private volatile boolean hasAnswered;

  // The loop's thread only.
  private ClientCall<WriteRequest, WriteResponse> call; // null before it begins and after it ends
  private long lastTag;
  private boolean isHalfClosed;

  /** {@code forwards} is true if the address is the only one, so that it may be a follower's. */
  WritePipeline(ManagedChannel channel, BatchGate gate, boolean forwards) {
    this.channel = channel;
    this.gate = gate;
    this.forwards = forwards;
  }

  boolean takesWritesFor(ManagedChannel wanted) {
    return channel == wanted && !isRetired;
  }

  void add(BatchedCall write) {
    write.whenComplete((response, failure) -> {
      if (failure instanceof KvorumException e && e.isTimeout() && !e.isFromController()) {
        retire(); // the leader may hang
      }
    });
    waiting.add(write);
    flushSoon();
  }

  @Override
  public void onReady() {
    flushSoon();
  }

  @Override
  public void onMessage(WriteResponse response) {
    hasAnswered = true;
    for (PipelinedResult result : response.getResultsList()) {
      BatchedCall write = sent.remove(result.getTag());
      if (write != null) {
        complete(write, result);
      }
    }
  }

  @Override
  public void onClose(Status status, Metadata trailers) {
    isRetired = true;
    Threads.LOOP.execute(() -> end(KvorumException.of(status, trailers)));
  }

  /** If the call has never responded, a proxy may buffer its messages, so batching pauses. */
  private void retire() {
    if (!hasAnswered) {
      gate.noteRefusal();
    }
    isRetired = true;
    flushSoon();
  }

  private void flushSoon() {
    if (isFlushDue.compareAndSet(false, true)) {
      Threads.LOOP.execute(this::flush);
    }
  }

  private void flush() {
    if (!isRetired) {
      Thread.yield(); // lets the callers that are ready to run join this message
    }
    isFlushDue.set(false);
    if (isRetired) {
      for (BatchedCall write = waiting.poll(); write != null; write = waiting.poll()) {
        write.sendSingly();
      }
      if (call != null && !isHalfClosed) {
        isHalfClosed = true;
        call.halfClose();
      }
      return;
    }
    if (call == null) {
      call = channel.newCall(PipelineServiceGrpc.getWriteMethod(), Attempt.ON_NETWORK_THREAD);
      call.start(this, new Metadata());
      call.request(Integer.MAX_VALUE);
      closeWhenIdleSince(-1);
    }
    while (call.isReady() && !waiting.isEmpty()) {
      sendWaiting();
    }
  }

  private void sendWaiting() {
    var message = WriteRequest.newBuilder();
    int bytes = 0;
    while (message.getWritesCount() < MAX_WRITES_PER_MESSAGE && bytes < MAX_MESSAGE_BYTES
        && !waiting.isEmpty()) {
      BatchedCall write = waiting.remove();
      if (!write.isDone()) {
        sent.put(++lastTag, write);
        message.addWrites(encode(lastTag, write.attempt));
        bytes += write.attempt.request().getSerializedSize();
      }
    }
    if (message.getWritesCount() > 0) {
      call.sendMessage(message.build());
    }
  }

  /**
   * Retires a call that is idle or has never responded. Also cancels a retired call that the
   * controller does not end, once no caller waits for it.
   */
  private void closeWhenIdleSince(long tag) {
    Threads.at(Times.after(IDLE_TIME), () -> {
      if (call == null) {
        return;
      }
      sent.values().removeIf(BatchedCall::isDone);
      if (sent.isEmpty() && isHalfClosed) {
        call.cancel("the pipeline is no longer used", null);
        return;
      }
      boolean isIdle = sent.isEmpty() && waiting.isEmpty() && tag == lastTag;
      if (!isRetired && (isIdle || !hasAnswered)) {
        retire();
      }
      closeWhenIdleSince(lastTag);
    });
  }

  private void end(KvorumException status) {
    call = null;
    boolean isRefused = isRefusal(status);
    boolean isBroken = !status.isEndOfStream() && !status.isFromController();
    if (isRefused || isBroken && !hasAnswered && !isHalfClosed) {
      gate.noteRefusal();
    }
    for (BatchedCall write : sent.values()) {
      if (isRefused || status.isEndOfStream()) {
        write.sendSingly(); // a controller answers every write that it has accepted
      } else if (isBroken) {
        // After an answer, not even a proxy's refusal shows that the write was not executed.
        write.completeExceptionally(
            KvorumException.unanswered(Code.UNAVAILABLE, status.getMessage()));
      } else {
        write.completeExceptionally(status);
      }
    }
    sent.clear();
    flush();
  }

  /** Returns true if this endpoint takes no pipeline, but may take the writes singly. */
  private boolean isRefusal(KvorumException status) {
    if (!status.isFromController()) {
      return status.isRefusal() && !hasAnswered;
    }
    return status.outcome() == Outcome.NOT_EXECUTED && switch (status.reason()) {
      case NOT_CONTROLLER -> forwards; // a follower forwards only single calls
      case LEADER_NOT_AVAILABLE, SHUTTING_DOWN -> false;
      default -> true;
    };
  }

  private static PipelinedWrite encode(long tag, Attempt<? extends Message, ?> attempt) {
    int timeoutMs = (int) Math.max(1, Times.left(attempt.end()).toMillis());
    var write = PipelinedWrite.newBuilder().setTag(tag).setTimeoutMs(timeoutMs);
    if (attempt.request() instanceof PutEntryRequest put) {
      write.setPutEntry(put);
    } else if (attempt.request() instanceof DeleteEntryRequest delete) {
      write.setDeleteEntry(delete);
    } else {
      write.setCommit((CommitRequest) attempt.request());
    }
    return write.build();
  }

  private static void complete(BatchedCall write, PipelinedResult result) {
    switch (result.getResultCase()) {
      case PUT_ENTRY -> write.complete(result.getPutEntry());
      case DELETE_ENTRY -> write.complete(result.getDeleteEntry());
      case COMMIT -> write.complete(result.getCommit());
      case FAILURE -> write.completeExceptionally(KvorumException.of(result.getFailure()));
      default -> write.completeExceptionally(
          KvorumException.unanswered(Code.INTERNAL, "the write has no result"));
    }
  }
}
