import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import kvorum.client.ControllerClient;
import kvorum.client.Endpoints;
import kvorum.client.EntryName;
import kvorum.client.MetadataSnapshot;
import kvorum.client.NodeOptions;
import kvorum.client.ReplicatedNode;
import kvorum.client.TlsOptions;

/**
 * A minimal broker in Java. It registers, follows the metadata, and shuts down gracefully.
 *
 * <p>Usage: Broker --id N [--endpoints HOST:PORT,...] [--tls-directory DIR] [--until KEY]
 * [--epoch-file FILE]
 */
public final class Broker {
  private final CompletableFuture<Void> done = new CompletableFuture<>();
  private final int id;
  private final EntryName until;
  private final String epochFile; // keeps the broker epoch after a graceful stop
  private ReplicatedNode node;
  private long epoch = -1;

  private Broker(int id, EntryName until, String epochFile) {
    this.id = id;
    this.until = until;
    this.epochFile = epochFile;
  }

  // Writers that wait for this broker are answered after this has returned.
  private void onMetadata(MetadataSnapshot now) {
    if (node.epoch() >= 0 && node.epoch() != epoch) {
      epoch = node.epoch();
      System.out.println("registered broker " + id + " with epoch " + epoch);
    }
    System.out.println("applied " + now.position().getOffset() + " epoch "
        + now.position().getEpoch() + ": " + now.entries().size() + " entries");
    node.isr().admitActiveReplicas(); // a real broker reports each follower that has its data
    if (now.entries().containsKey(until)) {
      done.complete(null);
    }
  }

  private synchronized void stop() {
    node.close();
    try {
      if (!epochFile.isEmpty()) { // a real broker syncs its logs first
        Files.writeString(Path.of(epochFile), Long.toString(node.epoch()));
      }
    } catch (IOException e) {
      System.err.println("cannot save the broker epoch: " + e);
    }
  }

  private void run(ControllerClient client) throws IOException {
    var options = new NodeOptions(id, "localhost:9092").onMetadata(this::onMetadata);
    if (Files.isRegularFile(Path.of(epochFile))) {
      options.broker().previousEpoch(Long.parseLong(Files.readString(Path.of(epochFile))));
    }
    node = new ReplicatedNode(client, options);
    Runtime.getRuntime().addShutdownHook(new Thread(this::stop));
    try (var started = node.start()) {
      CompletableFuture.anyOf(done, started.ended()).join();
    }
  }

  public static void main(String[] args) {
    var flags = new HashMap<>(Map.of("--id", "", "--endpoints", "localhost:7400", "--until", "",
        "--epoch-file", "",
        "--tls-directory", System.getenv().getOrDefault("KVORUM_TLS_DIRECTORY", "")));
    boolean understood = args.length % 2 == 0;
    for (int i = 0; understood && i < args.length; i += 2) {
      understood = flags.replace(args[i], args[i + 1]) != null;
    }
    if (!understood || !flags.get("--id").matches("-?[0-9]+")) {
      System.err.println("usage: --id N [--endpoints LIST] [--tls-directory DIR] [--until KEY]"
          + " [--epoch-file FILE]");
      System.exit(2);
    }
    String tls = flags.get("--tls-directory");
    try (var endpoints = tls.isEmpty()
        ? Endpoints.plaintext(flags.get("--endpoints"))
        : Endpoints.tls(flags.get("--endpoints"), TlsOptions.in(Path.of(tls)))) {
      new Broker(Integer.parseInt(flags.get("--id")), EntryName.of(flags.get("--until")),
          flags.get("--epoch-file")).run(new ControllerClient(endpoints));
    } catch (IllegalArgumentException | IOException | CompletionException e) {
      System.err.println(e.getMessage());
      System.exit(1);
    }
  }
}
