import io.etcd.jetcd.ByteSequence;
import io.etcd.jetcd.Client;
import io.etcd.jetcd.options.PutOption;
import io.etcd.jetcd.options.WatchOption;
import io.etcd.jetcd.support.Observers;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.LinkedBlockingQueue;

/** Holds a lock with jetcd, and copies each value of the key "ping" to a key under its lease. */
final class Echo {
  private Echo() {}

  private static ByteSequence bytes(String text) {
    return ByteSequence.from(text, StandardCharsets.UTF_8);
  }

  /** Takes the URLs with commas between them, the user and the password. */
  public static void main(String[] args) throws ExecutionException, InterruptedException {
    Client client = Client.builder().endpoints(args[0].split(","))
        .user(bytes(args[1])).password(bytes(args[2])).build();
    long lease = client.getLeaseClient().grant(30).get().getID();
    client.getLeaseClient().keepAlive(lease, Observers.observer(renewal -> {}));
    client.getLockClient().lock(bytes("/locks/java"), lease).get();
    BlockingQueue<ByteSequence> values = new LinkedBlockingQueue<>();
    client.getWatchClient().watch(bytes("ping"), WatchOption.builder().withRevision(1).build(),
        response -> response.getEvents()
            .forEach(event -> values.add(event.getKeyValue().getValue())),
        Throwable::printStackTrace);
    PutOption leased = PutOption.builder().withLeaseId(lease).build();
    while (true) {
      ByteSequence value = values.take();
      while (client.getKVClient().put(bytes("pong/java"), value, leased)
          .handle((done, error) -> error).get() != null) {
        Thread.sleep(200);
      }
    }
  }
}
