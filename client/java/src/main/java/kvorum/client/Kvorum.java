package kvorum.client;

import com.google.protobuf.ByteString;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.Supplier;
import kvorum.v1.EntryOuterClass.DeleteEntryRequest;
import kvorum.v1.EntryOuterClass.Entry;
import kvorum.v1.EntryOuterClass.GetEntryRequest;
import kvorum.v1.EntryOuterClass.ListEntriesRequest;
import kvorum.v1.EntryOuterClass.PutEntryRequest;
import kvorum.v1.Error.ErrorReason;
import kvorum.v1.Metadata.CommitRequest;
import kvorum.v1.Metadata.Operation;
import kvorum.v1.Metadata.OperationResult;
import kvorum.v1.Metadata.Precondition;
import kvorum.v1.Stream.EntryRange;

/**
 * Entries, watches, locks and elections by key, without request messages. A String value is encoded
 * as UTF-8. Failures are {@link KvorumException}s. Thread-safe.
 */
public final class Kvorum implements AutoCloseable {
  private static final int MAX_LIST_RESTARTS = 3;

  private final ControllerClient client;
  private final String namespace;
  private final Precondition guard; // null if writes are not guarded
  private final boolean ownsEndpoints;

  private Kvorum(
      ControllerClient client, String namespace, Precondition guard, boolean ownsEndpoints) {
    this.client = client;
    this.namespace = namespace;
    this.guard = guard;
    this.ownsEndpoints = ownsEndpoints;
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

  /** Returns the client that has the complete API. */
  public ControllerClient client() {
    return client;
  }

  /** Writes an entry and returns its new version. */
  public long put(String key, String value) {
    return put(key, ByteString.copyFromUtf8(value));
  }

  public long put(String key, ByteString value) {
    return write(putOf(key, value).build());
  }

  /** Fails with INVALID_UPDATE_VERSION unless the entry has that version, or is absent for 0. */
  public long put(String key, String value, long expectedVersion) {
    return put(key, ByteString.copyFromUtf8(value), expectedVersion);
  }

  public long put(String key, ByteString value, long expectedVersion) {
    return write(putOf(key, value).setExpectedVersion(expectedVersion).build());
  }

  /** Returns the entry, or empty if it does not exist. The read is linearizable. */
  public Optional<KeyValue> get(String key) {
    var request = GetEntryRequest.newBuilder().setNamespace(namespace).setKey(key).build();
    return ifKeyExists(() -> keyValueOf(client.getEntry(request).getEntry()));
  }

  /** Deletes an entry. Returns false if it did not exist. */
  public boolean delete(String key) {
    var request = DeleteEntryRequest.newBuilder().setNamespace(namespace).setKey(key).build();
    return ifKeyExists(() -> guard == null
        ? client.deleteEntry(request)
        : commit(Operation.newBuilder().setDeleteEntry(request))).isPresent();
  }

  /** Deletes the entries under a non-empty prefix one at a time, except locks. Returns how many. */
  public int deletePrefix(String prefix) {
    if (prefix.isEmpty()) {
      throw new IllegalArgumentException(
          "the prefix is empty, which would delete every entry of the namespace");
    }
    int count = 0;
    for (Entry entry : readPages(prefix, /* keysOnly= */ true)) {
      count += entry.getLockNumber() == 0 && delete(entry.getKey()) ? 1 : 0;
    }
    return count;
  }

  /** Returns all entries under a prefix, sorted by key, as they were at one moment. */
  public List<KeyValue> list(String prefix) {
    return readPages(prefix, /* keysOnly= */ false).stream().map(Kvorum::keyValueOf).toList();
  }

  /** Like {@link #watchPrefix}, for one key. */
  public MetadataWatcher watch(String key, Consumer<EntryEvent> listener) {
    if (key.isEmpty()) {
      throw new IllegalArgumentException("the key is empty; use watchPrefix to watch all entries");
    }
    return new EntryEvents(rangeOf(key).setExact(true).build(), listener).start(client);
  }

  /**
   * Reports a put for each existing entry, then each change in commit order, on the watcher's
   * thread until the watcher is closed. If the stream cannot be resumed after an outage, it reports
   * the difference to the current state. An exception from the listener is logged and ignored.
   */
  public MetadataWatcher watchPrefix(String prefix, Consumer<EntryEvent> listener) {
    return new EntryEvents(rangeOf(prefix).build(), listener).start(client);
  }

  /** Writes an entry that outlives this process by at most {@code ttl}, which is 1 s to 1 h. */
  public EphemeralEntry register(String key, String value, Duration ttl) {
    return register(key, ByteString.copyFromUtf8(value), ttl);
  }

  public EphemeralEntry register(String key, ByteString value, Duration ttl) {
    return new EphemeralEntry(client, putOf(key, value).build(), ttl);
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

  private PutEntryRequest.Builder putOf(String key, ByteString value) {
    return PutEntryRequest.newBuilder().setNamespace(namespace).setKey(key).setValue(value);
  }

  private EntryRange.Builder rangeOf(String prefix) {
    return EntryRange.newBuilder().setNamespace(namespace).setPrefix(prefix);
  }

  private long write(PutEntryRequest put) {
    return guard == null
        ? client.putEntry(put).getVersion()
        : commit(Operation.newBuilder().setPutEntry(put)).getPutEntry().getVersion();
  }

  private OperationResult commit(Operation.Builder operation) {
    var request = CommitRequest.newBuilder().addPreconditions(guard).addOperations(operation);
    return client.commit(request.build()).getResults(0);
  }

  private List<Entry> readPages(String prefix, boolean keysOnly) {
    var request = ListEntriesRequest.newBuilder()
        .setNamespace(namespace).setPrefix(prefix).setKeysOnly(keysOnly);
    for (int restarts = 0; ; restarts++) {
      List<Entry> found = new ArrayList<>();
      request.clearPage();
      try {
        do {
          var response = client.listEntries(request.build());
          found.addAll(response.getEntriesList());
          request.getPageBuilder().setPageToken(response.getPage().getNextPageToken());
        } while (!request.getPage().getPageToken().isEmpty());
        return found;
      } catch (KvorumException e) {
        if (e.reason() != ErrorReason.PAGE_TOKEN_EXPIRED || restarts == MAX_LIST_RESTARTS) {
          throw e;
        }
      }
    }
  }

  private static KeyValue keyValueOf(Entry entry) {
    return new KeyValue(entry.getKey(), entry.getValue(), entry.getVersion());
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
