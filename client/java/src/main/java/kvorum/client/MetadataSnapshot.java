package kvorum.client;

import com.google.protobuf.ByteString;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import kvorum.v1.Common.Position;
import kvorum.v1.Record.AccessControlEntryRecord;
import kvorum.v1.Record.ClientQuotaRecord;
import kvorum.v1.Record.ConfigRecord;
import kvorum.v1.Record.ConfigResourceType;
import kvorum.v1.Record.EntryRecord;
import kvorum.v1.Record.FeatureLevelRecord;
import kvorum.v1.Record.QuotaEntity;
import kvorum.v1.Record.RegisterBrokerRecord;
import kvorum.v1.Record.RemoveClientQuotaRecord;
import kvorum.v1.Record.ScramMechanism;
import kvorum.v1.Record.UserScramCredentialRecord;

/**
 * The metadata at one position. It is immutable once the cache has published it, so any thread may
 * keep and read it. Its maps are sorted by key.
 */
public final class MetadataSnapshot {
  /** A resource that can have configs. */
  public record Resource(ConfigResourceType type, String name) {}

  private static final Comparator<ByteString> BY_BYTES =
      ByteString.unsignedLexicographicalComparator();
  static final Table<String, ConfigRecord> NO_CONFIGS =
      new Table<>(String::compareTo, ContentHash::ofConfig);

  // Only the SnapshotBuilder that creates this snapshot writes these fields.
  Position position;
  Table<Integer, RegisterBrokerRecord> brokers;
  Table<String, CachedTopic> topics;
  Table<ByteString, String> topicNames;
  Table<EntryName, EntryRecord> entries;
  Table<Resource, Table<String, ConfigRecord>> configs;
  Table<ByteString, ClientQuotaRecord> quotas;
  Table<ByteString, AccessControlEntryRecord> acls;
  Table<String, UserScramCredentialRecord> credentials;
  Table<String, FeatureLevelRecord> features;
  long nextProducerId;

  MetadataSnapshot() {
    position = Position.getDefaultInstance();
    brokers = new Table<>(Integer::compare, ContentHash::ofBroker);
    topics = new Table<>(String::compareTo, ContentHash::ofTopic);
    topicNames = new Table<>(BY_BYTES, name -> 0);
    entries = new Table<>(EntryName.ORDER, ContentHash::ofEntry);
    configs = new Table<>(
        Comparator.comparing(Resource::type).thenComparing(Resource::name), Table::digest);
    quotas = new Table<>(BY_BYTES, ContentHash::ofQuota);
    acls = new Table<>(BY_BYTES, ContentHash::ofAcl);
    credentials = new Table<>(String::compareTo, ContentHash::ofCredential);
    features = new Table<>(String::compareTo, ContentHash::ofFeature);
  }

  MetadataSnapshot(MetadataSnapshot before) {
    position = before.position;
    brokers = before.brokers;
    topics = before.topics;
    topicNames = before.topicNames;
    entries = before.entries;
    configs = before.configs;
    quotas = before.quotas;
    acls = before.acls;
    credentials = before.credentials;
    features = before.features;
    nextProducerId = before.nextProducerId;
  }

  /** Returns the exclusive end of the applied log, which is all zero before the first snapshot. */
  public Position position() {
    return position;
  }

  /** Returns the current state of each broker, by id. */
  public Map<Integer, RegisterBrokerRecord> brokers() {
    return brokers;
  }

  /** Returns the topics by name. */
  public Map<String, CachedTopic> topics() {
    return topics;
  }

  public Optional<CachedTopic> topic(ByteString id) {
    return Optional.ofNullable(topicNames.get(id)).map(topics::get);
  }

  public Map<EntryName, EntryRecord> entries() {
    return entries;
  }

  /**
   * Returns the configs of each resource, by name. Do not print them, because they include secrets.
   */
  public Map<Resource, Map<String, ConfigRecord>> configs() {
    return Collections.unmodifiableMap(configs);
  }

  /** Returns the value set directly on this resource, even if it is a secret. */
  public Optional<String> config(ConfigResourceType type, String resource, String name) {
    ConfigRecord config = configs.getOrDefault(new Resource(type, resource), NO_CONFIGS).get(name);
    return Optional.ofNullable(config).map(MetadataSnapshot::valueOf);
  }

  public Collection<ClientQuotaRecord> quotas() {
    return quotas.values();
  }

  /**
   * Returns the quota {@code key} set directly on this entity, whose parts must be ordered by type.
   */
  public Optional<Double> quota(List<QuotaEntity> entity, String key) {
    return Optional.ofNullable(quotas.get(quotaKey(entity, key))).map(ClientQuotaRecord::getValue);
  }

  /** Returns the ACLs by id. */
  public Map<ByteString, AccessControlEntryRecord> acls() {
    return acls;
  }

  /** Returns the SCRAM credentials. Do not print them, because their keys are secrets. */
  public Collection<UserScramCredentialRecord> credentials() {
    return credentials.values();
  }

  public Optional<UserScramCredentialRecord> credential(String user, ScramMechanism mechanism) {
    return Optional.ofNullable(credentials.get(credentialKey(user, mechanism.getNumber())));
  }

  /** Returns the finalized features by name. */
  public Map<String, FeatureLevelRecord> features() {
    return features;
  }

  public long nextProducerId() {
    return nextProducerId;
  }

  /** Returns a digest that is equal for equal content, in every client and in DigestMetadata. */
  public long digest() {
    return brokers.digest() + topics.digest() + entries.digest() + configs.digest()
        + quotas.digest() + acls.digest() + credentials.digest() + features.digest()
        + ContentHash.ofProducerIds(nextProducerId);
  }

  static String valueOf(ConfigRecord config) {
    return config.hasSecret() ? config.getSecret() : config.getValue();
  }

  static ByteString quotaKey(List<QuotaEntity> entity, String key) {
    var both = RemoveClientQuotaRecord.newBuilder().addAllEntity(entity).setKey(key);
    return both.build().toByteString();
  }

  static String credentialKey(String user, int mechanism) {
    return user + "/" + mechanism;
  }
}
