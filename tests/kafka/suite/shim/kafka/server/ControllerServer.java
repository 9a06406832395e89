package kafka.server;

import java.util.concurrent.CompletableFuture;
import kafka.network.SocketServer;
import kafka.raft.KafkaRaftManager;
import kvorum.Facades;
import kvorum.Node;
import org.apache.kafka.common.internals.Plugin;
import org.apache.kafka.controller.Controller;
import org.apache.kafka.metadata.KafkaConfigSchema;
import org.apache.kafka.metadata.bootstrap.BootstrapMetadata;
import org.apache.kafka.server.authorizer.Authorizer;
import org.apache.kafka.server.common.ApiMessageAndVersion;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import scala.Option;

/**
 * Shadows Kafka's class of this name on the class path, and runs a kvorumd process in its place.
 * It has only the members that the test harnesses need. A test that reaches for another one fails
 * with NoSuchMethodError.
 */
public class ControllerServer {
  // Tests of log levels expect this logger to exist.
  private static final Logger LOG = LoggerFactory.getLogger(ControllerServer.class);
  private final SharedServer shared;
  private final Node node;
  private final CompletableFuture<Integer> port = new CompletableFuture<>();

  public ControllerServer(
      SharedServer shared, KafkaConfigSchema schema, BootstrapMetadata bootstrap) {
    this.shared = shared;
    this.node = new Node(shared, bootstrap);
  }

  public void startup() throws Exception {
    node.start();
    port.complete(node.port());
  }

  public void shutdown() throws InterruptedException {
    node.stop();
  }

  public void awaitShutdown() throws InterruptedException {
    node.awaitStop();
  }

  public SharedServer sharedServer() {
    return shared;
  }

  public KafkaConfig config() {
    return shared.controllerConfig();
  }

  public String clusterId() {
    return shared.clusterId();
  }

  public CompletableFuture<Integer> socketServerFirstBoundPortFuture() {
    return port;
  }

  public SocketServer socketServer() {
    return Facades.socketServer(node);
  }

  public KafkaRaftManager<ApiMessageAndVersion> raftManager() {
    return Facades.raftManager(node);
  }

  public Controller controller() {
    return Facades.controller(node);
  }

  public Option<Plugin<Authorizer>> authorizerPlugin() {
    return node.hasAuthorizer()
        ? Option.apply(Plugin.wrapInstance(Facades.authorizer(node), null, "authorizer.class.name"))
        : Option.empty();
  }
}
