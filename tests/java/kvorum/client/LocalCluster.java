package kvorum.client;

import static kvorum.client.Fixtures.PATIENCE;
import static kvorum.client.Fixtures.eventually;
import static kvorum.client.Fixtures.putOf;
import static org.junit.jupiter.api.Assertions.assertEquals;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.stream.Collectors;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.BeforeEachCallback;
import org.junit.jupiter.api.extension.ExtensionContext;

/** Real controllers for one test, on a loopback address of their own, where all ports are free. */
final class LocalCluster implements BeforeEachCallback, AfterEachCallback {
  private static final String BIN = System.getProperty("kvorum.bin") + "/";
  private static final int BASE_PORT = 7450;

  final String host = new Random().ints(3, 1, 255)
      .mapToObj(Integer::toString).collect(Collectors.joining(".", "127.", ""));
  ControllerClient client;
  private final Map<Integer, Process> nodes = new TreeMap<>();
  private final List<Endpoints> opened = new ArrayList<>();
  private String[] flags;
  private Path folder;

  /** Nodes are numbered from 1. */
  void start(int size, String... moreFlags) throws Exception {
    flags = moreFlags;
    List<String> voters = new ArrayList<>();
    for (int id = 1; id <= size; id++) {
      voters.add(id + "@" + endpoint(10 + id) + ":" + run("kvorumd random-id").strip());
    }
    for (int id = 1; id <= size; id++) {
      run("kvorumd format --cluster-id java --data-dir %d --node-id %d --initial-voters %s"
          .formatted(id, id, String.join(",", voters)));
      launch(id);
    }
    client = connect(Endpoints.plaintext(endpoints()));
  }

  void launch(int id) throws IOException {
    String line = "kvorumd run --data-dir %d --client-listener %s --controller-listener %s"
        .formatted(id, endpoint(id), endpoint(10 + id));
    line += " --node-id " + id + " --http-listener off ";
    nodes.put(id, command(line + String.join(" ", flags))
        .redirectOutput(path(id + ".log").toFile()).start());
  }

  void awaitLog(int id, String text) {
    eventually(() -> {
      try {
        return Files.readString(path(id + ".log")).contains(text);
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    });
  }

  ControllerClient connect(Endpoints endpoints) {
    opened.add(endpoints);
    return new ControllerClient(endpoints).withTimeout(PATIENCE);
  }

  int size() {
    return nodes.size();
  }

  String endpoint(int id) {
    return host + ":" + (BASE_PORT + id);
  }

  String endpoints() {
    return nodes.keySet().stream().map(this::endpoint).collect(Collectors.joining(","));
  }

  Path path(String name) {
    return folder.resolve(name);
  }

  int leader() {
    return client.putEntry(putOf("who-leads")).getHeader().getNodeId();
  }

  void kill(int id) {
    nodes.get(id).destroyForcibly().onExit().join();
  }

  void signal(int id, String name) throws Exception {
    String kill = "kill -" + name + " " + nodes.get(id).pid();
    assertEquals(0, new ProcessBuilder("sh", "-c", kill).start().waitFor());
  }

  /** Runs a program in the cluster's folder, and returns its output. It must succeed. */
  String run(String line) throws Exception {
    Process process = command(line).start();
    String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    assertEquals(0, process.waitFor(), line + ": " + output);
    return output;
  }

  private ProcessBuilder command(String line) {
    String[] words = line.split(" +");
    words[0] = words[0].startsWith("kvorum") ? BIN + words[0] : words[0];
    var builder = new ProcessBuilder(words).directory(folder.toFile()).redirectErrorStream(true);
    builder.environment().keySet().removeIf(name -> name.startsWith("KVORUM_"));
    if (line.startsWith("kvorumctl") && !nodes.isEmpty()) {
      builder.environment().put("KVORUM_ENDPOINTS", endpoints());
    }
    return builder;
  }

  @Override
  public void beforeEach(ExtensionContext context) throws IOException {
    folder = Files.createTempDirectory("kvorum-java");
  }

  @Override
  public void afterEach(ExtensionContext context) throws Exception {
    opened.forEach(Endpoints::close);
    nodes.keySet().forEach(this::kill);
    assertEquals(0, new ProcessBuilder("rm", "-r", folder.toString()).start().waitFor());
  }
}
