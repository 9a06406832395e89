package kvorum.client;

/**
 * Serves replicated topics. It owns the partitions that it leads according to its copy of the
 * metadata, so it must replicate each write to {@link IsrKeeper#requiredReplicas}.
 */
public final class ReplicatedNode extends BasicNode {
  private final IsrKeeper isr;
  private final Worker proposals;

  public ReplicatedNode(ControllerClient client, NodeOptions options) {
    super(client, options, null);
    options.broker.earlyFencing(true);
    isr = new IsrKeeper(client, this);
    proposals = new Worker("kvorum-isr", isr::run);
  }

  /** Registers in the background. */
  public ReplicatedNode start() {
    startWith(proposals);
    return this;
  }

  public IsrKeeper isr() {
    return isr;
  }

  @Override
  void handOver() {
    isr.close();
    proposals.join();
  }

  @Override
  void onChanges(MetadataChanges changes) {
    if (!isAffectedBy(changes) && !changes.settings() && changes.brokers().isEmpty()) {
      return;
    }
    for (String name : options.topics) {
      CachedTopic topic = changes.snapshot().topics().get(name);
      if (topic != null && topic.isExclusive()) {
        fail(new IllegalStateException("topic '" + name + "' is exclusive; serve it with a Node"));
      }
    }
    IsrKeeper.Changes leaderships = isr.update(changes.snapshot());
    ownership.change(table -> {
      table.loseIf(leaderships.lost()::contains);
      leaderships.gained().forEach(grant -> table.add(grant, 0));
    });
  }

  @Override
  void onProgress(Throwable failure) {
    if (failure != null) {
      fail(failure);
    }
  }
}
