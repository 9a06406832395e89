package kvorum.client;

import io.grpc.CallOptions;
import io.grpc.ClientCall;
import io.grpc.ClientInterceptors;
import io.grpc.Context;
import io.grpc.Deadline;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.grpc.Status.Code;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.ClientCalls;
import io.grpc.stub.MetadataUtils;
import java.util.concurrent.CompletableFuture;

/**
 * One transmission of a request. Its failures are {@link KvorumException}s.
 *
 * @param forwards true if a follower should forward the request to the leader
 */
record Attempt<Q, R>(Endpoints endpoints, ManagedChannel channel, MethodDescriptor<Q, R> method,
    Q request, Deadline end, boolean forwards) {
  /** Runs a call's listener on gRPC's network thread, so the listener must never block. */
  static final CallOptions ON_NETWORK_THREAD = CallOptions.DEFAULT.withExecutor(Runnable::run);

  private static final Metadata.Key<String> FORWARD =
      Metadata.Key.of("kvorum-forward", Metadata.ASCII_STRING_MARSHALLER);
  private static final Metadata.Key<String> NO_FORWARD =
      Metadata.Key.of("kvorum-no-forward", Metadata.ASCII_STRING_MARSHALLER);

  /** Blocks until the response arrives, the thread is interrupted, or its Context is cancelled. */
  R run() {
    try {
      var withHeaders = MetadataUtils.newAttachHeadersInterceptor(headers());
      R response = ClientCalls.blockingUnaryCall(ClientInterceptors.intercept(channel, withHeaders),
          method, CallOptions.DEFAULT.withDeadline(end), request);
      endpoints.served.add(method);
      return response;
    } catch (StatusRuntimeException e) {
      throw errorOf(e.getStatus(), e.getTrailers());
    }
  }

  /** Returns a future whose dependents must not block. Cancelling it cancels the RPC. */
  CompletableFuture<R> start() {
    var result = new CompletableFuture<R>();
    var context = Context.ROOT.withCancellation();
    result.whenComplete((response, failure) -> {
      if (result.isCancelled()) {
        context.cancel(null);
      }
    });
    context.run(() -> {
      ClientCall<Q, R> call = channel.newCall(method, ON_NETWORK_THREAD.withDeadline(end));
      call.start(listenerFor(result), headers());
      call.request(1);
      call.sendMessage(request);
      call.halfClose();
    });
    return result;
  }

  private ClientCall.Listener<R> listenerFor(CompletableFuture<R> result) {
    return new ClientCall.Listener<>() {
      private R response;

      @Override
      public void onMessage(R message) {
        response = message;
      }

      @Override
      public void onClose(Status status, Metadata trailers) {
        if (status.isOk() && response != null) {
          endpoints.served.add(method);
          result.complete(response);
        } else if (status.isOk()) {
          result.completeExceptionally(
              KvorumException.unanswered(Code.INTERNAL, "the call ended without a response"));
        } else {
          result.completeExceptionally(errorOf(status, trailers));
        }
      }
    };
  }

  private KvorumException errorOf(Status status, Metadata trailers) {
    return endpoints.served.review(method, KvorumException.of(status, trailers));
  }

  private Metadata headers() {
    var headers = new Metadata();
    headers.put(forwards ? FORWARD : NO_FORWARD, "1");
    return headers;
  }
}
