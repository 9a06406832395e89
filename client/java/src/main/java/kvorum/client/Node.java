package kvorum.client;

import java.time.Duration;
import java.util.List;
import java.util.Optional;
import kvorum.client.ClientSession.Moment;

/** Serves exclusive topics. No other node owns a partition while this one does. */
public final class Node extends BasicNode {
  private final LeaseKeeper keeper;
  private final Worker renewals;
  private final WitnessLink witness; // null if there is none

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
    witness = options.witness == null ? null : new WitnessLink(options.witness, lease);
    keeper = new LeaseKeeper(client, this, lease, witness);
    renewals = new Worker("kvorum-lease", keeper::run);
  }

  /** Registers in the background. */
  public Node start() {
    if (witness != null) {
      startWorker(witness.worker);
    }
    startWith(renewals);
    return this;
  }

  /** Returns the grant of the key's partition, if this node owns it. It is never outdated. */
  public Optional<Grant> grantFor(String topic, byte[] key) {
    return ownership.apply(table -> table.findFor(topic, key, Moment.now()));
  }

  /** Counts one request for a partition. It ignores a grant that has ended. */
  public void addLoad(Grant grant) {
    addLoad(grant, 1);
  }

  /** Counts work in units of about one request. The amount must be finite and not negative. */
  public void addLoad(Grant grant, double amount) {
    keeper.loads.add(grant, amount);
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

  /** If the shutdown fails, a callback may still run, so the witness's socket stays open. */
  @Override
  void shutDown() {
    super.shutDown();
    if (witness != null) {
      witness.close();
    }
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
