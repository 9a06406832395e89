import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.Future;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.ListTopicsOptions;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.Node;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.acl.AclBindingFilter;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.quota.ClientQuotaFilter;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/** Describes a whole cluster with the Admin client, and fills and counts single topics. */
final class Inventory {
  private final Map<String, Object> settings;

  Inventory(String servers, Map<String, Object> client) {
    settings = new HashMap<>(client);
    settings.put("bootstrap.servers", servers);
  }

  /** Returns one line for each fact, sorted. */
  List<String> describe() throws Exception {
    var lines = new ArrayList<String>();
    try (Admin admin = Admin.create(settings)) {
      var cluster = admin.describeCluster();
      var brokers = ids(cluster.nodes().get());
      var topics = admin.listTopics(new ListTopicsOptions().listInternal(true)).names().get();
      lines.add("cluster " + cluster.clusterId().get());
      cluster.nodes().get().forEach(node -> lines.add("broker " + node));
      admin.describeTopics(topics).allTopicNames().get().forEach((name, topic) ->
          topic.partitions().forEach(one -> lines.add(String.format(
              "partition %s-%d id=%s leader=%s replicas=%s isr=%s elr=%s", name, one.partition(),
              topic.topicId(), one.leader(), one.replicas().stream().map(Node::id).toList(),
              ids(one.isr()), ids(one.elr())))));
      admin.describeConfigs(resources(topics, brokers)).all().get().forEach((resource, config) ->
          config.entries().stream().filter(entry -> entry.source().name().startsWith("DYNAMIC"))
              .forEach(entry -> lines.add("config " + resource + " " + entry.name() + "="
                  + entry.value() + " " + entry.source())));
      admin.describeLogDirs(brokers).allDescriptions().get().forEach((broker, dirs) ->
          dirs.forEach((path, dir) -> dir.replicaInfos().keySet()
              .forEach(replica -> lines.add("replica " + replica + " in " + path))));
      admin.describeAcls(AclBindingFilter.ANY).values().get()
          .forEach(acl -> lines.add("acl " + acl));
      admin.describeClientQuotas(ClientQuotaFilter.all()).entities().get()
          .forEach((entity, limits) -> lines.add("quota " + entity + new TreeMap<>(limits)));
      admin.describeUserScramCredentials().all().get().forEach((user, description) ->
          description.credentialInfos().forEach(info -> lines.add("user " + user + " " + info)));
      admin.describeFeatures().featureMetadata().get().finalizedFeatures()
          .forEach((name, range) -> lines.add("feature " + name + " " + range.maxVersionLevel()));
      admin.listPartitionReassignments().reassignments().get()
          .forEach((partition, move) -> lines.add("reassignment " + partition + " " + move));
    }
    return lines.stream().sorted().toList();
  }

  /** Writes records of 1,000 bytes and waits until all are acknowledged. */
  int fill(String topic, int count) throws Exception {
    var serializer = new ByteArraySerializer();
    try (var producer = new KafkaProducer<>(settings, serializer, serializer)) {
      var sends = new ArrayList<Future<?>>();
      for (int i = 0; i < count; i++) {
        sends.add(producer.send(new ProducerRecord<>(topic, new byte[1000])));
      }
      for (var send : sends) {
        send.get();
      }
    }
    return count;
  }

  /** Reads partition 0 and returns the number of its records. */
  int count(String topic) {
    var deserializer = new ByteArrayDeserializer();
    try (var consumer = new KafkaConsumer<>(settings, deserializer, deserializer)) {
      var partition = new TopicPartition(topic, 0);
      consumer.assign(List.of(partition));
      consumer.seekToBeginning(List.of(partition));
      long end = consumer.endOffsets(List.of(partition)).get(partition);
      int count = 0;
      while (consumer.position(partition) < end) {
        count += consumer.poll(Duration.ofMillis(200)).count();
      }
      return count;
    }
  }

  private static List<Integer> ids(Collection<Node> nodes) {
    return nodes == null ? List.of() : nodes.stream().map(Node::id).sorted().toList();
  }

  private static List<ConfigResource> resources(Collection<String> topics, List<Integer> brokers) {
    var resources = new ArrayList<ConfigResource>();
    topics.forEach(name -> resources.add(new ConfigResource(ConfigResource.Type.TOPIC, name)));
    brokers.forEach(id -> resources.add(new ConfigResource(ConfigResource.Type.BROKER, "" + id)));
    return resources;
  }
}
