package kvorum.client;

import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import kvorum.client.ClientSession.Moment;

/** The part that both kinds of node share. Thread-safe, but no callback may close its node. */
public abstract class BasicNode implements AutoCloseable {
  final NodeOptions options;
  final Ownership ownership;
  final Membership membership;
  private final CompletableFuture<Void> ended = new CompletableFuture<>();
  private final FutureCopies endedCopies = new FutureCopies(ended);
  private final Worker shutdown = new Worker("kvorum-shutdown", this::shutDown);
  private volatile Throwable failure;

  /** {@code lease} is null for a node of replicated topics. */
  BasicNode(ControllerClient client, NodeOptions options, Duration lease) {
    this.options = options;
    ownership = new Ownership(options, this::onProgress);
    Consumer<MetadataChanges> listener = changes -> {
      onChanges(changes);
      options.onMetadata.accept(changes.snapshot());
    };
    membership = lease != null && options.id() == -1
        ? new EphemeralMembership(client, options, lease, listener)
        : new Membership.Fixed(
            options.id(), new BrokerRuntime(client, options.broker, listener::accept));
  }

  /** Reads the clock, so the result is correct immediately after a pause of the process. */
  public boolean owns(String topic, int partition) {
    return grantOf(topic, partition).isPresent();
  }

  /** Returns the grant from the return of onGained until the partition is lost. */
  public Optional<Grant> grantOf(String topic, int partition) {
    return ownership.apply(table -> table.find(topic, partition, Moment.now()));
  }

  /**
   * Returns a future that completes as soon as the grant ends, even if its onLost has to wait. Use
   * its async methods for an action that blocks.
   */
  public CompletableFuture<Void> lossOf(Grant grant) {
    return ownership.apply(table -> table.lossOf(grant, Moment.now()));
  }

  /** The copy of an ephemeral node has only its own partitions. */
  public MetadataSnapshot snapshot() {
    return membership.snapshot();
  }

  /** Returns the broker epoch, or -1. */
  public long epoch() {
    return membership.epoch();
  }

  /** Returns false if the last heartbeat failed, or no stream is open. */
  public boolean isConnected() {
    return membership.isConnected();
  }

  /**
   * Returns a future that completes after {@link #close}. It fails if the node cannot continue, and
   * the node then stops itself.
   */
  public CompletableFuture<Void> ended() {
    return endedCopies.next();
  }

  /** Hands the partitions over, and returns after the last onLost. */
  @Override
  public void close() {
    shutdown.start();
    shutdown.join();
    complete();
  }

  void shutDown() {
    handOver();
    membership.close();
    ownership.close();
  }

  /** Ends the work of the subclass, before the registration ends. */
  abstract void handOver();

  abstract void onChanges(MetadataChanges changes);

  /** Follows each callback. {@code failure} is null, an Error, or the cause of a failed opening. */
  abstract void onProgress(Throwable failure);

  static void watch(CompletableFuture<Void> work, Consumer<Throwable> onFailure) {
    work.exceptionally(cause -> {
      onFailure.accept(cause);
      return null;
    });
  }

  void startWith(Worker keeper) {
    ownership.start(this::startWorker);
    membership.start(this::fail);
    startWorker(keeper);
  }

  void startWorker(Worker worker) {
    watch(worker.ended(), this::fail);
    worker.start();
  }

  /** The future fails on a separate thread, because its dependents may close the node. */
  void fail(Throwable cause) {
    synchronized (ended) {
      if (failure != null) {
        return;
      }
      failure = cause;
    }
    shutdown.start();
    new Worker("kvorum-failure", this::complete).start();
  }

  /** Returns true if the node stops because it has failed, which counts as a crash. */
  boolean hasFailed() {
    synchronized (ended) {
      return failure != null || ownership.hasExitedInCallback;
    }
  }

  private void complete() {
    if (failure == null) {
      ended.complete(null);
    } else {
      ended.completeExceptionally(failure);
    }
  }

  boolean isAffectedBy(MetadataChanges changes) {
    return changes.everything() || changes.brokers().contains(options.id())
        || changes.topics().stream().anyMatch(options::serves);
  }
}
