package kvorum.client;

import com.google.protobuf.ByteString;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import kvorum.v1.EntryServiceGrpc;

/**
 * The calls of {@link Kvorum} on single keys, which return futures instead of blocking. They have
 * the same timeout and retries, and fail with the same {@link KvorumException}s. Concurrent calls
 * have no order. Cancelling a future stops its call, but a write may still be applied. Callbacks
 * run on a small shared pool, so move slow ones to another executor. Thread-safe.
 */
public final class AsyncKvorum {
  private final Kvorum kv;

  AsyncKvorum(Kvorum kv) {
    this.kv = kv;
  }

  public CompletableFuture<Long> put(String key, String value) {
    return put(key, ByteString.copyFromUtf8(value));
  }

  public CompletableFuture<Long> put(String key, ByteString value) {
    return put(key, value, new PutOptions());
  }

  public CompletableFuture<Long> put(String key, String value, PutOptions options) {
    return put(key, ByteString.copyFromUtf8(value), options);
  }

  public CompletableFuture<Long> put(String key, ByteString value, PutOptions options) {
    Transaction put = kv.transaction().put(key, value, options);
    return put.isPlain()
        ? kv.client().callAsync(EntryServiceGrpc.getPutMethod(),
            put.onlyOperation().getPutEntry(), response -> response.get().getVersion())
        : put.commitAsync(response -> WriteResult.of(response.get().getResults(0)).version());
  }

  public CompletableFuture<Optional<KeyValue>> get(String key) {
    return read(key, StoredEntry::keyValue);
  }

  public CompletableFuture<Optional<StoredEntry>> stat(String key) {
    return read(key, entry -> entry);
  }

  public CompletableFuture<Boolean> delete(String key) {
    return delete(key, new DeleteOptions());
  }

  public CompletableFuture<Boolean> delete(String key, DeleteOptions options) {
    Transaction delete = kv.transaction().deleteExisting(key, options);
    return delete.isPlain()
        ? kv.client().callAsync(EntryServiceGrpc.getDeleteMethod(),
            delete.onlyOperation().getDeleteEntry(),
            response -> Kvorum.ifKeyExists(response).isPresent())
        : delete.commitAsync(response -> Kvorum.ifKeyExists(response).isPresent());
  }

  private <T> CompletableFuture<Optional<T>> read(String key, Function<StoredEntry, T> shape) {
    return kv.client().callAsync(EntryServiceGrpc.getGetMethod(),
        kv.getOf(key), response -> Kvorum.ifKeyExists(response)
            .map(found -> shape.apply(StoredEntry.of(found.getEntry()))));
  }
}
