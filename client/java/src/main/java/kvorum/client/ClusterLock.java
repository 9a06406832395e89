package kvorum.client;

import com.google.protobuf.ByteString;
import io.grpc.Deadline;
import io.grpc.Status.Code;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.Optional;
import kvorum.v1.Error.ErrorReason;
import kvorum.v1.Session.AcquireLockRequest;

/**
 * A cluster-wide lock that is granted in request order. Each acquisition has its own session, so
 * threads exclude each other as processes do. It is not reentrant. Thread-safe.
 */
public final class ClusterLock {
  private static final Duration MAX_PARKED = Duration.ofMillis(2500);
  private static final Duration ANSWER_TIME = Duration.ofSeconds(1);
  /** A short wait for the lock must still leave time to connect. */
  private static final Duration MIN_CALL = Duration.ofSeconds(2);
  private static final Duration RETRY_PAUSE = Duration.ofMillis(50);

  private final ControllerClient client;
  private final EntryName name;
  private final Duration ttl;

  /** {@code ttl}, 1 s to 1 h, is how long the lock outlives an unreachable holder. */
  public ClusterLock(ControllerClient client, EntryName name, Duration ttl) {
    this.client = client;
    this.name = name;
    this.ttl = ttl;
  }

  /** Waits for the lock until the thread is interrupted. */
  public HeldLock acquire() {
    return tryAcquire(ChronoUnit.FOREVER.getDuration()).orElseThrow();
  }

  /**
   * Waits for the lock, and returns empty if another holder still has it after {@code timeout}.
   * During an outage this takes up to 3 s longer. A timeout of zero tries once, within the
   * client's timeout.
   *
   * @throws KvorumException if it is refused, or no leader answers when the time is over
   */
  public Optional<HeldLock> tryAcquire(Duration timeout) {
    return tryAcquire(ByteString.EMPTY, timeout);
  }

  Optional<HeldLock> tryAcquire(ByteString value, Duration timeout) {
    return new Acquisition(value, timeout).run();
  }

  /** One wait for the lock. Used by the calling thread only. */
  private final class Acquisition {
    private final OutageLog outage = new OutageLog("request the lock " + name.key());
    private final AcquireLockRequest.Builder request;
    private final Deadline deadline;
    private final Duration minCall;

    Acquisition(ByteString value, Duration timeout) {
      request = AcquireLockRequest.newBuilder()
          .setNamespace(name.namespace()).setKey(name.key()).setValue(value);
      deadline = Times.after(timeout);
      minCall = timeout.isZero() ? client.timeout() : MIN_CALL;
    }

    Optional<HeldLock> run() {
      while (true) {
        try {
          return acquireInNewSession();
        } catch (KvorumException e) {
          Failure failure = Failure.classify(e);
          pauseOrThrow(e, failure == Failure.TRANSIENT || failure == Failure.OUTDATED);
        }
      }
    }

    private Optional<HeldLock> acquireInNewSession() {
      Duration openTimeout = Times.min(Times.max(Times.left(deadline), minCall), client.timeout());
      var session = ClientSession.open(client, ttl, "lock", openTimeout);
      long number = 0;
      try {
        number = awaitNumber(session);
      } finally {
        if (number == 0) {
          session.closeWithin(ANSWER_TIME); // which leaves the queue
        }
      }
      return Optional.ofNullable(number == 0 ? null : new HeldLock(client, name, session, number));
    }

    /** Returns 0 at the deadline. The session keeps its place in the queue between the calls. */
    private long awaitNumber(ClientSession session) {
      request.setSessionId(session.id());
      while (session.isValid()) {
        Duration wait = Times.min(Times.left(deadline), MAX_PARKED);
        request.setWaitTimeout(Times.toProto(wait));
        try {
          var caller = client.withTimeout(Times.max(wait.plus(ANSWER_TIME), minCall));
          long number = caller.acquireLock(request.build()).getLockNumber();
          outage.succeeded();
          if (number == 0 ? deadline.isExpired() : session.isValid()) {
            return number;
          }
        } catch (KvorumException e) {
          pauseOrThrow(e, Failure.classify(e) == Failure.TRANSIENT);
        }
      }
      throw KvorumException.local(Code.NOT_FOUND, ErrorReason.SESSION_EXPIRED,
          "the session was not renewed in time while it waited for " + name.key());
    }

    private void pauseOrThrow(KvorumException error, boolean mayPass) {
      if (!mayPass || deadline.isExpired()) {
        throw error;
      }
      outage.failed(error.getMessage());
      Times.sleepUntil(Times.after(RETRY_PAUSE));
    }
  }
}
