package kvorum.client;

import java.time.Duration;
import java.util.List;
import java.util.Optional;
import kvorum.client.ClientSession.Moment;

/** Serves exclusive topics. No other node owns a partition while this one does. */
public final class Node extends BasicNode {
  private final LeaseKeeper keeper;
  private final Worker renewals;

  /** Uses a lease of 9 seconds. */
  public Node(ControllerClient client, NodeOptions options) {
    this(client, options, Duration.ofSeconds(9));
  }

  /** After a crash, the partitions have no owner until {@code lease} has passed. */
  public Node(ControllerClient client, NodeOptions options, Duration lease) {
    super(client, options.withDefaultName(), Times.positive("lease", lease));
    if (options.topics.isEmpty()) {
      throw new IllegalArgumentException(
          "the node has no topics; name the exclusive topics that it serves");
    }
    options.broker.logEnds(List::of);
    keeper = new LeaseKeeper(client, this, lease);
    renewals = new Worker("kvorum-lease", keeper::run);
  }

  /** Registers in the background. */
  public Node start() {
    startWith(renewals);
    return this;
  }

  /** Returns the grant of the key's partition, if this node owns it. It is never outdated. */
  public Optional<Grant> grantFor(String topic, byte[] key) {
    return ownership.apply(table -> table.findFor(topic, key, Moment.now()));
  }

  /** Returns true if the node holds its lease, unless it serves nothing after a failed attempt. */
  public boolean isReady() {
    return keeper.isReady();
  }

  /**
   * Returns true if the node has opened a partition, or there is none to try. Use it for a
   * readiness probe.
   */
  public boolean isProven() {
    return keeper.isProven();
  }

  @Override
  void handOver() {
    keeper.leave();
    renewals.join();
  }

  @Override
  void onChanges(MetadataChanges changes) {
    if (isAffectedBy(changes)) {
      keeper.wake();
    }
  }

  @Override
  void onProgress(Throwable failure) {
    if (failure instanceof Error) {
      fail(failure);
    }
    keeper.wake();
  }
}
