package kvorum.client;

import java.util.concurrent.CompletableFuture;
import kvorum.v1.Common.Position;
import kvorum.v1.Stream.SubscribeFilter;
import kvorum.v1.Stream.SubscribeRequest;

/**
 * Combines a broker's session, watcher and cache. A commit is acknowledged when the listener
 * returns, and rejected if it throws. Owned by the broker. Thread-safe.
 */
public final class BrokerRuntime implements AutoCloseable {
  /** The callbacks that the broker implements. */
  public interface Listener {
    /** Called after each registration, on the session's thread. */
    default void onRegistered(long brokerEpoch) {}

    /** Called after each snapshot and each commit, on the watcher's thread. */
    void onChange(MetadataChanges changes);
  }

  private final MetadataCache cache = new MetadataCache();
  private final MetadataWatcher watcher;
  private final BrokerSession session;
  private final FutureCopies ended;

  public BrokerRuntime(ControllerClient client, BrokerOptions options, Listener listener) {
    this(client, options, SubscribeFilter.getDefaultInstance(), listener);
  }

  /** Creates a runtime whose cache receives only the records that match {@code filter}. */
  public BrokerRuntime(
      ControllerClient client, BrokerOptions options, SubscribeFilter filter, Listener listener) {
    int id = options.registration.getBrokerId();
    var request = SubscribeRequest.newBuilder().setSubscriberId("broker-" + id).setFilter(filter);
    watcher = new MetadataWatcher(client, request.build(), cache);
    session = new BrokerSession(client, options, epoch -> {
      listener.onRegistered(epoch);
      watcher.setBroker(id, epoch);
      watcher.start();
    });
    cache.addListener(changes -> {
      listener.onChange(changes);
      session.setApplied(changes.snapshot().position());
    });
    var watcherEnded = watcher.ended().whenComplete((unused, failure) -> {
      if (failure != null) {
        reject(failure.getCause());
      }
    });
    ended = new FutureCopies(session.ended().runAfterEither(watcherEnded, () -> { }));
  }

  public BrokerRuntime start() {
    session.start();
    return this;
  }

  public MetadataCache cache() {
    return cache;
  }

  public BrokerSession session() {
    return session;
  }

  public MetadataWatcher watcher() {
    return watcher;
  }

  /**
   * Returns a future that completes after {@link #close}. It fails if the session or the watcher
   * stops permanently, and the caller must then close this object.
   */
  public CompletableFuture<Void> ended() {
    return ended.next();
  }

  /** Shuts down gracefully, and follows the metadata until the broker's leaderships have moved. */
  @Override
  public void close() {
    session.close();
    watcher.close();
  }

  private void reject(Throwable cause) {
    long offset = watcher.progress().position().map(Position::getOffset).orElse(0L);
    if (cause instanceof RefusedRecordException refused) {
      offset = Math.max(offset, refused.offset());
    }
    session.setRejected(offset, cause.toString());
  }
}
