package kvorum.client;

import java.time.Duration;
import java.util.function.Consumer;
import kvorum.v1.Broker.RegisterBrokerRequest;
import kvorum.v1.Stream.SubscribeRequest;

/** A registration that ends with the node's lease, and a copy of only its partitions. */
final class EphemeralMembership implements Membership {
  private final ControllerClient client;
  private final RegisterBrokerRequest.Builder registration;
  private final MetadataCache cache = new MetadataCache();
  private volatile Consumer<Throwable> onFailure;
  private volatile MetadataWatcher watcher;
  private volatile int id = -1;
  private volatile long epoch = -1;
  private volatile boolean wasRenewed;

  EphemeralMembership(ControllerClient client, NodeOptions options, Duration lease,
      Consumer<MetadataChanges> listener) {
    this.client = client;
    registration = options.broker.registration.clone()
        .setCapacity(options.capacity)
        .setEphemeralLease(Times.toProto(lease))
        .setIncarnationId(BrokerSession.newIncarnation());
    cache.addListener(listener);
  }

  @Override
  public void start(Consumer<Throwable> failureHandler) {
    onFailure = failureHandler;
  }

  /** A repeated attempt finds a registration whose response was lost. */
  @Override
  public void register() {
    var response = client.registerBroker(registration.build());
    registration.setIncarnationId(BrokerSession.newIncarnation());
    close();
    id = response.getEphemeralId();
    epoch = response.getBrokerEpoch();
    var request = SubscribeRequest.newBuilder().setSubscriberId(registration.getName());
    request.getFilterBuilder().addAllTopicNames(registration.getTopicsList()).setHostedByNode(id);
    watcher = new MetadataWatcher(client, request.build(), cache).start();
    BasicNode.watch(watcher.ended(), onFailure);
  }

  @Override
  public synchronized void noteRenewal(long sentEpoch, KvorumException error) {
    wasRenewed = error == null;
    if (error != null && sentEpoch == epoch && Failure.classify(error) == Failure.OUTDATED) {
      epoch = -1;
    }
  }

  @Override
  public void close() {
    if (watcher != null) {
      watcher.close();
    }
  }

  @Override
  public int id() {
    return id;
  }

  @Override
  public long epoch() {
    return epoch;
  }

  @Override
  public boolean isConnected() {
    return wasRenewed && watcher.progress().isLive();
  }

  @Override
  public MetadataSnapshot snapshot() {
    return cache.snapshot();
  }
}
