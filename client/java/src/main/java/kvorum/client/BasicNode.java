package kvorum.client;

import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/** The part that both kinds of node share. Thread-safe, but no callback may close its node. */
public abstract class BasicNode implements AutoCloseable {
  final NodeOptions options;
  final Ownership ownership;
  private final BrokerRuntime runtime;
  private final Worker callbacks;
  private final CompletableFuture<Void> ended = new CompletableFuture<>();

  BasicNode(ControllerClient client, NodeOptions options) {
    this.options = options;
    ownership = new Ownership(options, this::onFinished);
    callbacks = new Worker("kvorum-callbacks", ownership::run);
    runtime = new BrokerRuntime(client, options.broker, changes -> {
      onChanges(changes);
      options.onMetadata.accept(changes.snapshot());
    });
  }

  /** Reads the clock, so the result is correct immediately after a pause of the process. */
  public boolean owns(String topic, int partition) {
    return grantOf(topic, partition).isPresent();
  }

  /** Returns the grant from the return of onGained until the partition is lost. */
  public Optional<Grant> grantOf(String topic, int partition) {
    return ownership.find(topic, partition);
  }

  public MetadataSnapshot snapshot() {
    return runtime.cache().snapshot();
  }

  /** Returns the broker epoch, or -1. */
  public long epoch() {
    return runtime.session().epoch();
  }

  /** Returns false if the last heartbeat failed, or no stream is open. */
  public boolean isConnected() {
    return runtime.session().lastError().isEmpty() && runtime.watcher().progress().isLive();
  }

  /**
   * Returns a future that completes after {@link #close}. It fails if the node cannot continue, and
   * the caller must then close it.
   */
  public CompletableFuture<Void> ended() {
    return ended.copy();
  }

  /** Hands the partitions over, and returns after the last onLost. */
  @Override
  public void close() {
    runtime.close();
    ownership.close();
    callbacks.join();
    ended.complete(null);
  }

  abstract void onChanges(MetadataChanges changes);

  abstract void onFinished(Grant grant, RuntimeException failure);

  void startWith(Worker keeper) {
    CompletableFuture.anyOf(keeper.ended(), callbacks.ended(), runtime.ended())
        .exceptionally(ended::completeExceptionally);
    callbacks.start();
    keeper.start();
    runtime.start();
  }

  void fail(RuntimeException cause) {
    ended.completeExceptionally(cause);
  }

  boolean isAffectedBy(MetadataChanges changes) {
    return changes.everything() || changes.brokers().contains(options.id())
        || changes.topics().stream().anyMatch(options::serves);
  }
}
