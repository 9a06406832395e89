package kvorum.client;

import com.google.protobuf.Message;
import io.grpc.ManagedChannel;
import io.grpc.Status.Code;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;

/**
 * Makes the attempts of one call without occupying a thread. Its steps run one after another, each
 * on the thread that completed the previous one, and never block.
 */
final class AsyncCall<Q extends Message, R extends Message, T> {
  /** Turns a call's outcome into its result. The supplier returns the response or throws. */
  interface Decoder<R, T> extends Function<Supplier<R>, T> {}

  private final Endpoints endpoints;
  private final CallLoop.Plan plan;
  private final CallLoop<Q, R> loop;
  private final Decoder<R, T> decoder;
  private final Function<R, CompletableFuture<R>> lastStep;
  private final CompletableFuture<T> result = new CompletableFuture<>();
  private volatile CompletableFuture<R> sent; // null before the first attempt

  AsyncCall(Endpoints endpoints, CallLoop.Plan plan, CallLoop<Q, R> loop, Decoder<R, T> decoder,
      Function<R, CompletableFuture<R>> lastStep) {
    this.endpoints = endpoints;
    this.plan = plan;
    this.loop = loop;
    this.decoder = decoder;
    this.lastStep = lastStep;
  }

  /** If the application completes or cancels the returned future, the call stops. */
  CompletableFuture<T> start() {
    result.whenComplete((value, failure) -> cancelAttempt());
    connect();
    return result;
  }

  private void connect() {
    String endpoint = loop.beginAttempt();
    then(plan.pinned().isEmpty()
            ? endpoints.connectInTurnAsync(endpoint)
            : CompletableFuture.supplyAsync(
                () -> endpoints.channels.connect(endpoint, plan.deadline()), Threads.BLOCKING),
        this::send, this::retry);
  }

  private void send(ManagedChannel channel) {
    if (plan.deadline().isExpired()) {
      fail(KvorumException.local(Code.DEADLINE_EXCEEDED, "no connection was ready in time"));
      return;
    }
    CompletableFuture<R> attempt = loop.startOn(channel);
    sent = attempt;
    if (result.isDone()) {
      cancelAttempt();
    }
    then(attempt, this::succeed, this::retry);
  }

  private void retry(KvorumException error) {
    try {
      Threads.at(loop.planRetry(error, /* isCancelled= */ false), () -> {
        if (loop.isTooLateToRetry()) {
          fail(error);
        } else if (!result.isDone()) {
          connect();
        }
      });
    } catch (KvorumException last) {
      fail(last);
    }
  }

  private void succeed(R response) {
    then(lastStep.apply(loop.noteAnswer(response)), last -> finish(() -> last), this::fail);
  }

  private void fail(KvorumException error) {
    KvorumException reported = loop.conclude(error);
    finish(() -> {
      throw reported;
    });
  }

  private void finish(Supplier<R> outcome) {
    Threads.CALLBACKS.execute(() -> {
      try {
        result.complete(decoder.apply(outcome));
      } catch (RuntimeException e) {
        result.completeExceptionally(e);
      }
    });
  }

  private void cancelAttempt() {
    CompletableFuture<R> attempt = sent;
    if (attempt != null && !attempt.isDone()) {
      attempt.cancel(false);
    }
  }

  /** Continues after a step, unless the call has stopped. An unexpected exception fails it. */
  private <V> void then(
      CompletableFuture<V> step, Consumer<V> onSuccess, Consumer<KvorumException> onError) {
    step.whenComplete((value, failure) -> {
      if (result.isDone()) {
        return;
      }
      Throwable cause = failure instanceof CompletionException ? failure.getCause() : failure;
      try {
        if (cause == null) {
          onSuccess.accept(value);
        } else if (cause instanceof KvorumException error) {
          onError.accept(error);
        } else {
          throw new CompletionException(cause);
        }
      } catch (RuntimeException | Error e) {
        Threads.CALLBACKS.execute(() -> result.completeExceptionally(e));
      }
    });
  }
}
