package kvorum;

import static java.util.concurrent.CompletableFuture.completedFuture;

import com.fasterxml.jackson.databind.JsonNode;
import com.yammer.metrics.core.Meter;
import com.yammer.metrics.core.Metric;
import com.yammer.metrics.core.MetricName;
import com.yammer.metrics.core.MetricsRegistry;
import java.io.IOException;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.CompletionStage;
import kafka.network.SocketServer;
import kafka.raft.KafkaRaftManager;
import kafka.server.KafkaConfig;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.acl.AclBinding;
import org.apache.kafka.common.acl.AclBindingFilter;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.message.CreateAclsRequestData;
import org.apache.kafka.common.message.DeleteAclsRequestData;
import org.apache.kafka.common.network.ListenerName;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.requests.ApiError;
import org.apache.kafka.common.requests.CreateAclsRequest;
import org.apache.kafka.common.requests.CreateAclsResponse;
import org.apache.kafka.common.requests.DeleteAclsRequest;
import org.apache.kafka.common.requests.DeleteAclsResponse;
import org.apache.kafka.common.requests.DescribeAclsRequest;
import org.apache.kafka.common.requests.DescribeAclsResponse;
import org.apache.kafka.common.requests.IncrementalAlterConfigsRequest;
import org.apache.kafka.common.requests.IncrementalAlterConfigsResponse;
import org.apache.kafka.controller.Controller;
import org.apache.kafka.controller.ResultOrError;
import org.apache.kafka.raft.LogOffsetMetadata;
import org.apache.kafka.raft.RaftLog;
import org.apache.kafka.server.authorizer.AclCreateResult;
import org.apache.kafka.server.authorizer.AclDeleteResult;
import org.apache.kafka.server.authorizer.Authorizer;
import org.apache.kafka.server.common.ApiMessageAndVersion;
import org.apache.kafka.server.metrics.KafkaYammerMetrics;
import org.mockito.MockMakers;
import org.mockito.Mockito;
import org.objenesis.ObjenesisHelper;

/**
 * The controller's objects that the harnesses call in process. Each call becomes a request to
 * kvorumd; nothing is answered from a state of the shim's own.
 */
@SuppressWarnings("unchecked")
public final class Facades {
  private static final MetricName UNCLEAN_ELECTIONS = KafkaYammerMetrics.getMetricName(
      "kafka.controller", "ControllerStats", "UncleanLeaderElectionsPerSec");

  private Facades() {}

  // The two subclasses are created without running a constructor.
  static final class Sockets extends SocketServer {
    Node node;

    Sockets() {
      super(null, null, null, null, null, null, null);
    }

    @Override
    public int boundPort(ListenerName name) {
      return node.port();
    }

    @Override
    public KafkaConfig config() {
      return node.config;
    }
  }

  static final class Raft extends KafkaRaftManager<ApiMessageAndVersion> {
    Node node;

    Raft() {
      super(null, null, null, null, null, null, null, null, null, null, null, null, null, null);
    }

    @Override
    public RaftLog raftLog() {
      return proxy(RaftLog.class, (self, method, arguments) -> switch (method.getName()) {
        case "endOffset" -> new LogOffsetMetadata(node.leader().describeQuorum().highWatermark());
        default -> throw internal(method);
      });
    }

    @Override
    public org.apache.kafka.raft.KafkaRaftClient<ApiMessageAndVersion> client() {
      throw internal("the Raft client");
    }
  }

  public static SocketServer socketServer(Node node) {
    Sockets sockets = ObjenesisHelper.newInstance(Sockets.class);
    sockets.node = node;
    return sockets;
  }

  public static KafkaRaftManager<ApiMessageAndVersion> raftManager(Node node) {
    Raft raft = ObjenesisHelper.newInstance(Raft.class);
    raft.node = node;
    return raft;
  }

  public static Controller controller(Node node) {
    return proxy(Controller.class, (self, method, arguments) -> switch (method.getName()) {
      case "isActive" -> node.isLeader();
      case "waitForReadyBrokers" -> {
        Node.await("active brokers",
            ()
                -> node.ctl("broker", "list")
                       .findParents("broker_id")
                       .stream()
                       .filter(broker -> !broker.get("fenced").asBoolean())
                       .count()
                >= (int) arguments[0]);
        yield completedFuture(null);
      }
      case "findAllTopicIds" -> completedFuture(topicIds(node));
      case "findTopicIds" -> {
        Map<String, Uuid> ids = topicIds(node);
        Map<String, ResultOrError<Uuid>> found = new HashMap<>();
        for (String name : (Collection<String>) arguments[1]) {
          found.put(name,
              ids.containsKey(name)
                  ? ResultOrError.of(ids.get(name))
                  : new ResultOrError<>(new ApiError(Errors.UNKNOWN_TOPIC_OR_PARTITION)));
        }
        yield completedFuture(found);
      }
      case "incrementalAlterConfigs" ->
        completedFuture(alterConfigs(node,
            (Map<ConfigResource, Map<String, Map.Entry<AlterConfigOp.OpType, String>>>)
                arguments[1],
            (boolean) arguments[2]));
      default -> throw internal(method);
    });
  }

  private static Map<String, Uuid> topicIds(Node node) throws IOException {
    Map<String, Uuid> ids = new HashMap<>();
    for (JsonNode topic : node.ctl("topic", "list").path("topics")) {
      UUID id = UUID.fromString(topic.get("topic_id").asText());
      ids.put(topic.get("name").asText(),
          new Uuid(id.getMostSignificantBits(), id.getLeastSignificantBits()));
    }
    return ids;
  }

  private static Map<ConfigResource, ApiError> alterConfigs(Node node,
      Map<ConfigResource, Map<String, Map.Entry<AlterConfigOp.OpType, String>>> changes,
      boolean validateOnly) {
    Map<ConfigResource, Collection<AlterConfigOp>> operations = new HashMap<>();
    changes.forEach((resource, configs)
                        -> operations.put(resource,
                            configs.entrySet()
                                .stream()
                                .map(config
                                    -> new AlterConfigOp(new ConfigEntry(config.getKey(),
                                                             config.getValue().getValue()),
                                        config.getValue().getKey()))
                                .toList()));
    IncrementalAlterConfigsResponse response = node.leader().send(
        new IncrementalAlterConfigsRequest.Builder(operations.keySet(), operations, validateOnly)
            .build());
    return IncrementalAlterConfigsResponse.fromResponseData(response.data());
  }

  public static Authorizer authorizer(Node node) {
    return proxy(Authorizer.class, (self, method, arguments) -> switch (method.getName()) {
      case "acls" ->
        DescribeAclsResponse.aclBindings(node.leader()
                .<DescribeAclsResponse>send(
                    new DescribeAclsRequest.Builder((AclBindingFilter) arguments[0]).build())
                .acls());
      case "createAcls" -> createAcls(node, (List<AclBinding>) arguments[1]);
      case "deleteAcls" -> deleteAcls(node, (List<AclBindingFilter>) arguments[1]);
      default -> throw internal(method);
    });
  }

  private static List<CompletionStage<AclCreateResult>> createAcls(
      Node node, List<AclBinding> acls) {
    CreateAclsResponse response = node.leader().send(new CreateAclsRequest
            .Builder(new CreateAclsRequestData().setCreations(
                acls.stream().map(CreateAclsRequest::aclCreation).toList()))
            .build());
    List<CompletionStage<AclCreateResult>> results = new ArrayList<>();
    response.results().forEach(result
        -> results.add(completedFuture(result.errorCode() == 0
                ? AclCreateResult.SUCCESS
                : new AclCreateResult(
                      Errors.forCode(result.errorCode()).exception(result.errorMessage())))));
    return results;
  }

  private static List<CompletionStage<AclDeleteResult>> deleteAcls(
      Node node, List<AclBindingFilter> filters) {
    DeleteAclsResponse response = node.leader().send(new DeleteAclsRequest
            .Builder(new DeleteAclsRequestData().setFilters(
                filters.stream().map(DeleteAclsRequest::deleteAclsFilter).toList()))
            .build());
    List<CompletionStage<AclDeleteResult>> results = new ArrayList<>();
    response.filterResults().forEach(result
        -> results.add(completedFuture(result.errorCode() == 0
                ? new AclDeleteResult(result.matchingAcls()
                          .stream()
                          .map(acl
                              -> new AclDeleteResult.AclBindingDeleteResult(
                                  DeleteAclsResponse.aclBinding(acl)))
                          .toList())
                : new AclDeleteResult(
                      Errors.forCode(result.errorCode()).exception(result.errorMessage())))));
    return results;
  }

  /** Shows Kvorum's counter where the tests look for KRaft's. */
  static void addUncleanElectionMeter(Node node) throws ReflectiveOperationException {
    Meter meter = Mockito.mock(Meter.class,
        Mockito.withSettings()
            .mockMaker(MockMakers.SUBCLASS)
            .stubOnly()
            .defaultAnswer(call
                -> call.getMethod().getName().equals("count")
                    ? (Object) node.leader().metric("kvorum_unclean_elections_total")
                    : Mockito.RETURNS_DEFAULTS.answer(call)));
    var add = MetricsRegistry.class.getDeclaredMethod("getOrAdd", MetricName.class, Metric.class);
    add.setAccessible(true);
    add.invoke(KafkaYammerMetrics.defaultRegistry(), UNCLEAN_ELECTIONS, meter);
  }

  static void removeUncleanElectionMeter() {
    KafkaYammerMetrics.defaultRegistry().removeMetric(UNCLEAN_ELECTIONS);
  }

  private static <T> T proxy(Class<T> type, InvocationHandler handler) {
    return type.cast(Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, handler));
  }

  private static UnsupportedOperationException internal(Object what) {
    return new UnsupportedOperationException("The test reaches into the controller: " + what);
  }
}
