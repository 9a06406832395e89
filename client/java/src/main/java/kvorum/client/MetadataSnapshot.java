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
 * The metadata at one position. It never changes once the cache has handed it out, so any thread
 * may keep and read it. Its maps are sorted by key.
 */
public final class MetadataSnapshot {
  /** What has configs. */
  public record Resource(ConfigResourceType type, String name) {}

  private static final Comparator<ByteString> BY_BYTES =
      ByteString.unsignedLexicographicalComparator();
  static final Table<String, ConfigRecord> NO_CONFIGS =
      new Table<>(String::compareTo, ContentHash::ofConfig);

  // Written by the SnapshotBuilder that makes this snapshot, and by nobody after it.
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

  /** The snapshot has everything below. All zero until the first one has come. */
  public Position position() {
    return position;
  }

  /** The present state of each, by id. */
  public Map<Integer, RegisterBrokerRecord> brokers() {
    return brokers;
  }

  /** By name. */
  public Map<String, CachedTopic> topics() {
    return topics;
  }

  public Optional<CachedTopic> topic(ByteString id) {
    return Optional.ofNullable(topicNames.get(id)).map(topics::get);
  }

  public Map<EntryName, EntryRecord> entries() {
    return entries;
  }

  /** What is set for each resource, by name. Secrets are in it: do not print it. */
  public Map<Resource, Map<String, ConfigRecord>> configs() {
    return Collections.unmodifiableMap(configs);
  }

  /** The value that is set for this very resource, a secret one too. */
  public Optional<String> config(ConfigResourceType type, String resource, String name) {
    ConfigRecord config = configs.getOrDefault(new Resource(type, resource), NO_CONFIGS).get(name);
    return Optional.ofNullable(config).map(MetadataSnapshot::valueOf);
  }

  public Collection<ClientQuotaRecord> quotas() {
    return quotas.values();
  }

  /** The limit {@code key} of this very entity, whose parts are in the order of their types. */
  public Optional<Double> quota(List<QuotaEntity> entity, String key) {
    return Optional.ofNullable(quotas.get(quotaKey(entity, key))).map(ClientQuotaRecord::getValue);
  }

  /** By id. */
  public Map<ByteString, AccessControlEntryRecord> acls() {
    return acls;
  }

  /** Their keys are secrets: do not print them. */
  public Collection<UserScramCredentialRecord> credentials() {
    return credentials.values();
  }

  public Optional<UserScramCredentialRecord> credential(String user, ScramMechanism mechanism) {
    return Optional.ofNullable(credentials.get(credentialKey(user, mechanism.getNumber())));
  }

  /** The finalized ones, by name. */
  public Map<String, FeatureLevelRecord> features() {
    return features;
  }

  public long nextProducerId() {
    return nextProducerId;
  }

  /** Equal for equal content, in every client and in the answer to DigestMetadata. */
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
