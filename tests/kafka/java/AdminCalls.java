import com.fasterxml.jackson.databind.JsonNode;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterClientQuotasOptions;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.AlterConfigsOptions;
import org.apache.kafka.clients.admin.AlterPartitionReassignmentsOptions;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.CreatePartitionsOptions;
import org.apache.kafka.clients.admin.CreateTopicsOptions;
import org.apache.kafka.clients.admin.FeatureMetadata;
import org.apache.kafka.clients.admin.FeatureUpdate;
import org.apache.kafka.clients.admin.NewPartitionReassignment;
import org.apache.kafka.clients.admin.NewPartitions;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.ScramCredentialInfo;
import org.apache.kafka.clients.admin.ScramMechanism;
import org.apache.kafka.clients.admin.UpdateFeaturesOptions;
import org.apache.kafka.clients.admin.UserScramCredentialAlteration;
import org.apache.kafka.clients.admin.UserScramCredentialDeletion;
import org.apache.kafka.clients.admin.UserScramCredentialUpsertion;
import org.apache.kafka.common.ElectionType;
import org.apache.kafka.common.KafkaFuture;
import org.apache.kafka.common.Node;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.acl.AclBindingFilter;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.message.AlterClientQuotasRequestData;
import org.apache.kafka.common.message.AlterPartitionReassignmentsRequestData;
import org.apache.kafka.common.message.AlterUserScramCredentialsRequestData;
import org.apache.kafka.common.message.CreateAclsRequestData;
import org.apache.kafka.common.message.CreatePartitionsRequestData;
import org.apache.kafka.common.message.CreateTopicsRequestData;
import org.apache.kafka.common.message.DeleteTopicsRequestData;
import org.apache.kafka.common.message.DescribeConfigsRequestData;
import org.apache.kafka.common.message.ElectLeadersRequestData;
import org.apache.kafka.common.message.IncrementalAlterConfigsRequestData;
import org.apache.kafka.common.message.ListPartitionReassignmentsRequestData;
import org.apache.kafka.common.message.UnregisterBrokerRequestData;
import org.apache.kafka.common.message.UpdateFeaturesRequestData;
import org.apache.kafka.common.protocol.ApiMessage;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.requests.AlterClientQuotasRequest;
import org.apache.kafka.common.requests.CreateAclsRequest;

/**
 * Makes the Admin call that corresponds to a request, so that one scenario can run both through
 * Kafka's Admin client and as a raw request.
 */
final class AdminCalls {
  private final Admin admin;

  AdminCalls(String bootstrapSetting, String address, Map<String, Object> client) {
    var settings = new HashMap<>(client);
    settings.putAll(Map.of(bootstrapSetting, address,
        "request.timeout.ms", "30000", "default.api.timeout.ms", "30000"));
    admin = Admin.create(settings);
  }

  Object call(String api, JsonNode body) throws Exception {
    ApiMessage request = Wire.parse(api, Wire.key(api).latestVersion(false), body);
    Object result;
    try {
      result = start(api, request);
    } catch (IllegalArgumentException e) {
      return Map.of("rejectedByClient", e.getMessage());
    }
    return render(result);
  }

  private Object start(String api, ApiMessage request) {
    return switch (api) {
      case "CreateTopics" -> createTopics((CreateTopicsRequestData) request);
      case "DeleteTopics" -> deleteTopics((DeleteTopicsRequestData) request);
      case "CreatePartitions" -> createPartitions((CreatePartitionsRequestData) request);
      case "IncrementalAlterConfigs" -> alterConfigs((IncrementalAlterConfigsRequestData) request);
      case "DescribeConfigs" -> describeConfigs((DescribeConfigsRequestData) request);
      case "AlterClientQuotas" -> alterQuotas((AlterClientQuotasRequestData) request);
      case "ElectLeaders" -> electLeaders((ElectLeadersRequestData) request);
      case "AlterPartitionReassignments" ->
          reassign((AlterPartitionReassignmentsRequestData) request);
      case "ListPartitionReassignments" ->
          listReassignments((ListPartitionReassignmentsRequestData) request);
      case "UpdateFeatures" -> updateFeatures((UpdateFeaturesRequestData) request);
      case "UnregisterBroker" ->
          admin.unregisterBroker(((UnregisterBrokerRequestData) request).brokerId()).all();
      case "AlterUserScramCredentials" ->
          alterCredentials((AlterUserScramCredentialsRequestData) request);
      case "CreateAcls" -> admin.createAcls(((CreateAclsRequestData) request).creations().stream()
          .map(CreateAclsRequest::aclBinding).toList()).values();
      case "DeleteAcls" -> admin.deleteAcls(List.of(AclBindingFilter.ANY)).all();
      case "DescribeAcls" -> admin.describeAcls(AclBindingFilter.ANY).values();
      case "ApiVersions" -> admin.describeFeatures().featureMetadata()
          .thenApply(FeatureMetadata::finalizedFeatures);
      case "DescribeCluster" -> describeCluster();
      case "DescribeQuorum" -> admin.describeMetadataQuorum().quorumInfo().thenApply(info -> Map.of(
          "leader", info.leaderId(), "nodes", info.nodes().keySet(),
          "voters", info.voters().stream().map(voter -> voter.replicaId()).toList(),
          "observers", info.observers().stream().map(one -> one.replicaId()).sorted().toList()));
      default -> throw new UnsupportedOperationException("no Admin call for " + api);
    };
  }

  /** Waits for all futures and converts the result to values that JSON can hold. */
  private static Object render(Object value) throws InterruptedException {
    if (value instanceof KafkaFuture<?> future) {
      try {
        return render(future.get());
      } catch (ExecutionException e) {
        return render(e.getCause());
      }
    }
    if (value instanceof Optional<?> optional) {
      return render(optional.orElse(null));
    }
    if (value instanceof Throwable error) {
      return Map.of("errorCode", Errors.forException(error).code(),
          "errorMessage", error.toString());
    }
    if (value instanceof Map<?, ?> map) {
      var rendered = new TreeMap<String, Object>();
      for (var entry : map.entrySet()) {
        rendered.put(entry.getKey().toString(), render(entry.getValue()));
      }
      return rendered;
    }
    return value == null ? Map.of("errorCode", 0) : value.toString();
  }

  private Object createTopics(CreateTopicsRequestData request) {
    var topics = new ArrayList<NewTopic>();
    for (var topic : request.topics()) {
      var assignments = new TreeMap<Integer, List<Integer>>();
      topic.assignments().forEach(one -> assignments.put(one.partitionIndex(), one.brokerIds()));
      var configs = new HashMap<String, String>();
      topic.configs().forEach(config -> configs.put(config.name(), config.value()));
      topics.add((assignments.isEmpty()
          ? new NewTopic(topic.name(), topic.numPartitions(), topic.replicationFactor())
          : new NewTopic(topic.name(), assignments)).configs(configs));
    }
    var result =
        admin.createTopics(topics, new CreateTopicsOptions().validateOnly(request.validateOnly()));
    var outcomes = new HashMap<String, Object>();
    result.values().keySet().forEach(name -> outcomes.put(name, Map.of(
        "partitions", result.numPartitions(name), "replicas", result.replicationFactor(name))));
    return outcomes;
  }

  private Object deleteTopics(DeleteTopicsRequestData request) {
    return admin.deleteTopics(request.topics().stream().map(topic -> topic.name()).toList())
        .topicNameValues();
  }

  private Object createPartitions(CreatePartitionsRequestData request) {
    var topics = new HashMap<String, NewPartitions>();
    for (var topic : request.topics()) {
      topics.put(topic.name(), NewPartitions.increaseTo(topic.count(), topic.assignments() == null
          ? null : topic.assignments().stream().map(one -> one.brokerIds()).toList()));
    }
    var options = new CreatePartitionsOptions().validateOnly(request.validateOnly());
    return admin.createPartitions(topics, options).values();
  }

  private Object alterConfigs(IncrementalAlterConfigsRequestData request) {
    var changes = new HashMap<ConfigResource, Collection<AlterConfigOp>>();
    for (var resource : request.resources()) {
      changes.put(resource(resource.resourceType(), resource.resourceName()),
          resource.configs().stream().map(config -> new AlterConfigOp(
              new ConfigEntry(config.name(), config.value()),
              AlterConfigOp.OpType.forId(config.configOperation()))).toList());
    }
    var options = new AlterConfigsOptions().validateOnly(request.validateOnly());
    return admin.incrementalAlterConfigs(changes, options).values();
  }

  private Object describeConfigs(DescribeConfigsRequestData request) {
    var resources = request.resources().stream()
        .map(one -> resource(one.resourceType(), one.resourceName())).toList();
    return admin.describeConfigs(resources).all().thenApply(all -> all.values().stream()
        .flatMap(config -> config.entries().stream())
        .filter(entry -> entry.source().name().startsWith("DYNAMIC"))
        .map(entry -> entry.name() + "=" + entry.value() + " " + entry.source()).sorted().toList());
  }

  private static ConfigResource resource(byte type, String name) {
    return new ConfigResource(ConfigResource.Type.forId(type), name);
  }

  private Object alterQuotas(AlterClientQuotasRequestData request) {
    var entries = new AlterClientQuotasRequest(request, (short) 1).entries();
    var options = new AlterClientQuotasOptions().validateOnly(request.validateOnly());
    return admin.alterClientQuotas(entries, options).values();
  }

  private Object alterCredentials(AlterUserScramCredentialsRequestData request) {
    var changes = new ArrayList<UserScramCredentialAlteration>();
    request.deletions().forEach(one -> changes.add(
        new UserScramCredentialDeletion(one.name(), ScramMechanism.fromType(one.mechanism()))));
    request.upsertions().forEach(one -> changes.add(new UserScramCredentialUpsertion(one.name(),
        new ScramCredentialInfo(ScramMechanism.fromType(one.mechanism()), one.iterations()),
        one.saltedPassword(), one.salt())));
    return admin.alterUserScramCredentials(changes).values();
  }

  private Object electLeaders(ElectLeadersRequestData request) {
    var partitions = new HashSet<TopicPartition>();
    request.topicPartitions().forEach(topic -> topic.partitions()
        .forEach(index -> partitions.add(new TopicPartition(topic.topic(), index))));
    return admin.electLeaders(ElectionType.valueOf(request.electionType()), partitions)
        .partitions();
  }

  private Object reassign(AlterPartitionReassignmentsRequestData request) {
    var moves = new HashMap<TopicPartition, Optional<NewPartitionReassignment>>();
    request.topics().forEach(topic -> topic.partitions().forEach(partition -> moves.put(
        new TopicPartition(topic.name(), partition.partitionIndex()),
        Optional.ofNullable(partition.replicas()).map(NewPartitionReassignment::new))));
    var options = new AlterPartitionReassignmentsOptions()
        .allowReplicationFactorChange(request.allowReplicationFactorChange());
    return admin.alterPartitionReassignments(moves, options).values();
  }

  private Object listReassignments(ListPartitionReassignmentsRequestData request) {
    var partitions = new HashSet<TopicPartition>();
    request.topics().forEach(topic -> topic.partitionIndexes()
        .forEach(index -> partitions.add(new TopicPartition(topic.name(), index))));
    return admin.listPartitionReassignments(partitions).reassignments();
  }

  private Object updateFeatures(UpdateFeaturesRequestData request) {
    var updates = new HashMap<String, FeatureUpdate>();
    request.featureUpdates().forEach(update -> updates.put(update.feature(), new FeatureUpdate(
        update.maxVersionLevel(), FeatureUpdate.UpgradeType.fromCode(update.upgradeType()))));
    var options = new UpdateFeaturesOptions().validateOnly(request.validateOnly());
    return admin.updateFeatures(updates, options).values();
  }

  private Object describeCluster() {
    var result = admin.describeCluster();
    return Map.of("id", result.clusterId(), "nodes",
        result.nodes().thenApply(nodes -> nodes.stream().map(Node::id).sorted().toList()));
  }
}
