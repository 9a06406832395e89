package kvorum.client;

import java.time.Duration;
import java.util.List;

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
    super(client, options);
    if (options.topics.isEmpty()) {
      throw new IllegalArgumentException(
          "the node has no topics; name the exclusive topics that it serves");
    }
    options.broker.logEnds(List::of);
    keeper = new LeaseKeeper(client, this, Times.positive("lease", lease));
    renewals = new Worker("kvorum-lease", keeper::run);
  }

  /** Registers in the background. */
  public Node start() {
    startWith(renewals);
    return this;
  }

  @Override
  public void close() {
    keeper.leave();
    renewals.join();
    super.close();
  }

  @Override
  void onChanges(MetadataChanges changes) {
    if (isAffectedBy(changes)) {
      keeper.wake();
    }
  }

  @Override
  void onFinished(Grant grant, RuntimeException failure) {
    if (failure != null) {
      keeper.decline(grant.token());
    }
    keeper.wake();
  }
}
