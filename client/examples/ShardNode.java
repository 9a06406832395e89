import java.nio.file.Path;
import kvorum.client.ControllerClient;
import kvorum.client.Endpoints;
import kvorum.client.Node;
import kvorum.client.NodeOptions;

/** Serves the exclusive topic "shards" until SIGINT or SIGTERM. */
public final class ShardNode {
  private ShardNode() {}

  public static void main(String[] args) {
    if (args.length == 0) {
      System.err.println("Usage: ShardNode HOST:PORT [CONTROLLERS [WITNESS_SOCKET]]");
      System.exit(2);
    }
    var options = new NodeOptions(args[0], "shards")
        .concurrency(16)
        // The previous owner still serves during onPrepare, so onGained must catch up.
        .onPrepare(shard -> System.out.println("loading " + shard.partition()))
        .onGained(grant -> System.out.println("serving " + grant.partition()))
        .onLost(grant -> System.out.println("stopped " + grant.partition()));
    if (args.length > 2) {
      options.witness(Path.of(args[2]));
    }
    try (var endpoints = Endpoints.plaintext(args.length > 1 ? args[1] : "localhost:7400");
        var node = new Node(new ControllerClient(endpoints), options)) {
      Runtime.getRuntime().addShutdownHook(new Thread(node::close));
      // A server would now check node.grantFor("shards", key) for each request, and count the
      // request with node.addLoad(grant).
      node.start().ended().join();
    }
  }
}
