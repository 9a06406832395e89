package kvorum.client;

import com.google.protobuf.Message;
import io.grpc.Status.Code;
import java.util.concurrent.CompletableFuture;

/**
 * An attempt that shares an RPC with others. It completes with its response or a KvorumException,
 * or with null if it was not executed and needs an RPC of its own. Its dependents must not block.
 */
final class BatchedCall extends CompletableFuture<Message> {
  final Attempt<? extends Message, ?> attempt;

  BatchedCall(Attempt<? extends Message, ?> attempt) {
    this.attempt = attempt;
  }

  void sendSingly() {
    complete(null);
  }

  void timeOut() {
    completeExceptionally(KvorumException.unanswered(Code.DEADLINE_EXCEEDED,
        "the controller did not answer in time"));
  }
}
