package kvorum.client;

import com.google.protobuf.ByteString;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import kvorum.v1.EntryOuterClass.DeleteEntriesRequest;
import kvorum.v1.Metadata.CommitRequest;
import kvorum.v1.Metadata.CommitResponse;
import kvorum.v1.Metadata.Operation;
import kvorum.v1.Metadata.Precondition;
import kvorum.v1.MetadataServiceGrpc;

/**
 * Collects conditions and writes, and commits them atomically. The conditions are checked before
 * the first write, and each write sees the earlier ones. The limits are 1,000 conditions, 1,000
 * writes and 4 MiB. Created by {@link Kvorum#transaction}. Not thread-safe.
 */
public final class Transaction {
  private final ControllerClient client;
  private final String namespace;
  private final CommitRequest.Builder request = CommitRequest.newBuilder();

  Transaction(ControllerClient client, String namespace) {
    this.client = client;
    this.namespace = namespace;
  }

  /** Requires that the entry has this version, or for 0 that it does not exist. */
  public Transaction requireVersion(String key, long version) {
    return require(Precondition.newBuilder().setEntry(Precondition.EntryVersion.newBuilder()
        .setNamespace(namespace).setKey(key).setVersion(version)).build());
  }

  /** Requires this {@link StoredEntry#writeCount}, or for 0 that the entry does not exist. */
  public Transaction requireWrites(String key, long count) {
    return require(Precondition.newBuilder().setEntryWrites(Precondition.EntryWrites.newBuilder()
        .setNamespace(namespace).setKey(key).setWriteCount(count)).build());
  }

  /**
   * Requires that no entry has been created, changed or deleted in the page's range. The range of a
   * page that is followed by another one ends at its last key.
   *
   * @throws IllegalArgumentException if the page has no {@link Page#states}
   */
  public Transaction requireUnchanged(Page page) {
    if (page.states().isEmpty()) {
      throw new IllegalArgumentException("the page cannot be a condition, because it has a"
          + " delimiter, the caller may not describe its whole prefix, or the controller is old");
    }
    page.states().forEach(state -> require(Precondition.newBuilder().setRange(state).build()));
    return this;
  }

  /** Adds any condition, such as {@link HeldLock#guard}. */
  public Transaction require(Precondition condition) {
    request.addPreconditions(condition);
    return this;
  }

  public Transaction put(String key, String value) {
    return put(key, ByteString.copyFromUtf8(value));
  }

  public Transaction put(String key, ByteString value) {
    return put(key, value, new PutOptions());
  }

  /** Writes an entry with a time to live. See {@link PutOptions#ttl}. */
  public Transaction put(String key, String value, Duration ttl) {
    return put(key, ByteString.copyFromUtf8(value), ttl);
  }

  public Transaction put(String key, ByteString value, Duration ttl) {
    return put(key, value, new PutOptions().ttl(ttl));
  }

  public Transaction put(String key, ByteString value, PutOptions options) {
    var operation = Operation.newBuilder();
    if (options.keepsOwner || options.keepsValue) {
      var put = operation.getUpdateEntryBuilder().setNamespace(namespace).setKey(key)
          .setValue(value).setKeepOwner(options.keepsOwner).setKeepValue(options.keepsValue);
      if (options.ttl != null) {
        put.setTtl(Times.toProto(options.ttl));
      }
      if (options.expectedVersion != null) {
        put.setExpectedVersion(options.expectedVersion);
      }
    } else if (options.ttl == null) {
      var put = operation.getPutEntryBuilder().setNamespace(namespace).setKey(key).setValue(value);
      if (options.expectedVersion != null) {
        put.setExpectedVersion(options.expectedVersion);
      }
    } else {
      var put = operation.getPutExpiringEntryBuilder()
          .setNamespace(namespace).setKey(key).setValue(value).setTtl(Times.toProto(options.ttl));
      if (options.expectedVersion != null) {
        put.setExpectedVersion(options.expectedVersion);
      }
    }
    request.addOperations(operation);
    return options.expectedWrites == null ? this : requireWrites(key, options.expectedWrites);
  }

  /** Deletes the entry if it exists. */
  public Transaction delete(String key) {
    return deleteAll(List.of(key));
  }

  Transaction deleteAll(List<String> keys) {
    var delete = DeleteEntriesRequest.newBuilder();
    keys.forEach(key -> delete.addNamesBuilder().setNamespace(namespace).setKey(key));
    request.addOperations(Operation.newBuilder().setDeleteEntries(delete));
    return this;
  }

  /** Adds a delete that fails with UNKNOWN_KEY if the entry does not exist. */
  Transaction deleteExisting(String key, DeleteOptions options) {
    var operation = Operation.newBuilder();
    var delete = operation.getDeleteEntryBuilder().setNamespace(namespace).setKey(key);
    if (options.expectedVersion != null) {
      delete.setExpectedVersion(options.expectedVersion);
    }
    request.addOperations(operation);
    return options.expectedWrites == null ? this : requireWrites(key, options.expectedWrites);
  }

  /**
   * Deletes the entries of a range, except locks. More than 10,000 entries fail the transaction
   * with POLICY_VIOLATION.
   *
   * @throws IllegalArgumentException if the range has neither a prefix nor a bound
   */
  public Transaction deleteRange(Range range) {
    if (range.equals(Range.all())) {
      throw new IllegalArgumentException("the range has neither a prefix nor a bound, which would"
          + " delete every entry of the namespace");
    }
    var delete = DeleteEntriesRequest.newBuilder().setRange(range.in(namespace));
    request.addOperations(Operation.newBuilder().setDeleteEntries(delete));
    return this;
  }

  /**
   * Applies all writes or none. If a condition on entries does not hold, it fails with
   * INVALID_UPDATE_VERSION. The error's details have {@code precondition_index} or {@code
   * operation_index}.
   */
  public Committed commit() {
    return Committed.of(client.commit(request.build()));
  }

  /** Like {@link #commit}, but returns at once. See {@link AsyncKvorum}. */
  public CompletableFuture<Committed> commitAsync() {
    return commitAsync(response -> Committed.of(response.get()));
  }

  <T> CompletableFuture<T> commitAsync(AsyncCall.Decoder<CommitResponse, T> decoder) {
    return client.callAsync(
        MetadataServiceGrpc.getCommitMethod(), request.build(), decoder);
  }

  /** Returns true if a call of Put or Delete can replace this transaction of one write. */
  boolean isPlain() {
    return request.getPreconditionsCount() == 0
        && (onlyOperation().hasPutEntry() || onlyOperation().hasDeleteEntry());
  }

  Operation onlyOperation() {
    return request.getOperations(0);
  }
}
