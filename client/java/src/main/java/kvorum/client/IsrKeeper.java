package kvorum.client;

import com.google.protobuf.ByteString;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.UUID;
import kvorum.v1.Record.ConfigResourceType;
import kvorum.v1.Record.LeaderRecoveryState;
import kvorum.v1.Record.PartitionRecord;
import kvorum.v1.Topic.AlterPartitionRequest;

/**
 * Maintains the in-sync replicas (ISR) of the partitions that a {@link ReplicatedNode} leads. A
 * report is ignored while another change of the partition is pending, so repeat it for as long as
 * it is true. No method blocks. Thread-safe.
 */
public final class IsrKeeper {
  private static final int MAX_BATCH = 1000;
  private static final int NO_BROKER = -1;
  /** Limits retries, and lets reports share a call. */
  private static final Duration PAUSE = Duration.ofMillis(20);
  private static final String MIN_ISR = "min.insync.replicas";

  record Changes(List<Grant> gained, Set<Grant> lost) {}

  private record Leadership(long generation, PartitionRecord partition, int minIsr) {
    boolean isRecovering() {
      return partition.getLeaderRecoveryState()
          == LeaderRecoveryState.LEADER_RECOVERY_STATE_RECOVERING;
    }

    boolean isContinuedBy(Leadership next) {
      return next != null && generation == next.generation
          && partition.getTopicId().equals(next.partition.getTopicId());
    }
  }

  /** It can take effect for as long as the partition epoch stays the same. */
  private static final class Proposal {
    final Grant grant;
    final AlterPartitionRequest.Item item;
    boolean isAnswered;

    Proposal(Grant grant, AlterPartitionRequest.Item item) {
      this.grant = grant;
      this.item = item;
    }
  }

  private final ControllerClient client;
  private final BasicNode node;
  private final Map<Grant, Proposal> proposals = new HashMap<>();
  private final Map<Integer, Long> activeEpochs = new HashMap<>();
  private Map<Grant, Leadership> leaderships = Map.of();
  private volatile boolean closed;

  IsrKeeper(ControllerClient client, BasicNode node) {
    this.client = client.withTimeout(node.options.broker.callTimeout);
    this.node = node;
  }

  /**
   * Returns the brokers that must have a write before it is acknowledged, including this one. It is
   * empty if the grant has ended, the leader is recovering, or the ISR is below its minimum.
   */
  public synchronized Optional<Set<Integer>> requiredReplicas(Grant grant) {
    Leadership led = leaderships.get(grant);
    if (led == null || led.isRecovering() || led.partition.getIsrCount() < led.minIsr) {
      return Optional.empty();
    }
    Set<Integer> required = new TreeSet<>(led.partition.getIsrList());
    if (proposals.containsKey(grant)) {
      proposals.get(grant).item.getNewIsrList().forEach(each -> required.add(each.getBrokerId()));
    }
    return Optional.of(required);
  }

  /**
   * Reports that the follower's process with this broker epoch has every write for which {@link
   * #requiredReplicas} was called, even one that is not acknowledged yet.
   */
  public synchronized void caughtUp(Grant grant, int follower, long followerEpoch) {
    if (Long.valueOf(followerEpoch).equals(activeEpochs.get(follower))) {
      propose(grant, Map.of(follower, followerEpoch), NO_BROKER, /* hasRecovered= */ false);
    }
  }

  /** Reports that writes should no longer wait for the follower. */
  public synchronized void lagging(Grant grant, int follower) {
    if (follower != node.options.id()) {
      propose(grant, Map.of(), follower, /* hasRecovered= */ false);
    }
  }

  /** Reports that the leader has repaired its data after an unclean election. */
  public synchronized void recovered(Grant grant) {
    propose(grant, Map.of(), NO_BROKER, /* hasRecovered= */ true);
  }

  /**
   * Reports all leaders as recovered and all active replicas as caught up. Only a broker that
   * stores no data may call it.
   */
  public synchronized void admitActiveReplicas() {
    for (Grant grant : leaderships.keySet()) {
      propose(grant, activeEpochs, NO_BROKER, /* hasRecovered= */ true);
    }
  }

  /** Takes newer metadata, and returns how the leaderships changed. */
  synchronized Changes update(MetadataSnapshot snapshot) {
    Map<Grant, Leadership> next = findLeaderships(snapshot);
    Set<Grant> lost = new HashSet<>(leaderships.keySet());
    lost.removeIf(grant -> leaderships.get(grant).isContinuedBy(next.get(grant)));
    List<Grant> gained = next.keySet().stream()
        .filter(grant -> lost.contains(grant) || !leaderships.containsKey(grant))
        .toList();
    proposals.values().removeIf(each -> lost.contains(each.grant)
        || next.get(each.grant).partition.getPartitionEpoch() != each.item.getPartitionEpoch());
    leaderships = next;
    activeEpochs.clear();
    snapshot.brokers().values().stream()
        .filter(broker -> !broker.getFenced() && !broker.getInControlledShutdown())
        .forEach(broker -> activeEpochs.put(broker.getBrokerId(), broker.getBrokerEpoch()));
    return new Changes(gained, lost);
  }

  synchronized void close() {
    closed = true;
    notifyAll();
  }

  void run() {
    var outage = new OutageLog("change the in-sync replicas");
    while (!Times.await(this, Times.after(PAUSE), () -> closed)) {
      Times.await(this, Times.after(Duration.ofHours(1)), () -> closed || !unanswered().isEmpty());
      try {
        send(unanswered());
        outage.succeeded();
      } catch (KvorumException e) {
        outage.failed(e.getMessage());
      }
    }
  }

  private Map<Grant, Leadership> findLeaderships(MetadataSnapshot snapshot) {
    Map<Grant, Leadership> found = new LinkedHashMap<>();
    var own = snapshot.brokers().get(node.options.id());
    if (own == null || own.getBrokerEpoch() != node.epoch()) {
      return found; // any leaderships are those of another process
    }
    for (CachedTopic topic : snapshot.topics().values()) {
      if (!node.options.serves(topic.name())) {
        continue;
      }
      int minIsr = effectiveMinIsr(snapshot, topic);
      String topicId = idText(topic.id());
      topic.partitions().forEach((index, partition) -> {
        if (partition.getLeader() == own.getBrokerId()) {
          found.put(new Grant(topic.name(), index, partition.getLeaderEpoch(), topicId),
              new Leadership(snapshot.position().getGeneration(), partition,
                  Math.min(minIsr, partition.getReplicasCount())));
        }
      });
    }
    return found;
  }

  private static String idText(ByteString id) {
    ByteBuffer bytes = id.asReadOnlyByteBuffer();
    return new UUID(bytes.getLong(), bytes.getLong()).toString();
  }

  private static int effectiveMinIsr(MetadataSnapshot snapshot, CachedTopic topic) {
    Optional<String> value =
        snapshot.config(ConfigResourceType.CONFIG_RESOURCE_TYPE_TOPIC, topic.name(), MIN_ISR);
    if (value.isEmpty() && topic.minInsyncReplicas() == 1) {
      value = snapshot.config(ConfigResourceType.CONFIG_RESOURCE_TYPE_BROKER, "", MIN_ISR);
    }
    return value.map(Integer::parseInt).orElse(topic.minInsyncReplicas());
  }

  private void propose(Grant grant, Map<Integer, Long> joining, int leaving, boolean hasRecovered) {
    Leadership led = leaderships.get(grant);
    if (led == null || proposals.containsKey(grant)) {
      return;
    }
    List<Integer> committed = led.partition.getIsrList();
    List<Integer> isr = led.partition.getReplicasList().stream()
        .filter(id -> id != leaving && (joining.containsKey(id) || committed.contains(id)))
        .toList();
    if (led.isRecovering() ? !hasRecovered : isr.equals(committed)) {
      return;
    }
    var item = AlterPartitionRequest.Item.newBuilder()
        .setTopicId(idText(led.partition.getTopicId()))
        .setPartitionIndex(grant.partition())
        .setLeaderEpoch(led.partition.getLeaderEpoch())
        .setPartitionEpoch(led.partition.getPartitionEpoch());
    for (int id : isr) {
      item.addNewIsrBuilder().setBrokerId(id).setBrokerEpoch(joining.getOrDefault(id, -1L));
    }
    proposals.put(grant, new Proposal(grant, item.build()));
    notifyAll();
  }

  private synchronized List<Proposal> unanswered() {
    return proposals.values().stream().filter(each -> !each.isAnswered).limit(MAX_BATCH).toList();
  }

  private void send(List<Proposal> batch) {
    if (batch.isEmpty()) {
      return;
    }
    var response = client.alterPartition(AlterPartitionRequest.newBuilder()
        .setBrokerId(node.options.id())
        .setBrokerEpoch(node.epoch())
        .addAllPartitions(batch.stream().map(each -> each.item).toList())
        .build());
    synchronized (this) {
      for (int i = 0; i < batch.size(); i++) {
        Proposal proposal = batch.get(i);
        String reason = response.getResults(i).getStatus().getReason();
        proposal.isAnswered = !reason.equals("NOT_CONTROLLER");
        // After any other result, the stream delivers a new partition epoch.
        if (reason.equals("INELIGIBLE_REPLICA")) {
          proposals.remove(proposal.grant, proposal);
        }
      }
    }
  }
}
