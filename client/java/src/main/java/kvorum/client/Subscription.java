package kvorum.client;

import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.Context;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.grpc.Status.Code;
import java.time.Duration;
import kvorum.v1.MetadataStreamServiceGrpc;
import kvorum.v1.Stream.SubscribeRequest;
import kvorum.v1.Stream.SubscribeResponse;

/**
 * One open Subscribe call. It reads one message ahead, so a slow listener holds the controller back
 * instead of filling memory. Read by the watcher's thread; any thread may close it.
 */
final class Subscription extends ClientCall.Listener<SubscribeResponse> implements AutoCloseable {
  static final MethodDescriptor<SubscribeRequest, SubscribeResponse> METHOD =
      MetadataStreamServiceGrpc.getSubscribeMethod();

  private final Context.CancellableContext context = Context.ROOT.withCancellation();
  private ClientCall<SubscribeRequest, SubscribeResponse> call;
  private SubscribeResponse message;
  private KvorumException end;

  void open(Channel channel, SubscribeRequest request) {
    context.run(() -> {
      call = channel.newCall(METHOD, CallOptions.DEFAULT);
      call.start(this, new Metadata());
      call.sendMessage(request);
      call.halfClose();
      call.request(1);
    });
  }

  /**
   * Returns the next message. Throws the final status if the stream has ended, even if it is OK, or
   * DEADLINE_EXCEEDED after {@code silence}.
   */
  SubscribeResponse read(Duration silence) {
    SubscribeResponse taken;
    synchronized (this) {
      if (!Times.await(this, Times.after(silence), () -> message != null || end != null)) {
        throw KvorumException.local(
            Code.DEADLINE_EXCEEDED, "the stream was silent for " + silence.toMillis() + " ms");
      }
      if (message == null) {
        throw end;
      }
      taken = message;
      message = null;
    }
    call.request(1);
    return taken;
  }

  @Override
  public synchronized void onMessage(SubscribeResponse received) {
    message = received;
    notifyAll();
  }

  @Override
  public synchronized void onClose(Status status, Metadata trailers) {
    end = KvorumException.of(status, trailers);
    notifyAll();
  }

  @Override
  public void close() {
    context.cancel(null);
  }
}
