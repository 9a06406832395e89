package kvorum.client;

import com.google.protobuf.ByteString;
import com.google.protobuf.Message;
import io.grpc.Deadline;
import java.lang.System.Logger.Level;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.LongConsumer;
import java.util.function.Supplier;
import kvorum.v1.Broker.AcknowledgeMetadataRequest;
import kvorum.v1.Broker.HeartbeatRequest;
import kvorum.v1.Broker.HeartbeatResponse;
import kvorum.v1.Broker.RegisterBrokerRequest;
import kvorum.v1.Broker.RegisterBrokerResponse;
import kvorum.v1.Common.Position;
import kvorum.v1.Common.ResponseHeader;
import kvorum.v1.Common.SupportedFeature;
import kvorum.v1.Error.ErrorReason;

/**
 * Keeps a broker registered (KIP-631). It sends heartbeats with the applied offset, acknowledges
 * between heartbeats, and registers again if the controller no longer knows its epoch. Owned by the
 * broker. It runs its own thread. Thread-safe.
 */
public final class BrokerSession implements AutoCloseable {
  private static final Duration SHORT_PAUSE = Duration.ofMillis(100);
  private static final int MAX_REJECTION_CHARS = 1024 / 3; // each takes up to three bytes of UTF-8
  private static final int UNTOLD = -1;
  // The levels whose records this library can apply.
  private static final SupportedFeature KNOWN_LEVELS = SupportedFeature.newBuilder()
      .setName("metadata.version").setMinLevel(1).setMaxLevel(13).build();

  private final ControllerClient client;
  private final BrokerOptions options;
  private final int brokerId;
  private final LongConsumer onRegistered;
  private final Worker worker = new Worker("kvorum-broker-session", this::run);

  // The session's thread only.
  private final RegisterBrokerRequest.Builder registration;
  private final SessionHold hold = new SessionHold();
  private LogEndReport logEnds;
  private Duration fencedInterval = SHORT_PAUSE;
  private Deadline nextHeartbeat;
  private Deadline nextAcknowledge = Times.after(Duration.ZERO);
  private long reportedOffset;
  private long generation; // of the cluster; 0 if unknown

  // Shared with other threads. This object's monitor is never held during a call.
  private volatile long epoch = -1;
  private volatile boolean fenced = true;
  private volatile boolean closing;
  private volatile KvorumException lastError;
  private Position applied = Position.getDefaultInstance();
  private AcknowledgeMetadataRequest.Rejected rejected;
  private int rejectionToldIn = UNTOLD; // a leader epoch

  /** {@code onRegistered} gets the epoch of each registration, on the session's thread. */
  public BrokerSession(ControllerClient client, BrokerOptions options, LongConsumer onRegistered) {
    this.client = client.withTimeout(options.callTimeout);
    this.options = options;
    this.onRegistered = onRegistered;
    registration = options.registration.clone();
    if (registration.getFeaturesList().stream()
            .noneMatch(feature -> feature.getName().equals(KNOWN_LEVELS.getName()))) {
      registration.addFeatures(KNOWN_LEVELS);
    }
    brokerId = registration.getBrokerId();
  }

  public BrokerSession start() {
    worker.start();
    return this;
  }

  /** Records that the broker has applied everything below {@code position}. Does not block. */
  public synchronized void setApplied(Position position) {
    if (rejected != null
        && position.getOffset() > Math.max(applied.getOffset(), rejected.getOffset())) {
      rejected = null;
    }
    applied = position;
    notifyAll();
  }

  /** Reports that the record at {@code offset} cannot be applied, until the broker applies more. */
  public synchronized void setRejected(long offset, String message) {
    String begin = message.substring(0, Math.min(message.length(), MAX_REJECTION_CHARS));
    rejected = AcknowledgeMetadataRequest.Rejected.newBuilder()
        .setOffset(offset)
        .setMessage(KvorumException.oneLine(begin))
        .build();
    rejectionToldIn = UNTOLD;
    notifyAll();
  }

  /** Returns the broker epoch, or -1 if the broker is not registered. */
  public long epoch() {
    return epoch;
  }

  /** Returns whether the broker is fenced, according to the controller's last response. */
  public boolean isFenced() {
    return fenced;
  }

  /** Waits until the broker is unfenced. Returns false on timeout or if the session has ended. */
  public boolean awaitUnfenced(Duration timeout) {
    return Times.await(this, Times.after(timeout), () -> !fenced || closing) && !closing;
  }

  /** Returns the error of the last call, or empty if it succeeded. */
  public Optional<KvorumException> lastError() {
    return Optional.ofNullable(lastError);
  }

  /**
   * Returns a future that completes after {@link #close}, or fails if a registration is permanently
   * refused.
   */
  public CompletableFuture<Void> ended() {
    return worker.ended();
  }

  /**
   * Shuts down gracefully. Waits until the broker's leaderships have moved, for at most the
   * shutdown timeout.
   */
  @Override
  public void close() {
    synchronized (this) {
      closing = true;
      notifyAll();
    }
    worker.join();
  }

  private void run() {
    try {
      while (!closing) {
        if (epoch < 0) {
          register();
        } else if (isHeartbeatDue()) {
          heartbeat();
        } else if (hasNews() && nextAcknowledge.isExpired()) {
          acknowledge();
        } else {
          awaitWork();
        }
      }
      leave();
    } finally {
      hold.release();
      closing = true;
      setState(epoch, true);
    }
  }

  private synchronized void awaitWork() {
    boolean hadNews = hasNews();
    Times.await(this, hadNews ? nextHeartbeat.minimum(nextAcknowledge) : nextHeartbeat,
        () -> closing || isHeartbeatDue() || hasNews() != hadNews);
  }

  private boolean isHeartbeatDue() {
    // The epoch is the offset of the registration. Having applied that unfences the broker.
    boolean hasCaughtUp = reportedOffset <= epoch && appliedOffset() > epoch;
    return nextHeartbeat.isExpired() || hasCaughtUp && lastError == null;
  }

  // While the broker is fenced, heartbeats come fast and carry the offset themselves.
  private synchronized boolean hasNews() {
    return !fenced && appliedOffset() != reportedOffset
        || rejected != null && rejectionToldIn == UNTOLD;
  }

  // An offset from before a recovery belongs to another log.
  private synchronized long appliedOffset() {
    return generation == applied.getGeneration() ? applied.getOffset() : 0;
  }

  static ByteString newIncarnation() {
    byte[] incarnation = new byte[16];
    new SecureRandom().nextBytes(incarnation);
    return ByteString.copyFrom(incarnation);
  }

  private void register() {
    // All attempts use one incarnation id, so a retry finds a registration whose response was lost.
    var request = registration.setIncarnationId(newIncarnation()).build();
    registration.clearPreviousBrokerEpoch(); // valid for the first registration only
    var backoff = new Backoff(100, 1000);
    while (!closing) {
      Optional<RegisterBrokerResponse> answer = attempt(() -> client.registerBroker(request));
      if (answer.isPresent()) {
        beginIncarnation(answer.get().getBrokerEpoch());
        return;
      }
      if (Failure.classify(lastError) == Failure.PERMANENT) {
        throw lastError;
      }
      Times.await(this, Times.after(backoff.next()), () -> closing);
    }
  }

  private void beginIncarnation(long newEpoch) {
    hold.release();
    logEnds = new LogEndReport(options.logEnds);
    fencedInterval = SHORT_PAUSE;
    nextHeartbeat = Times.after(Duration.ZERO);
    reportedOffset = -1;
    synchronized (this) {
      rejectionToldIn = UNTOLD;
    }
    setState(newEpoch, true);
    onRegistered.accept(newEpoch);
  }

  private HeartbeatRequest.Builder heartbeatRequest() {
    return HeartbeatRequest.newBuilder()
        .setBrokerId(brokerId)
        .setBrokerEpoch(epoch)
        .setAppliedOffset(appliedOffset());
  }

  private void heartbeat() {
    HeartbeatRequest.Builder request = heartbeatRequest();
    logEnds.addTo(request);
    long sent = System.nanoTime(); // a slow response must not stretch the interval
    HeartbeatResponse answer = attempt(() -> client.heartbeat(request.build())).orElse(null);
    if (answer == null) {
      nextHeartbeat = Times.after(SHORT_PAUSE);
      return;
    }
    keepHold();
    reportedOffset = request.getAppliedOffset();
    setState(epoch, answer.getIsFenced());
    Duration interval = options.heartbeatInterval;
    interval = fenced ? Times.min(fencedInterval, interval) : interval;
    fencedInterval = fenced ? interval.multipliedBy(3).dividedBy(2) : SHORT_PAUSE;
    nextHeartbeat = Times.after(
        logEnds.onAnswer(answer) ? Duration.ZERO : interval.minusNanos(System.nanoTime() - sent));
  }

  private void keepHold() {
    Endpoints endpoints = client.endpoints;
    try {
      var channel = endpoints.channels.connect(endpoints.preferred(), Times.after(SHORT_PAUSE));
      hold.keep(channel, brokerId, epoch, options.earlyFencing);
    } catch (KvorumException e) {
      lastError = e; // the next heartbeat finds the leader
    }
  }

  private void acknowledge() {
    var request =
        AcknowledgeMetadataRequest.newBuilder().setBrokerId(brokerId).setBrokerEpoch(epoch);
    synchronized (this) {
      request.setAppliedOffset(appliedOffset());
      Optional.ofNullable(rejected).ifPresent(request::setRejected);
    }
    attempt(() -> client.acknowledgeMetadata(request.build())).ifPresent(answer -> {
      reportedOffset = request.getAppliedOffset();
      synchronized (this) {
        if (request.hasRejected() && request.getRejected().equals(rejected)) {
          rejectionToldIn = answer.getHeader().getLeaderEpoch();
        }
      }
    });
    nextAcknowledge = Times.after(options.acknowledgeInterval);
  }

  private void leave() {
    Deadline deadline = Times.after(options.shutdownTimeout);
    if (epoch >= 0 && hasNews()) {
      acknowledge();
    }
    while (epoch >= 0 && !deadline.isExpired()) {
      HeartbeatRequest request = heartbeatRequest().setWantShutdown(true).build();
      var answer = attempt(() -> client.withTimeout(Times.left(deadline)).heartbeat(request));
      if (answer.isEmpty() || answer.get().getShouldShutdown()) {
        return;
      }
      Times.sleepUntil(Times.after(SHORT_PAUSE));
    }
  }

  /** Returns the response, or empty if the call failed, in which case it sets {@code lastError}. */
  private <R extends Message> Optional<R> attempt(Supplier<R> call) {
    try {
      R answer = call.get();
      noteController(Messages.header(answer));
      return Optional.of(answer);
    } catch (KvorumException error) {
      if (error.isCancellation()) {
        throw error; // the endpoints are closed
      }
      if (lastError == null || lastError.reason() != error.reason()) {
        Worker.LOG.log(Level.WARNING, "broker " + brokerId + ": " + error.getMessage());
      }
      lastError = error;
      if (Failure.classify(error) == Failure.OUTDATED) {
        setState(-1, true);
      } else if (error.reason() == ErrorReason.INVALID_REQUEST) {
        generation = 0; // the offset may be beyond the log of a recovered cluster
      }
      return Optional.empty();
    }
  }

  private synchronized void noteController(ResponseHeader header) {
    lastError = null;
    if (header.getApplied().getGeneration() != 0) {
      generation = header.getApplied().getGeneration();
    }
    if (rejectionToldIn != header.getLeaderEpoch()) {
      rejectionToldIn = UNTOLD; // a controller keeps rejections in memory only
    }
  }

  private synchronized void setState(long newEpoch, boolean isFenced) {
    epoch = newEpoch;
    fenced = isFenced;
    notifyAll();
  }
}
