import com.google.protobuf.ByteString;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.zip.CRC32;
import kvorum.client.ControllerClient;
import kvorum.client.Endpoints;
import kvorum.client.EntryEvent;
import kvorum.client.KeyValue;
import kvorum.client.Kvorum;
import kvorum.client.MetadataCache;
import kvorum.client.MetadataWatcher;
import kvorum.v1.Stream.SubscribeRequest;

/** Reads the entries under "large/" with a released client, for ../large_values.py. */
public final class Reader {
  private static final Duration TIMEOUT = Duration.ofMinutes(1);

  private Reader() {}

  private static void print(String source, String key, ByteString value) {
    var checksum = new CRC32();
    checksum.update(value.asReadOnlyByteBuffer());
    System.out.println(source + " " + key + " " + checksum.getValue());
  }

  private static void watchUntilEnd(Kvorum store) {
    var end = new CompletableFuture<Void>();
    try (MetadataWatcher watcher = store.watchPrefix("large/", event -> {
      if (event.type() == EntryEvent.Type.PUT) {
        print("watch", event.key(), event.value());
      } else {
        System.out.println("watch " + event.key() + " deleted");
      }
      if (event.key().equals("large/~end")) {
        end.complete(null);
      }
    })) {
      CompletableFuture.anyOf(end, watcher.ended()).join();
    }
  }

  public static void main(String[] args) {
    var cache = new MetadataCache();
    try (Endpoints endpoints = Endpoints.plaintext(args[0])) {
      ControllerClient client = new ControllerClient(endpoints).withTimeout(TIMEOUT);
      try (Kvorum store = Kvorum.using(client);
          var watcher = new MetadataWatcher(client, SubscribeRequest.getDefaultInstance(), cache)) {
        watcher.start();
        watchUntilEnd(store);
        for (KeyValue entry : store.list("large/")) {
          print("list", entry.key(), entry.value());
          print("get", entry.key(), store.get(entry.key()).orElseThrow().value());
        }
        if (!cache.checkCopy(client, 0, TIMEOUT)) {
          throw new AssertionError("the copy differs from the controller's");
        }
        cache.snapshot().entries().forEach((id, each) -> print("cache", id.key(), each.getValue()));
      }
    }
  }
}
