package kvorum.client;

import io.grpc.ManagedChannel;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ThreadLocalRandom;
import kvorum.v1.Common.Consistency;
import kvorum.v1.Common.Position;
import kvorum.v1.Stream.MetadataUpdate;
import kvorum.v1.Stream.SubscribeRequest;
import kvorum.v1.Stream.SubscribeResponse;

/**
 * Follows the committed metadata. It keeps one stream open, resumes from the listener's position
 * after a failure, and switches controllers after a timeout or GoAway. Owned by the application. It
 * calls the listener on its own thread. Its first snapshot has every write that was acknowledged
 * before the start, unless it belongs to a broker or no leader answers for 3 s. Thread-safe.
 */
public final class MetadataWatcher implements AutoCloseable {
  /** Exceeds the 3 s that a lagging controller waits before it sends GoAway. */
  private static final Duration HELLO_TIMEOUT = Duration.ofSeconds(4);
  private static final long MIN_SILENCE_MS = 500;
  private static final long SILENT_BOOKMARK_INTERVALS = 3;

  /**
   * The progress of the watcher.
   *
   * @param isLive true if a stream is open and past its snapshot
   * @param endpoint the endpoint that serves the stream, or was tried last
   * @param position the exclusive end of the delivered data; resume here with {@code filterId}
   * @param brokenPromiseCount the number of streams with a gap, duplicate or misplaced update
   * @param lastError why the last stream ended
   */
  public record Progress(boolean isLive, String endpoint, Optional<Position> position,
      long filterId, long streamCount, long brokenPromiseCount, String lastError) {}

  private final Endpoints endpoints;
  private final Worker worker = new Worker("kvorum-watcher", this::run);
  private volatile SubscribeRequest request;
  private volatile Progress progress;
  private volatile Subscription open;
  private volatile boolean closed;

  // The watcher's thread only.
  private final StreamAssembler assembler;
  private final MetadataListener listener;
  private final StreamStart start;
  private final OutageLog outage = new OutageLog("follow the metadata");
  private final Backoff backoff = new Backoff(20, 500);
  private String endpoint = "";
  private String lastError = "";
  private long streamCount;
  private long brokenPromiseCount;
  private boolean wasLive;
  private boolean madeProgress; // on the current stream
  private boolean isUnconfirmed; // the current stream began without a leader

  /**
   * {@code request} sets the filter, the source and, optionally, the position to resume from. With
   * {@code resume_any_filter}, the watcher fails if a controller rejects its position.
   */
  public MetadataWatcher(
      ControllerClient client, SubscribeRequest request, MetadataListener listener) {
    endpoints = client.endpoints;
    this.request = client.addressed(request);
    this.listener = listener;
    assembler = new StreamAssembler(listener, request);
    start = new StreamStart(client);
    publishProgress();
  }

  public MetadataWatcher start() {
    worker.start();
    return this;
  }

  /** Subscribes as this broker from the next stream on. */
  public void setBroker(int brokerId, long brokerEpoch) {
    request = request.toBuilder().setBrokerId(brokerId).setBrokerEpoch(brokerEpoch).build();
  }

  public Progress progress() {
    return progress;
  }

  /**
   * Returns a future that completes after {@link #close}. It fails if the watcher stops
   * permanently, because the listener threw, the request is invalid or for another cluster, or a
   * controller denied it. A broker's stream that has been live outlasts a denial.
   */
  public CompletableFuture<Void> ended() {
    return worker.ended();
  }

  /** Stops the watcher. The listener is not called after this returns. */
  @Override
  public void close() {
    synchronized (this) {
      closed = true;
      notifyAll();
    }
    Optional.ofNullable(open).ifPresent(Subscription::close);
    worker.join();
  }

  private void run() {
    try {
      followUntilClosed();
    } catch (Throwable e) {
      listener.onFailure(e);
      throw e;
    }
  }

  private void followUntilClosed() {
    List<String> all = endpoints.configured();
    // spreads subscribers over the controllers
    int turn = ThreadLocalRandom.current().nextInt(all.size());
    String hint = "";
    while (!closed) {
      endpoint = hint.isEmpty() || start.skips(hint) ? endpoints.inTurn(turn++) : hint;
      try (var subscription = new Subscription()) {
        open = subscription;
        hint = follow(subscription);
      } catch (StreamAssembler.BrokenPromise e) {
        brokenPromiseCount++;
        lastError = e.getMessage();
        hint = "";
      } finally {
        assembler.onStreamEnd();
        publishProgress();
      }
      if (!closed) {
        outage.failed(lastError);
      }
      if (madeProgress) {
        backoff.reset();
        madeProgress = false;
      }
      Times.await(this, Times.after(backoff.next()), () -> closed);
    }
  }

  /** Reads one stream to its end. Returns the next endpoint, or an empty string for any. */
  private String follow(Subscription subscription) throws StreamAssembler.BrokenPromise {
    ManagedChannel channel = null;
    Duration silence = HELLO_TIMEOUT;
    boolean hasBookmark = false;
    SubscribeRequest sent = nextRequest();
    isUnconfirmed = sent.getStart().getConsistency() == Consistency.CONSISTENCY_LOCAL;
    while (!closed) {
      SubscribeResponse message;
      try { // excludes the listener, whose own failed calls do not mean that the stream ended
        if (channel == null) {
          channel = endpoints.connectInTurn(endpoint, Times.after(HELLO_TIMEOUT));
          subscription.open(channel, sent);
          streamCount++;
        }
        message = subscription.read(silence);
      } catch (KvorumException end) {
        return closed ? "" : onEnd(endpoints.served.review(Subscription.METHOD, end), channel);
      }
      endpoints.served.add(Subscription.METHOD);
      for (MetadataUpdate update : message.getUpdatesList()) {
        if (closed) {
          return "";
        }
        hasBookmark |= update.hasBookmark();
        if (update.hasGoAway()) {
          madeProgress &= hasBookmark; // a stale controller sends none, and all may be stale
          lastError = "GoAway: " + KvorumException.oneLine(update.getGoAway().getMessage());
          return update.getGoAway().getHint();
        }
        assembler.onUpdate(update);
      }
      if (assembler.isLive()) {
        wasLive = true;
        madeProgress = true;
        outage.succeeded();
        start.succeeded();
        endpoints.noteNode(endpoint, assembler.hello().getNodeId());
      }
      long silenceMs = assembler.hello().getBookmarkIntervalMs() * SILENT_BOOKMARK_INTERVALS;
      silence = Duration.ofMillis(Math.max(silenceMs, MIN_SILENCE_MS));
      publishProgress();
    }
    return "";
  }

  /** Only the listener may call this. */
  boolean isUnconfirmed() {
    return isUnconfirmed;
  }

  private SubscribeRequest nextRequest() {
    var next = request.toBuilder().clearResumeFrom().setResumeFilterId(assembler.filterId());
    next.setResumeAnyFilter(assembler.acceptsAnyFilter());
    assembler.position().ifPresent(next::setResumeFrom);
    boolean isBroker = next.hasBrokerId() || next.getFilter().hasHostedByNode();
    if (!next.hasResumeFrom() && !next.hasStart() && !isBroker) {
      next.setStart(start.optionsFor(endpoint));
    }
    return next.build();
  }

  private String onEnd(KvorumException end, ManagedChannel channel) {
    if (end.isEndOfStream()) {
      lastError = "the controller closed the stream";
      return assembler.isLive() ? endpoint : ""; // the stream only reached its maximum age
    }
    lastError = end.getMessage();
    Failure failure = Failure.classify(end);
    // One wrong ACL must not stop all running brokers.
    boolean isTolerated = end.isDenial() && request.hasBrokerId() && wasLive;
    if (failure == Failure.PERMANENT && !isTolerated
        || failure == Failure.OUTDATED && request.getResumeAnyFilter()) {
      throw end;
    }
    if (failure == Failure.OUTDATED) {
      assembler.forgetPosition();
    } else if (end.isTimeout()) {
      endpoints.channels.retire(channel); // a NAT may have forgotten the connection
    }
    return endpoints.leaderNamedBy(endpoint, end);
  }

  private void publishProgress() {
    progress = new Progress(assembler.isLive(), endpoint, assembler.position(),
        assembler.filterId(), streamCount, brokenPromiseCount, lastError);
  }
}
