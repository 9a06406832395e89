package kvorum.client;

import com.google.protobuf.ByteString;
import java.util.List;
import kvorum.v1.Common.Endpoint;
import kvorum.v1.Common.SupportedFeature;
import kvorum.v1.Record.AccessControlEntryRecord;
import kvorum.v1.Record.ClientQuotaRecord;
import kvorum.v1.Record.ConfigRecord;
import kvorum.v1.Record.EntryRecord;
import kvorum.v1.Record.FeatureLevelRecord;
import kvorum.v1.Record.PartitionRecord;
import kvorum.v1.Record.RegisterBrokerRecord;
import kvorum.v1.Record.RemoveClientQuotaRecord;
import kvorum.v1.Record.UserScramCredentialRecord;

/** Hashes the entities of a metadata copy, as client/content_digest.h defines it. */
final class ContentHash {
  private long hash = 0xcbf29ce484222325L; // FNV-1a

  private ContentHash(char kind) {
    addByte(kind);
  }

  static long ofBroker(RegisterBrokerRecord broker) {
    ContentHash hash = new ContentHash('b').add(broker.getBrokerId()).add(broker.getBrokerEpoch())
        .add(broker.getIncarnationId()).add(broker.getRack()).add(broker.getFenced() ? 1 : 0)
        .add(broker.getInControlledShutdown() ? 1 : 0).add(broker.getDrained() ? 1 : 0);
    for (var dirs : List.of(broker.getLogDirsList(), broker.getOfflineLogDirsList())) {
      hash.add(dirs.size());
      dirs.forEach(hash::add);
    }
    for (Endpoint endpoint : broker.getEndpointsList()) {
      hash.add(endpoint.getName()).add(endpoint.getHost()).add(endpoint.getPort());
    }
    for (SupportedFeature feature : broker.getFeaturesList()) {
      hash.add(feature.getName()).add(feature.getMinLevel()).add(feature.getMaxLevel());
    }
    return hash.finish();
  }

  /** Returns the hash of a topic, including its partitions. */
  static long ofTopic(CachedTopic topic) {
    return new ContentHash('t').add(topic.id()).add(topic.name()).add(topic.minInsyncReplicas())
        .finish() + topic.partitions.digest();
  }

  static long ofPartition(PartitionRecord partition) {
    return new ContentHash('p').add(partition.getTopicId()).add(partition.getPartitionIndex())
        .add(partition.getReplicasList()).add(partition.getIsrList()).add(partition.getLeader())
        .add(partition.getLeaderEpoch()).add(partition.getPartitionEpoch())
        .add(partition.getLeaderRecoveryStateValue()).add(partition.getAddingReplicasList())
        .add(partition.getRemovingReplicasList()).add(partition.getEligibleLeaderReplicasList())
        .add(partition.getLastKnownElrList()).finish();
  }

  static long ofEntry(EntryRecord entry) {
    ContentHash hash = new ContentHash('e').add(entry.getNamespace()).add(entry.getKey())
        .add(entry.getValue()).add(entry.getVersion());
    if (entry.hasOwner()) {
      hash.add(entry.getOwner().getBrokerId()).add(entry.getOwner().getBrokerEpoch());
    }
    return hash.finish();
  }

  static long ofConfig(ConfigRecord config) {
    return new ContentHash('c').add(config.getResourceTypeValue()).add(config.getResourceName())
        .add(config.getName()).add(MetadataSnapshot.valueOf(config)).finish();
  }

  static long ofQuota(ClientQuotaRecord quota) {
    var entity = RemoveClientQuotaRecord.newBuilder().addAllEntity(quota.getEntityList()).build();
    return new ContentHash('q').add(entity.toByteString()).add(quota.getKey())
        .add(Double.doubleToRawLongBits(quota.getValue())).finish();
  }

  static long ofAcl(AccessControlEntryRecord acl) {
    return new ContentHash('a').add(acl.getId()).add(acl.getBinding().toByteString()).finish();
  }

  static long ofCredential(UserScramCredentialRecord credential) {
    return new ContentHash('s').add(credential.toByteString()).finish();
  }

  static long ofFeature(FeatureLevelRecord feature) {
    return new ContentHash('f').add(feature.getName()).add(feature.getLevel()).finish();
  }

  static long ofProducerIds(long next) {
    return next == 0 ? 0 : new ContentHash('i').add(next).finish();
  }

  private ContentHash add(long number) {
    for (int shift = 0; shift < Long.SIZE; shift += Byte.SIZE) {
      addByte(number >>> shift);
    }
    return this;
  }

  private ContentHash add(String text) {
    return add(ByteString.copyFromUtf8(text));
  }

  private ContentHash add(ByteString bytes) {
    add(bytes.size());
    for (int i = 0; i < bytes.size(); i++) {
      addByte(bytes.byteAt(i));
    }
    return this;
  }

  private ContentHash add(List<Integer> ids) {
    add(ids.size());
    ids.forEach(this::add);
    return this;
  }

  private void addByte(long lowest) {
    hash = (hash ^ (lowest & 0xff)) * 0x100000001b3L;
  }

  private long finish() {
    long mixed = (hash ^ (hash >>> 33)) * 0xff51afd7ed558ccdL;
    return mixed ^ (mixed >>> 33);
  }
}
