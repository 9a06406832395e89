package kvorum.client;

import io.grpc.ManagedChannel;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import kvorum.v1.Broker.HoldSessionRequest;
import kvorum.v1.BrokerServiceGrpc;

/**
 * The open HoldSession call by which the controller notices that this process is gone. Owned by
 * BrokerSession; its thread only.
 */
final class SessionHold {
  private Future<?> call = CompletableFuture.completedFuture(null);
  private ManagedChannel heldOn;

  /** Opens a call on {@code channel}, unless one is open there. */
  void keep(ManagedChannel channel, int brokerId, long epoch, boolean earlyFencing) {
    if (channel != heldOn || call.isDone()) {
      Future<?> before = call;
      call = BrokerServiceGrpc.newFutureStub(channel).holdSession(HoldSessionRequest.newBuilder()
          .setBrokerId(brokerId).setBrokerEpoch(epoch).setEarlyFencing(earlyFencing).build());
      heldOn = channel;
      before.cancel(true);
    }
  }

  void release() {
    call.cancel(true);
  }
}
