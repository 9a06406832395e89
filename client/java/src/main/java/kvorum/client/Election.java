package kvorum.client;

import com.google.protobuf.ByteString;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import kvorum.v1.EntryOuterClass.GetEntryRequest;
import kvorum.v1.Record.EntryRecord;
import kvorum.v1.Stream.EntryRange;
import kvorum.v1.Stream.SubscribeRequest;

/** A lock whose value identifies the leader. Thread-safe. */
public final class Election {
  /** The value that the leader has published, and its fencing token. */
  public record Leader(ByteString value, long number) {}

  private final ControllerClient client;
  private final EntryName name;
  private final ClusterLock lock;

  /** {@code ttl}, 1 s to 1 h, is how long an unreachable leader keeps the leadership. */
  public Election(ControllerClient client, EntryName name, Duration ttl) {
    this.client = client;
    this.name = name;
    lock = new ClusterLock(client, name, ttl);
  }

  /** Waits until this candidate leads, or the thread is interrupted. Closing the result resigns. */
  public HeldLock campaign(ByteString value) {
    return tryCampaign(value, ChronoUnit.FOREVER.getDuration()).orElseThrow();
  }

  public HeldLock campaign(String value) {
    return campaign(ByteString.copyFromUtf8(value));
  }

  /**
   * Like {@link #campaign}, but returns empty if another candidate still leads after {@code
   * timeout}.
   */
  public Optional<HeldLock> tryCampaign(ByteString value, Duration timeout) {
    return lock.tryAcquire(value, timeout);
  }

  /** Returns the leader, or empty if there is none. The read is linearizable. */
  public Optional<Leader> leader() {
    var request = GetEntryRequest.newBuilder().setNamespace(name.namespace()).setKey(name.key());
    return Kvorum.ifKeyExists(() -> client.getEntry(request.build()).getEntry())
        .flatMap(entry -> leaderOf(entry.getValue(), entry.getLockNumber()));
  }

  /**
   * Reports the current leader and each change on the watcher's thread, until the watcher is
   * closed.
   */
  public MetadataWatcher observe(Consumer<Optional<Leader>> observer) {
    var cache = new MetadataCache();
    var reported = new AtomicReference<Optional<Leader>>();
    cache.addListener(changes -> {
      EntryRecord entry =
          changes.snapshot().entries().getOrDefault(name, EntryRecord.getDefaultInstance());
      Optional<Leader> leader = leaderOf(entry.getValue(), entry.getLockNumber());
      if (!leader.equals(reported.getAndSet(leader))) { // a new stream may repeat the snapshot
        observer.accept(leader);
      }
    });
    var request = SubscribeRequest.newBuilder().setSkipEmptyCommits(true);
    var range = EntryRange.newBuilder().setNamespace(name.namespace()).setPrefix(name.key());
    request.getFilterBuilder().addKinds("entry").addEntries(range.setExact(true));
    return new MetadataWatcher(client, request.build(), cache).start();
  }

  private static Optional<Leader> leaderOf(ByteString value, long number) {
    return number == 0 ? Optional.empty() : Optional.of(new Leader(value, number));
  }
}
