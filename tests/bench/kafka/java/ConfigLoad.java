import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.common.config.ConfigResource;

/**
 * Keeps one config change in flight for each topic, through bootstrap.controllers. Each topic has
 * its own Admin client, because a client sends only one request at a time to a node.
 */
final class ConfigLoad implements AutoCloseable {
  private record Client(Admin admin, ConfigResource topic) {}

  private final List<Client> clients = new ArrayList<>();
  // Every change sets a new value, because a controller writes no record for an unchanged one.
  private final AtomicLong retentionMs = new AtomicLong(System.currentTimeMillis());
  private final AtomicLong acknowledged = new AtomicLong();

  ConfigLoad(List<String> controllers, List<String> topics) {
    for (String topic : topics) {
      clients.add(new Client(
          Admin.create(Map.of("bootstrap.controllers", String.join(",", controllers))),
          new ConfigResource(ConfigResource.Type.TOPIC, topic)));
    }
  }

  /** Returns the acknowledged changes per second. */
  double run(double seconds) throws Exception {
    acknowledged.set(0);
    long start = System.nanoTime();
    var loops = new ArrayList<CompletableFuture<Void>>();
    for (Client client : clients) {
      var done = new CompletableFuture<Void>();
      changeUntil(client, start + (long) (seconds * 1e9), done);
      loops.add(done);
    }
    for (var done : loops) {
      done.get();
    }
    return acknowledged.get() * 1e9 / (System.nanoTime() - start);
  }

  private void changeUntil(Client client, long end, CompletableFuture<Void> done) {
    var entry = new ConfigEntry("retention.ms", Long.toString(retentionMs.incrementAndGet()));
    var change = new AlterConfigOp(entry, AlterConfigOp.OpType.SET);
    client.admin().incrementalAlterConfigs(Map.of(client.topic(), List.of(change))).all()
        .whenComplete((nothing, error) -> {
          if (error != null) {
            done.completeExceptionally(error);
            return;
          }
          acknowledged.incrementAndGet();
          if (System.nanoTime() < end) {
            changeUntil(client, end, done);
          } else {
            done.complete(null);
          }
        });
  }

  @Override
  public void close() {
    clients.forEach(client -> client.admin().close());
  }
}
