package kvorum.client;

import kvorum.client.KvorumException.Outcome;
import kvorum.client.KvorumException.Retry;

/** Decides how calls, lock waits, sessions, streams and leases react to an error. */
enum Failure {
  /** The same request can succeed later, or at another controller. */
  TRANSIENT,
  /** The caller's session, registration or position is no longer valid. */
  OUTDATED,
  /** This call has failed, but a later one can succeed. */
  REJECTED,
  /** The request, the permissions or a version must change first, or the caller has stopped. */
  PERMANENT;

  static Failure classify(KvorumException error) {
    Retry retry = error.retry();
    boolean mayPass = error.outcome() == Outcome.UNKNOWN
        ? retry != Retry.NO || !error.isFromController()
        : error.outcome() == Outcome.NOT_EXECUTED
            && (retry == Retry.SAME_NODE || retry == Retry.OTHER_NODE);
    if (mayPass) {
      return TRANSIENT;
    }
    return switch (error.reason()) {
      case SESSION_EXPIRED, STALE_BROKER_EPOCH, BROKER_ID_NOT_REGISTERED, GENERATION_MISMATCH,
          POSITION_DISCARDED, POSITION_OUT_OF_RANGE -> OUTDATED;
      case INCONSISTENT_CLUSTER_ID, UNSUPPORTED_VERSION -> PERMANENT;
      default -> error.isRefusal() || error.isCancellation() ? PERMANENT : REJECTED;
    };
  }
}
