package kvorum.client;

import io.grpc.MethodDescriptor;
import io.grpc.protobuf.ProtoMethodDescriptorSupplier;
import kvorum.v1.Retry;

/** Whether a request may be retried when its outcome is unknown. */
enum CallKind {
  /** Safe to retry, because it is a read or an idempotent write. */
  REPEATABLE,
  /** Safe to retry, because it carries a request_id. */
  ONCE,
  /** Not safe to retry. */
  WRITE;

  /** Returns the rule that the schema declares for a method. */
  static CallKind of(MethodDescriptor<?, ?> method) {
    var schema = (ProtoMethodDescriptorSupplier) method.getSchemaDescriptor();
    return switch (schema.getMethodDescriptor().getOptions().getExtension(Retry.retryRule)) {
      case RETRY_RULE_READ, RETRY_RULE_IDEMPOTENT -> REPEATABLE;
      case RETRY_RULE_REQUEST_ID -> ONCE;
      default -> WRITE;
    };
  }
}
