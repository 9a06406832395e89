package kvorum.client;

import static kvorum.client.MetadataSnapshot.credentialKey;
import static kvorum.client.MetadataSnapshot.quotaKey;

import com.google.protobuf.ByteString;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import kvorum.client.MetadataSnapshot.Resource;
import kvorum.v1.Common.Position;
import kvorum.v1.Record.BrokerRegistrationChangeRecord;
import kvorum.v1.Record.ConfigRecord;
import kvorum.v1.Record.ConfigResourceType;
import kvorum.v1.Record.EntryRecord;
import kvorum.v1.Record.MetadataRecord;
import kvorum.v1.Record.PartitionChangeRecord;
import kvorum.v1.Record.PartitionRecord;
import kvorum.v1.Record.RegisterBrokerRecord;
import kvorum.v1.Record.RemoveConfigRecord;
import kvorum.v1.Record.RemoveEntryRecord;
import kvorum.v1.Record.RemoveTopicRecord;
import kvorum.v1.Record.TopicRecord;
import kvorum.v1.Record.UnregisterBrokerRecord;
import kvorum.v1.Stream.Commit;
import kvorum.v1.Stream.LeftScope;

/**
 * Builds the next snapshot by applying records to the previous one, and rejects inconsistent
 * records. Owned by MetadataCache for one commit or stream snapshot. Used by the watcher's thread
 * only.
 */
final class SnapshotBuilder {
  private final MetadataSnapshot next;
  private final Set<Integer> brokers = new HashSet<>();
  private final Set<String> topics = new HashSet<>();
  private final Set<EntryName> entries = new TreeSet<>(EntryName.ORDER);
  private boolean settings;
  private boolean isFiltered;
  private long offset = -1;

  SnapshotBuilder(MetadataSnapshot before) {
    next = new MetadataSnapshot(before);
  }

  void addChunk(List<MetadataRecord> records) {
    records.forEach(this::apply);
    topics.clear(); // a snapshot names no changes
    entries.clear();
  }

  MetadataChanges endSnapshot(Position position) {
    next.position = position;
    return new MetadataChanges(next, true, Set.of(), Set.of(), Set.of(), false);
  }

  MetadataChanges applyCommit(Commit commit) {
    isFiltered = commit.getOffsetsCount() > 0;
    commit.getLeftScopeList().forEach(this::forget);
    for (int i = 0; i < commit.getRecordsCount(); i++) {
      offset = isFiltered ? commit.getOffsets(i) : commit.getFrom() + i;
      apply(commit.getRecords(i));
    }
    next.position = commit.getTo();
    return new MetadataChanges(next, false, Collections.unmodifiableSet(brokers),
        Collections.unmodifiableSet(topics), Collections.unmodifiableSet(entries), settings);
  }

  private void apply(MetadataRecord any) {
    switch (any.getRecordCase()) {
      case NO_OP -> { }
      case REGISTER_BROKER -> register(any.getRegisterBroker());
      case UNREGISTER_BROKER -> unregister(any.getUnregisterBroker());
      case BROKER_REGISTRATION_CHANGE -> changeBroker(any.getBrokerRegistrationChange());
      case TOPIC -> addTopic(any.getTopic());
      case REMOVE_TOPIC -> removeTopic(any.getRemoveTopic());
      case PARTITION -> putPartition(any.getPartition());
      case PARTITION_CHANGE -> changePartition(any.getPartitionChange());
      case ENTRY -> putEntry(any.getEntry());
      case REMOVE_ENTRY -> removeEntry(any.getRemoveEntry());
      default -> applySetting(any);
    }
  }

  private void applySetting(MetadataRecord any) {
    settings = true;
    switch (any.getRecordCase()) {
      case CONFIG -> putConfig(any.getConfig());
      case REMOVE_CONFIG -> removeConfig(any.getRemoveConfig());
      case CLIENT_QUOTA -> {
        var quota = any.getClientQuota();
        next.quotas = next.quotas.with(quotaKey(quota.getEntityList(), quota.getKey()), quota);
      }
      case REMOVE_CLIENT_QUOTA -> {
        var quota = any.getRemoveClientQuota();
        next.quotas = remove(next.quotas, quotaKey(quota.getEntityList(), quota.getKey()), "quota");
      }
      case ACCESS_CONTROL_ENTRY -> {
        var acl = any.getAccessControlEntry();
        require(!next.acls.containsKey(acl.getId()), "the ACL exists already");
        next.acls = next.acls.with(acl.getId(), acl);
      }
      case REMOVE_ACCESS_CONTROL_ENTRY ->
          next.acls = remove(next.acls, any.getRemoveAccessControlEntry().getId(), "ACL");
      case USER_SCRAM_CREDENTIAL -> {
        var credential = any.getUserScramCredential();
        String key = credentialKey(credential.getUser(), credential.getMechanismValue());
        next.credentials = next.credentials.with(key, credential);
      }
      case REMOVE_USER_SCRAM_CREDENTIAL -> {
        var credential = any.getRemoveUserScramCredential();
        String key = credentialKey(credential.getUser(), credential.getMechanismValue());
        next.credentials = remove(next.credentials, key, "credential");
      }
      case FEATURE_LEVEL -> {
        var feature = any.getFeatureLevel();
        next.features = feature.getLevel() > 0
            ? next.features.with(feature.getName(), feature)
            : remove(next.features, feature.getName(), "feature");
      }
      case PRODUCER_IDS -> {
        long id = any.getProducerIds().getNextProducerId();
        require(id > next.nextProducerId, "the next producer id goes back to %s", id);
        next.nextProducerId = id;
      }
      default -> throw new RefusedRecordException(
          offset, "it is of a kind that this client does not know; upgrade the client");
    }
  }

  private void register(RegisterBrokerRecord broker) {
    RegisterBrokerRecord known = next.brokers.get(broker.getBrokerId());
    if (known != null) {
      // An incarnation may register again, for example with other endpoints, and keeps its epoch.
      boolean isSame = known.getIncarnationId().equals(broker.getIncarnationId());
      long growth = broker.getBrokerEpoch() - known.getBrokerEpoch();
      require(isSame ? growth == 0 : growth > 0, "broker %s registers with epoch %s after %s",
          broker.getBrokerId(), broker.getBrokerEpoch(), known.getBrokerEpoch());
    }
    next.brokers = next.brokers.with(broker.getBrokerId(), broker);
    brokers.add(broker.getBrokerId());
  }

  private void unregister(UnregisterBrokerRecord gone) {
    int id = knownBroker(gone.getBrokerId(), gone.getBrokerEpoch()).getBrokerId();
    next.brokers = next.brokers.without(id);
    brokers.add(id);
  }

  private void changeBroker(BrokerRegistrationChangeRecord change) {
    register(knownBroker(change.getBrokerId(), change.getBrokerEpoch()).toBuilder()
        .setFenced(change.getFenced())
        .setInControlledShutdown(change.getInControlledShutdown())
        .setDrained(change.getDrained())
        .clearOfflineLogDirs()
        .addAllOfflineLogDirs(change.getOfflineLogDirsList())
        .build());
  }

  private RegisterBrokerRecord knownBroker(int id, long epoch) {
    RegisterBrokerRecord known = next.brokers.get(id);
    require(known != null && known.getBrokerEpoch() == epoch,
        "broker %s does not exist with epoch %s", id, epoch);
    return known;
  }

  private void addTopic(TopicRecord topic) {
    require(!next.topics.containsKey(topic.getName()) && next.topic(topic.getTopicId()).isEmpty(),
        "topic %s exists already", topic.getName());
    next.topicNames = next.topicNames.with(topic.getTopicId(), topic.getName());
    putTopic(new CachedTopic(topic));
  }

  private void putTopic(CachedTopic topic) {
    next.topics = next.topics.with(topic.name(), topic);
    topics.add(topic.name());
  }

  private void removeTopic(RemoveTopicRecord gone) {
    String name = next.topicNames.get(gone.getTopicId());
    // A filter by kind may leave topics out and let their configs through.
    require(name == null ? isFiltered : name.equals(gone.getName()),
        "topic %s does not exist with this id", gone.getName());
    dropTopic(gone.getTopicId(), gone.getName());
  }

  private void dropTopic(ByteString id, String name) {
    var resource = new Resource(ConfigResourceType.CONFIG_RESOURCE_TYPE_TOPIC, name);
    settings |= next.configs.containsKey(resource);
    next.configs = next.configs.without(resource);
    if (next.topicNames.containsKey(id)) {
      next.topicNames = next.topicNames.without(id);
      next.topics = next.topics.without(name);
      topics.add(name);
    }
  }

  private void forget(LeftScope left) {
    Optional<CachedTopic> known = next.topic(left.getTopicId());
    if (left.hasPartitionIndex()) {
      int index = left.getPartitionIndex();
      known.ifPresent(topic -> putTopic(topic.withPartitions(topic.partitions.without(index))));
    } else {
      dropTopic(left.getTopicId(), known.map(CachedTopic::name).orElse(left.getTopicName()));
    }
  }

  private CachedTopic knownTopic(ByteString id) {
    return next.topic(id).orElseThrow(
        () -> new RefusedRecordException(offset, "partition of a topic that does not exist"));
  }

  private void putPartition(PartitionRecord partition) {
    CachedTopic topic = knownTopic(partition.getTopicId());
    putTopic(topic.withPartitions(topic.partitions.with(partition.getPartitionIndex(), partition)));
  }

  private void changePartition(PartitionChangeRecord change) {
    CachedTopic topic = knownTopic(change.getTopicId());
    PartitionRecord known = topic.partitions.get(change.getPartitionIndex());
    require(known != null && known.getPartitionEpoch() < change.getPartitionEpoch(),
        "partition %s of %s does not exist with a partition epoch below %s",
        change.getPartitionIndex(), topic.name(), change.getPartitionEpoch());
    boolean keepsReplicas = change.getReplicasCount() == 0;
    putPartition(PartitionRecord.newBuilder()
        .setTopicId(topic.id())
        .setPartitionIndex(change.getPartitionIndex())
        .addAllReplicas(keepsReplicas ? known.getReplicasList() : change.getReplicasList())
        .addAllIsr(change.getIsrList())
        .setLeader(change.getLeader())
        .setLeaderEpoch(change.getLeaderEpoch())
        .setPartitionEpoch(change.getPartitionEpoch())
        .setLeaderRecoveryStateValue(change.getLeaderRecoveryStateValue())
        .addAllAddingReplicas(change.getAddingReplicasList())
        .addAllRemovingReplicas(change.getRemovingReplicasList())
        .addAllEligibleLeaderReplicas(change.getEligibleLeaderReplicasList())
        .addAllLastKnownElr(change.getLastKnownElrList())
        .build());
  }

  private void putEntry(EntryRecord entry) {
    var name = new EntryName(entry.getNamespace(), entry.getKey());
    EntryRecord known = next.entries.get(name);
    require(known == null || known.getVersion() < entry.getVersion(),
        "entry %s goes back to version %s", entry.getKey(), entry.getVersion());
    next.entries = next.entries.with(name, entry);
    entries.add(name);
  }

  private void removeEntry(RemoveEntryRecord gone) {
    var name = new EntryName(gone.getNamespace(), gone.getKey());
    next.entries = remove(next.entries, name, "entry");
    entries.add(name);
  }

  private void putConfig(ConfigRecord config) {
    var resource = new Resource(config.getResourceType(), config.getResourceName());
    var before = next.configs.getOrDefault(resource, MetadataSnapshot.NO_CONFIGS);
    next.configs = next.configs.with(resource, before.with(config.getName(), config));
  }

  private void removeConfig(RemoveConfigRecord gone) {
    var resource = new Resource(gone.getResourceType(), gone.getResourceName());
    var before = next.configs.getOrDefault(resource, MetadataSnapshot.NO_CONFIGS);
    var rest = remove(before, gone.getName(), "config");
    next.configs =
        rest.isEmpty() ? next.configs.without(resource) : next.configs.with(resource, rest);
  }

  private <K, V> Table<K, V> remove(Table<K, V> table, K key, String kind) {
    require(table.containsKey(key), "%s %s does not exist", kind, key);
    return table.without(key);
  }

  private void require(boolean holds, String otherwise, Object... values) {
    if (!holds) {
      throw new RefusedRecordException(offset, otherwise.formatted(values));
    }
  }
}
