package kvorum.client;

import com.google.protobuf.ByteString;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.Supplier;
import kvorum.v1.Common.Position;
import kvorum.v1.EntryOuterClass.GetEntryRequest;
import kvorum.v1.EntryOuterClass.PutEntryRequest;
import kvorum.v1.Error.ErrorReason;
import kvorum.v1.Metadata.Precondition;
import kvorum.v1.Stream.EntryRange;

/**
 * Entries, watches, locks and elections by key, without request messages. A String value is encoded
 * as UTF-8. Failures are {@link KvorumException}s. Thread-safe.
 */
public final class Kvorum implements AutoCloseable {
  private static final int MAX_KEYS_PER_DELETE = 1000;

  private final ControllerClient client;
  private final String namespace;
  private final Precondition guard; // null if writes are not guarded
  private final boolean ownsEndpoints;
  private final EntryReads reads;

  private Kvorum(
      ControllerClient client, String namespace, Precondition guard, boolean ownsEndpoints) {
    this.client = client;
    this.namespace = namespace;
    this.guard = guard;
    this.ownsEndpoints = ownsEndpoints;
    reads = new EntryReads(client, namespace);
  }

  /** Uses plaintext connections to "host:port,host:port". They are opened on first use. */
  public static Kvorum connect(String endpoints) {
    return new Kvorum(new ControllerClient(Endpoints.plaintext(endpoints)), "", null, true);
  }

  public static Kvorum connect(String endpoints, TlsOptions tls) {
    return new Kvorum(new ControllerClient(Endpoints.tls(endpoints, tls)), "", null, true);
  }

  /** Connects as {@link Endpoints#fromEnvironment} does. */
  public static Kvorum fromEnvironment() {
    return new Kvorum(new ControllerClient(Endpoints.fromEnvironment()), "", null, true);
  }

  /** Returns a view of an existing client, with that client's timeout and cluster id. */
  public static Kvorum using(ControllerClient client) {
    return new Kvorum(client, "", null, false);
  }

  /** Returns a view whose keys are in another namespace. */
  public Kvorum inNamespace(String name) {
    return new Kvorum(client, name, guard, false);
  }

  /** Returns a view whose puts and deletes fail with LOCK_NOT_HELD once the lock is lost. */
  public Kvorum guardedBy(HeldLock lock) {
    return new Kvorum(client, namespace, lock.guard(), false);
  }

  /** Returns a view with the same namespace and guard, whose calls return futures. */
  public AsyncKvorum async() {
    return new AsyncKvorum(this);
  }

  /** Returns the client that has the complete API. */
  public ControllerClient client() {
    return client;
  }

  /** Writes an entry and returns its new version. */
  public long put(String key, String value) {
    return put(key, ByteString.copyFromUtf8(value));
  }

  public long put(String key, ByteString value) {
    return put(key, value, new PutOptions());
  }

  /** Fails with INVALID_UPDATE_VERSION unless the entry has that version, or is absent for 0. */
  public long put(String key, String value, long expectedVersion) {
    return put(key, ByteString.copyFromUtf8(value), expectedVersion);
  }

  public long put(String key, ByteString value, long expectedVersion) {
    return put(key, value, new PutOptions().expectedVersion(expectedVersion));
  }

  /** Writes an entry with a time to live or a condition, and returns its new version. */
  public long put(String key, String value, PutOptions options) {
    return put(key, ByteString.copyFromUtf8(value), options);
  }

  public long put(String key, ByteString value, PutOptions options) {
    Transaction put = transaction().put(key, value, options);
    return put.isPlain()
        ? client.putEntry(put.onlyOperation().getPutEntry()).getVersion()
        : put.commit().results().get(0).version();
  }

  /** Returns the entry, or empty if it does not exist. All reads are linearizable. */
  public Optional<KeyValue> get(String key) {
    return stat(key).map(StoredEntry::keyValue);
  }

  /** Like {@link #get}, and also returns the entry's history and time to live. */
  public Optional<StoredEntry> stat(String key) {
    return ifKeyExists(() -> StoredEntry.of(client.getEntry(getOf(key)).getEntry()));
  }

  /** Reads one or more keys. Up to 1,000 keys and 1 MiB are read at one position. */
  public Lookup getMany(Collection<String> keys) {
    return reads.getMany(List.copyOf(keys));
  }

  /** Deletes an entry. Returns false if it did not exist. */
  public boolean delete(String key) {
    return delete(key, new DeleteOptions());
  }

  public boolean delete(String key, DeleteOptions options) {
    Transaction delete = transaction().deleteExisting(key, options);
    return ifKeyExists(() -> delete.isPlain()
        ? client.deleteEntry(delete.onlyOperation().getDeleteEntry())
        : delete.commit()).isPresent();
  }

  /** Like {@link Transaction#deleteRange}. Returns the number of deleted entries. */
  public long deleteRange(Range range) {
    return transaction().deleteRange(range).commit().results().get(0).deletedCount();
  }

  /**
   * Deletes the entries under a non-empty prefix, except locks, and returns how many. Unlike {@link
   * #deleteRange}, it takes any number of entries and is not atomic.
   */
  public int deletePrefix(String prefix) {
    if (prefix.isEmpty()) {
      throw new IllegalArgumentException(
          "the prefix is empty, which would delete every entry of the namespace");
    }
    List<String> keys = scan(Range.prefix(prefix), new ScanOptions().keysOnly()).entries().stream()
        .filter(entry -> entry.lockToken() == 0).map(StoredEntry::key).toList();
    int count = 0;
    for (int i = 0; i < keys.size(); i += MAX_KEYS_PER_DELETE) {
      count += deleteGroup(keys.subList(i, Math.min(keys.size(), i + MAX_KEYS_PER_DELETE)));
    }
    return count;
  }

  /** Returns an empty transaction, with this view's namespace and guard. */
  public Transaction transaction() {
    var transaction = new Transaction(client, namespace);
    return guard == null ? transaction : transaction.require(guard);
  }

  /** Returns all entries under a prefix, sorted by key, as they were at one moment. */
  public List<KeyValue> list(String prefix) {
    return scan(Range.prefix(prefix)).entries().stream().map(StoredEntry::keyValue).toList();
  }

  /** Returns all entries of a range, as they were at one position. */
  public Page scan(Range range) {
    return scan(range, new ScanOptions());
  }

  public Page scan(Range range, ScanOptions options) {
    return reads.scan(range, options);
  }

  /** Returns the number of entries in a range. */
  public long count(Range range) {
    return count(range, "");
  }

  /** Returns the number of entries and prefixes that a scan with this delimiter would return. */
  public long count(Range range, String delimiter) {
    return reads.count(range, delimiter);
  }

  /** Like {@link #watchPrefix}, for one key. */
  public MetadataWatcher watch(String key, Consumer<EntryEvent> listener) {
    return watchKeyBatches(key, new EntryEvents(listener));
  }

  /**
   * Reports a put for each existing entry, then each change in commit order, on the watcher's
   * thread until the watcher is closed. If the stream cannot be resumed after an outage, it reports
   * the difference to the current state. An exception from the listener is logged and ignored.
   */
  public MetadataWatcher watchPrefix(String prefix, Consumer<EntryEvent> listener) {
    return watchBatches(prefix, new EntryEvents(listener));
  }

  /**
   * Reports a snapshot of the entries under a prefix, and then one batch for each commit that
   * changes them. If the stream cannot be resumed after an outage, another snapshot follows. An
   * exception from the listener stops the watcher.
   */
  public MetadataWatcher watchBatches(String prefix, Consumer<Batch> listener) {
    return watchBatches(WatchOptions.prefix(prefix), listener);
  }

  /**
   * Reports the commits after {@code since}, which is the position of a read, a commit or a batch.
   * It returns at once, and never reports a snapshot. If the commits are not available, {@link
   * MetadataWatcher#ended} fails with POSITION_OUT_OF_RANGE, POSITION_DISCARDED or
   * GENERATION_MISMATCH, and the caller must read the entries again.
   */
  public MetadataWatcher watchBatches(String prefix, Position since, Consumer<Batch> listener) {
    return watchBatches(WatchOptions.prefix(prefix).since(since), listener);
  }

  /** The general form of the other watches of batches. */
  public MetadataWatcher watchBatches(WatchOptions options, Consumer<Batch> listener) {
    var range = options.isExact ? keyRange(options.prefix) : prefixRange(options.prefix);
    return new EntryBatches(range, options, listener).start(client);
  }

  /** Like {@link #watchBatches}, for one key. */
  public MetadataWatcher watchKeyBatches(String key, Consumer<Batch> listener) {
    return watchBatches(WatchOptions.key(key), listener);
  }

  public MetadataWatcher watchKeyBatches(String key, Position since, Consumer<Batch> listener) {
    return watchBatches(WatchOptions.key(key).since(since), listener);
  }

  /** Writes an entry that outlives this process by at most {@code ttl}, which is 1 s to 1 h. */
  public EphemeralEntry register(String key, String value, Duration ttl) {
    return register(key, ByteString.copyFromUtf8(value), ttl);
  }

  public EphemeralEntry register(String key, ByteString value, Duration ttl) {
    var put = PutEntryRequest.newBuilder().setNamespace(namespace).setKey(key).setValue(value);
    return new EphemeralEntry(client, put.build(), ttl);
  }

  public ClusterLock lock(String key, Duration ttl) {
    return new ClusterLock(client, new EntryName(namespace, key), ttl);
  }

  public Election election(String key, Duration ttl) {
    return new Election(client, new EntryName(namespace, key), ttl);
  }

  /** Closes the endpoints, unless this object is a view. */
  @Override
  public void close() {
    if (ownsEndpoints) {
      client.endpoints.close();
    }
  }

  GetEntryRequest getOf(String key) {
    return GetEntryRequest.newBuilder().setNamespace(namespace).setKey(key).build();
  }

  private EntryRange prefixRange(String prefix) {
    return EntryRange.newBuilder().setNamespace(namespace).setPrefix(prefix).build();
  }

  private EntryRange keyRange(String key) {
    if (key.isEmpty()) {
      throw new IllegalArgumentException("the key is empty; use watchPrefix to watch all entries");
    }
    return prefixRange(key).toBuilder().setExact(true).build();
  }

  private int deleteGroup(List<String> keys) {
    return (int) transaction().deleteAll(keys).commit().results().get(0).deletedCount();
  }

  static <T> Optional<T> ifKeyExists(Supplier<T> call) {
    try {
      return Optional.of(call.get());
    } catch (KvorumException e) {
      if (e.reason() != ErrorReason.UNKNOWN_KEY) {
        throw e;
      }
      return Optional.empty();
    }
  }
}
