package kvorum.client;

import com.google.protobuf.Message;
import io.grpc.Context;
import io.grpc.Contexts;
import io.grpc.Status.Code;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import kvorum.v1.EntryOuterClass.DeleteEntryRequest;
import kvorum.v1.EntryOuterClass.GetEntryRequest;
import kvorum.v1.EntryOuterClass.PutEntryRequest;
import kvorum.v1.Metadata.CommitRequest;

/**
 * Sends the attempts for one endpoint in batches while they overlap, and otherwise singly. Owned by
 * Endpoints. Thread-safe.
 */
final class Batcher {
  /** A larger write would delay the small ones behind it. */
  private static final int MAX_WRITE_BYTES = 128 << 10;
  /** Enough for every valid name. */
  private static final int MAX_GET_BYTES = 1 << 10;

  final BatchGate writeGate = new BatchGate();
  final BatchGate getGate = new BatchGate();
  private final GetBatches gets = new GetBatches(getGate);
  private WritePipeline pipeline; // null before the first batched write; guarded by this

  /** Returns true if this request can share an RPC, provided that it does not wait for brokers. */
  static boolean accepts(Message request) {
    if (request instanceof GetEntryRequest get) {
      // A get that waits for a position would delay its batch.
      return !get.getOptions().hasMinPosition() && get.getSerializedSize() <= MAX_GET_BYTES;
    }
    boolean isWrite = request instanceof PutEntryRequest || request instanceof DeleteEntryRequest
        || request instanceof CommitRequest;
    return isWrite && request.getSerializedSize() <= MAX_WRITE_BYTES;
  }

  /** Like {@link Attempt#run}. */
  <R extends Message> R run(Attempt<? extends Message, R> attempt) {
    BatchGate gate = gateOf(attempt);
    boolean isBatched = gate.enter();
    try {
      Message response = isBatched ? await(submit(attempt)) : null;
      return response == null ? attempt.run() : responseOf(attempt, response);
    } finally {
      gate.leave();
    }
  }

  /** Like {@link Attempt#start}. */
  <R extends Message> CompletableFuture<R> start(Attempt<? extends Message, R> attempt) {
    BatchGate gate = gateOf(attempt);
    CompletableFuture<R> result = gate.enter() ? startBatched(attempt) : attempt.start();
    result.whenComplete((response, failure) -> gate.leave());
    return result;
  }

  private <R extends Message> CompletableFuture<R> startBatched(
      Attempt<? extends Message, R> attempt) {
    BatchedCall call = submit(attempt);
    Future<?> timer = Threads.at(attempt.end(), call::timeOut);
    CompletableFuture<R> result = call.thenCompose(response -> response == null
        ? attempt.start()
        : CompletableFuture.completedFuture(responseOf(attempt, response)));
    result.whenComplete((response, failure) -> {
      timer.cancel(false);
      if (!call.isDone()) {
        call.cancel(false);
      }
    });
    return result;
  }

  private BatchGate gateOf(Attempt<?, ?> attempt) {
    return attempt.request() instanceof GetEntryRequest ? getGate : writeGate;
  }

  private BatchedCall submit(Attempt<? extends Message, ?> attempt) {
    var call = new BatchedCall(attempt);
    if (attempt.request() instanceof GetEntryRequest) {
      gets.add(call);
    } else {
      pipelineFor(attempt).add(call);
    }
    return call;
  }

  private synchronized WritePipeline pipelineFor(Attempt<?, ?> attempt) {
    if (pipeline == null || !pipeline.takesWritesFor(attempt.channel())) {
      pipeline = new WritePipeline(attempt.channel(), writeGate, attempt.forwards());
    }
    return pipeline;
  }

  @SuppressWarnings("unchecked") // a batch answers each request with its method's response
  private static <R> R responseOf(Attempt<?, R> attempt, Message response) {
    attempt.endpoints().served.add(attempt.method());
    return (R) response;
  }

  private static Message await(BatchedCall call) {
    Context context = Context.current();
    Context.CancellationListener onCancel =
        cancelled -> call.completeExceptionally(
            KvorumException.of(Contexts.statusFromCancelled(cancelled), null));
    context.addListener(onCancel, Runnable::run);
    boolean isInterrupted = false;
    try {
      while (true) {
        try {
          return call.get(Times.nanosLeft(call.attempt.end()), TimeUnit.NANOSECONDS);
        } catch (TimeoutException e) {
          call.timeOut();
        } catch (InterruptedException e) {
          isInterrupted = true;
          call.completeExceptionally(
              KvorumException.unanswered(Code.CANCELLED, "the thread was interrupted"));
        } catch (ExecutionException e) {
          throw ((KvorumException) e.getCause()).withCurrentStack();
        }
      }
    } finally {
      context.removeListener(onCancel);
      if (isInterrupted) {
        Thread.currentThread().interrupt();
      }
    }
  }
}
