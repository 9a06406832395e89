import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import org.apache.kafka.common.DirectoryId;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.message.DescribeClientQuotasRequestData;
import org.apache.kafka.common.message.VotersRecord;
import org.apache.kafka.image.MetadataImage;
import org.apache.kafka.image.TopicImage;
import org.apache.kafka.metadata.BrokerRegistration;

/** Describes Kafka's image in the lines that facts.cc writes for ours. */
final class Facts {
  private static final Map<Uuid, Object> RESERVED_DIRECTORIES =
      Map.of(DirectoryId.UNASSIGNED, "UNASSIGNED", DirectoryId.LOST, "LOST");

  private final Set<String> lines = new TreeSet<>();

  static Set<String> of(MetadataImage image, VotersRecord voters) {
    Facts facts = new Facts();
    facts.addCluster(image, voters);
    image.cluster().brokers().values().forEach(facts::addBroker);
    image.topics().topicsById().values().forEach(facts::addTopic);
    image.topics().topicsByName().values().forEach(facts::addTopic);
    facts.addConfigs(image);
    facts.addSecurity(image);
    return facts.lines;
  }

  private void add(String format, Object... values) {
    lines.add(
        String.format(Locale.ROOT, format, Arrays.stream(values).map(Facts::shown).toArray()));
  }

  private static Object shown(Object value) {
    if (value instanceof Uuid id) {
      return Tool.HEX.toHexDigits(id.getMostSignificantBits())
          + Tool.HEX.toHexDigits(id.getLeastSignificantBits());
    }
    if (value instanceof byte[] bytes) {
      return Tool.HEX.formatHex(bytes);
    }
    return value instanceof int[] ids ? Arrays.toString(ids) : value;
  }

  private void addCluster(MetadataImage image, VotersRecord voters) {
    add("feature metadata.version %s", image.features().metadataVersionOrThrow().featureLevel());
    image
        .features()
        .finalizedVersions()
        .forEach((name, level) -> add("feature %s %s", name, level));
    for (VotersRecord.Voter voter : voters.voters()) {
      voter
          .endpoints()
          .forEach(
              endpoint ->
                  add(
                      "voter %s %s %s %s:%s",
                      voter.voterId(),
                      voter.voterDirectoryId(),
                      endpoint.name(),
                      endpoint.host(),
                      endpoint.port()));
    }
    if (!image.producerIds().isEmpty()) {
      add("producer ids from %s", image.producerIds().nextProducerId());
    }
  }

  // Kafka cannot clear the flag of a controlled shutdown, so it is ignored on a fenced broker.
  private void addBroker(BrokerRegistration broker) {
    int id = broker.id();
    String state = broker.inControlledShutdown() ? "stopping" : "active";
    add(
        "broker %s epoch %s incarnation %s rack %s %s",
        id,
        broker.epoch(),
        broker.incarnationId(),
        broker.rack().orElse("none"),
        broker.fenced() ? "fenced" : state);
    broker
        .listeners()
        .forEach(
            (name, at) ->
                add(
                    "broker %s listener %s %s:%s protocol %s",
                    id, name, at.host(), at.port(), at.securityProtocol().id));
    broker
        .supportedFeatures()
        .forEach(
            (name, range) ->
                add("broker %s feature %s %s to %s", id, name, range.min(), range.max()));
    broker.directories().forEach(directory -> add("broker %s directory %s", id, directory));
    cordonsOf(broker).forEach(directory -> add("broker %s cordons %s", id, directory));
  }

  private static List<?> cordonsOf(BrokerRegistration broker) {
    try {
      Object cordons = BrokerRegistration.class.getMethod("cordonedDirectories").invoke(broker);
      return cordons == null ? List.of() : (List<?>) cordons;
    } catch (ReflectiveOperationException beforeKafka43) {
      return List.of();
    }
  }

  private void addTopic(TopicImage topic) {
    add("topic %s %s", topic.name(), topic.id());
    topic
        .partitions()
        .forEach(
            (index, p) ->
                add(
                    "partition %s-%s replicas %s isr %s elr %s last %s adding %s removing %s"
                        + " leader %s epochs %s %s %s",
                    topic.name(),
                    index,
                    p.replicas,
                    p.isr,
                    p.elr,
                    p.lastKnownElr,
                    p.addingReplicas,
                    p.removingReplicas,
                    p.leader,
                    p.leaderEpoch,
                    p.partitionEpoch,
                    p.leaderRecoveryState));
    for (var partition : topic.partitions().entrySet()) {
      for (int replica : partition.getValue().replicas) {
        Uuid directory = partition.getValue().directory(replica);
        Object name = RESERVED_DIRECTORIES.getOrDefault(directory, directory);
        add("replica %s-%s on %s in %s", topic.name(), partition.getKey(), replica, name);
      }
    }
  }

  private void addConfigs(MetadataImage image) {
    for (var resource : image.configs().resourceData().keySet()) {
      image
          .configs()
          .configMapForResource(resource)
          .forEach(
              (name, value) ->
                  add("config %s '%s' %s=%s", resource.type(), resource.name(), name, value));
    }
    var all = image.clientQuotas().describe(new DescribeClientQuotasRequestData());
    for (var quota : all.entries()) {
      TreeMap<String, String> entity = new TreeMap<>();
      quota.entity().forEach(part -> entity.put(part.entityType(), part.entityName()));
      quota.values().forEach(limit -> add("quota %s %s=%.1f", entity, limit.key(), limit.value()));
    }
  }

  private void addSecurity(MetadataImage image) {
    image
        .acls()
        .acls()
        .forEach(
            (id, acl) ->
                add(
                    "acl %s %s %s %s %s %s %s %s",
                    id,
                    acl.resourceType(),
                    acl.resourceName(),
                    acl.patternType(),
                    acl.principal(),
                    acl.host(),
                    acl.operation(),
                    acl.permissionType()));
    image
        .scram()
        .mechanisms()
        .forEach(
            (mechanism, users) ->
                users.forEach(
                    (user, keys) ->
                        add(
                            "credential %s %s %s %s %s %s",
                            user,
                            mechanism,
                            keys.iterations(),
                            keys.salt(),
                            keys.storedKey(),
                            keys.serverKey())));
  }
}
