package kvorum;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.URI;
import java.nio.ByteBuffer;
import java.nio.channels.ServerSocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.stream.Collectors;
import kafka.server.KafkaConfig;
import kafka.server.SharedServer;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.message.DescribeQuorumResponseData;
import org.apache.kafka.common.metadata.FeatureLevelRecord;
import org.apache.kafka.common.network.ListenerName;
import org.apache.kafka.common.requests.AbstractRequest;
import org.apache.kafka.common.requests.AbstractResponse;
import org.apache.kafka.common.requests.DescribeQuorumRequest;
import org.apache.kafka.common.requests.DescribeQuorumResponse;
import org.apache.kafka.common.requests.RequestHeader;
import org.apache.kafka.common.security.auth.SecurityProtocol;
import org.apache.kafka.metadata.authorizer.StandardAuthorizer;
import org.apache.kafka.metadata.bootstrap.BootstrapMetadata;
import org.apache.kafka.server.ServerSocketFactory;
import org.apache.kafka.server.common.ApiMessageAndVersion;
import org.apache.kafka.server.common.Feature;
import org.opentest4j.TestAbortedException;

/**
 * One kvorumd process, configured from the properties and bootstrap records of a KRaft controller.
 */
public final class Node {
  static final InetAddress LOOPBACK = InetAddress.getLoopbackAddress();
  private static final Path BIN = Path.of(System.getProperty("kvorum.bin"));
  private static final int FIRST_PORT = Integer.getInteger("kvorum.ports", 22000);
  private static final String METADATA_VERSION = "metadata.version";
  private static final int FIRST_STEP_OF_4_0 = 22;
  private static final TreeMap<Integer, String> RELEASES =
      new TreeMap<>(Map.of(25, "4.0", 27, "4.1", 29, "4.2", 30, "4.3", 33, "4.4"));
  // The harnesses give controllers the brokers' security settings and Java plug-ins.
  private static final String LEFT_OUT = "(ssl|sasl|listener\\.name|delegation|early)\\..*"
      + "|.*\\.class(\\.name)?|.*reporters|(advertised\\.)?listeners|log\\.dirs?"
      + "|controller\\.quorum\\.(voters|bootstrap\\.servers)";
  private static final Map<String, List<Node>> QUORUMS = new HashMap<>(); // by cluster id
  private static int nextPort;

  final KafkaConfig config;
  private final SharedServer shared;
  private final Map<String, Integer> features = new TreeMap<>();
  private final List<Node> quorum;
  private final boolean isDynamic;
  private final String listenerName;
  private final int httpPort = freePort();
  private final int port;
  private ServerSocketChannel bound;
  private Path directory;
  private volatile Process process;

  public Node(SharedServer shared, BootstrapMetadata bootstrap) {
    System.setProperty("kvorum.used", "true");
    this.shared = shared;
    config = shared.controllerConfig();
    listenerName = config.controllerListenerNames().get(0);
    for (ApiMessageAndVersion record : bootstrap.records()) {
      if (record.message() instanceof FeatureLevelRecord feature) {
        features.put(feature.name(), (int) feature.featureLevel());
      } else {
        refuse("a bootstrap " + record.message().getClass().getSimpleName());
      }
    }
    // The harnesses default to the next release's unstable level, and some tests to a step of 4.0.
    features.compute(METADATA_VERSION,
        (name, level)
            -> level < FIRST_STEP_OF_4_0
            ? level
            : Math.max(RELEASES.firstKey(), Math.min(RELEASES.lastKey(), level)));
    isDynamic = features.getOrDefault("kraft.version", 0) > 0
        || property("controller.quorum.voters").isEmpty();
    features.keySet().removeIf(name -> name.equals("kraft.version") || name.startsWith("test."));
    refuseUnsupported();
    port = takePort();
    synchronized (QUORUMS) {
      quorum = QUORUMS.computeIfAbsent(shared.clusterId(), id -> new ArrayList<>());
      quorum.removeIf(node -> node.directory != null); // an earlier cluster with the same id
      quorum.add(this);
    }
  }

  private static void refuse(String what) {
    throw new TestAbortedException("Kvorum has no equivalent of " + what);
  }

  private void refuseUnsupported() {
    if (config.getList("process.roles").contains("broker")) {
      refuse("combined mode");
    }
    if (features.get(METADATA_VERSION) < RELEASES.firstKey()) {
      refuse("a metadata.version before 4.0");
    }
    SecurityProtocol protocol =
        config.effectiveListenerSecurityProtocolMap().get(new ListenerName(listenerName));
    if (protocol != SecurityProtocol.PLAINTEXT) {
      refuse("the harness's " + protocol + " controller listener");
    }
    var plugins = List.of("create.topic.policy.class.name", "alter.config.policy.class.name");
    for (String plugin : plugins) {
      if (config.originals().get(plugin) != null) {
        refuse(plugin);
      }
    }
  }

  private static synchronized int freePort() {
    while (true) {
      int candidate = FIRST_PORT + nextPort++ % 100;
      try (ServerSocket probe = new ServerSocket(candidate, 1, LOOPBACK)) {
        return probe.getLocalPort();
      } catch (IOException busy) {
        // Try the next one.
      }
    }
  }

  public int port() {
    return port;
  }

  /** Kvorum cannot load another authorizer, so it then runs without one. */
  public boolean hasAuthorizer() {
    return property("authorizer.class.name").equals(StandardAuthorizer.class.getName());
  }

  private String property(String name) {
    Object value = config.originals().get(name);
    return value == null ? "" : value.toString();
  }

  public synchronized void start() throws Exception {
    if (process != null && process.isAlive()) {
      return;
    }
    boolean isNew = directory == null;
    if (isNew) {
      format();
    }
    if (bound != null) {
      bound.close();
    }
    process =
        new ProcessBuilder(BIN.resolve("kvorumd").toString(), "kafka", "start", file().toString())
            .inheritIO()
            .start();
    await("kvorumd to listen", () -> {
      if (!process.isAlive()) {
        throw new AssertionError("kvorumd exited with code " + process.exitValue());
      }
      new Socket(LOOPBACK, port).close();
      return true;
    });
    if (isNew) {
      leader();
    }
    Facades.addUncleanElectionMeter(this);
  }

  private int takePort() {
    if (shared.socketFactory() == ServerSocketFactory.INSTANCE) {
      return freePort();
    }
    // The test kit has bound a port for this controller, and reads it until the cluster starts.
    try {
      bound = shared.socketFactory().openServerSocket(
          listenerName, new InetSocketAddress(LOOPBACK, 0), -1, -1);
      return bound.socket().getLocalPort();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private Path file() {
    return directory.resolve("controller.properties");
  }

  private String address() {
    return "localhost:" + port;
  }

  private String voter() {
    var ensemble = shared.metaPropsEnsemble();
    Uuid id = ensemble.logDirProps().get(ensemble.metadataLogDir().get()).directoryId().get();
    return config.nodeId() + "@" + address() + (isDynamic ? ":" + id : "");
  }

  private String joined(Function<Node, String> part) {
    return quorum.stream().map(part).collect(Collectors.joining(","));
  }

  private void writeFile() throws IOException {
    Properties properties = new Properties();
    config.originals()
        .keySet()
        .stream()
        .filter(name -> !name.matches(LEFT_OUT))
        .forEach(name -> properties.put(name, property(name)));
    properties.put("listeners", listenerName + "://" + address());
    properties.put("metadata.log.dir", directory.resolve("data").toString());
    properties.put("log.dirs", directory.resolve("data").toString());
    properties.put("kvorum.http-listener", "127.0.0.1:" + httpPort);
    properties.put(isDynamic ? "controller.quorum.bootstrap.servers" : "controller.quorum.voters",
        joined(isDynamic ? Node::address : Node::voter));
    if (hasAuthorizer()) {
      // Without the tests' principal builders, the brokers and this shim are anonymous.
      properties.put("authorizer.class.name", StandardAuthorizer.class.getName());
      properties.put("super.users", "User:ANONYMOUS;" + property("super.users"));
    }
    try (var output = Files.newOutputStream(file())) {
      properties.store(output, null);
    }
  }

  private void format() throws IOException {
    directory = Files.createTempDirectory("kvorum");
    writeFile();
    List<String> command = new ArrayList<>(List.of(BIN.resolve("kvorumd").toString(), "kafka",
        "format", "--config=" + file(), "--cluster-id=" + shared.clusterId(),
        "--release-version=" + RELEASES.floorEntry(features.get(METADATA_VERSION)).getValue()));
    for (String name : Feature.PRODUCTION_FEATURE_NAMES) {
      if (!name.equals("kraft.version")) {
        command.add("--feature=" + name + "=" + features.getOrDefault(name, 0));
      }
    }
    if (isDynamic) {
      command.add("--initial-controllers=" + joined(Node::voter));
    }
    run(command);
  }

  public synchronized void stop() throws InterruptedException {
    Facades.removeUncleanElectionMeter();
    if (process != null) {
      process.destroy();
      if (!process.waitFor(30, TimeUnit.SECONDS)) {
        process.destroyForcibly();
        throw new AssertionError("kvorumd ignored SIGTERM for 30 seconds");
      }
    }
    if (process != null && process.exitValue() != 0) {
      System.setProperty("kvorum.crash", "kvorumd exited with code " + process.exitValue());
    }
  }

  public void awaitStop() throws InterruptedException {
    if (process != null) {
      process.waitFor();
    }
  }

  DescribeQuorumResponseData.PartitionData describeQuorum() {
    DescribeQuorumResponse response = send(new DescribeQuorumRequest
            .Builder(DescribeQuorumRequest.singletonRequest(
                new org.apache.kafka.common.TopicPartition("__cluster_metadata", 0)))
            .build());
    return response.data().topics().isEmpty()
        ? new DescribeQuorumResponseData.PartitionData().setErrorCode(response.data().errorCode())
        : response.data().topics().get(0).partitions().get(0);
  }

  boolean isLeader() {
    try {
      return process != null && process.isAlive() && describeQuorum().errorCode() == 0;
    } catch (UncheckedIOException e) {
      return false;
    }
  }

  Node leader() {
    Node[] found = {null};
    await("a leader",
        () -> (found[0] = quorum.stream().filter(Node::isLeader).findAny().orElse(null)) != null);
    return found[0];
  }

  /** Sends one request to this controller's Kafka port. */
  @SuppressWarnings("unchecked")
  <T extends AbstractResponse> T send(AbstractRequest request) {
    try (Socket socket = new Socket(LOOPBACK, port)) {
      socket.setSoTimeout(60_000);
      RequestHeader header =
          new RequestHeader(request.apiKey(), request.version(), "kvorum-shim", 1);
      ByteBuffer body = request.serializeWithHeader(header);
      socket.getOutputStream().write(
          ByteBuffer.allocate(4 + body.remaining()).putInt(body.remaining()).put(body).array());
      DataInputStream input = new DataInputStream(socket.getInputStream());
      byte[] response = new byte[input.readInt()];
      input.readFully(response);
      return (T) AbstractResponse.parseResponse(ByteBuffer.wrap(response), header);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  long metric(String name) throws IOException {
    try (var page = URI.create("http://127.0.0.1:" + httpPort + "/metrics").toURL().openStream()) {
      return new String(page.readAllBytes())
          .lines()
          .filter(line -> line.startsWith(name + " "))
          .mapToLong(line -> (long) Double.parseDouble(line.split(" ")[1]))
          .findAny()
          .orElseThrow();
    }
  }

  JsonNode ctl(String... arguments) throws IOException {
    List<String> command = new ArrayList<>(List.of(BIN.resolve("kvorumctl").toString()));
    command.addAll(List.of(arguments));
    command.addAll(
        List.of("--output=json", "--timeout=60s", "--endpoints=" + joined(Node::address)));
    return new ObjectMapper().readTree(run(command));
  }

  private static String run(List<String> command) throws IOException {
    Process child =
        new ProcessBuilder(command).redirectError(ProcessBuilder.Redirect.INHERIT).start();
    String output = new String(child.getInputStream().readAllBytes());
    if (child.onExit().join().exitValue() != 0) {
      throw new IOException(command + " exited with code " + child.exitValue() + ": " + output);
    }
    return output;
  }

  static void await(String what, Callable<Boolean> condition) {
    long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(60);
    Exception last = null;
    while (System.nanoTime() < deadline && !Thread.currentThread().isInterrupted()) {
      try {
        if (condition.call()) {
          return;
        }
      } catch (Exception e) {
        last = e;
      }
      java.util.concurrent.locks.LockSupport.parkNanos(20_000_000);
    }
    throw new AssertionError("The shim timed out waiting for " + what, last);
  }
}
