package kvorum.client;

import java.util.function.Consumer;

/** Keeps a node registered, and its copy of the metadata current. Thread-safe. */
interface Membership {
  /** Passes a permanent failure to {@code onFailure}. */
  void start(Consumer<Throwable> onFailure);

  void close();

  int id();

  /** Returns the broker epoch, or -1. */
  long epoch();

  boolean isConnected();

  MetadataSnapshot snapshot();

  /** LeaseKeeper calls this while there is no epoch. A broker session registers automatically. */
  default void register() {}

  /** Takes the result of a renewal. {@code error} is null after a success. */
  default void noteRenewal(long epoch, KvorumException error) {}

  /** A broker session with a complete copy of the metadata. */
  record Fixed(int id, BrokerRuntime runtime) implements Membership {
    @Override
    public void start(Consumer<Throwable> onFailure) {
      BasicNode.watch(runtime.ended(), onFailure);
      runtime.start();
    }

    @Override
    public void close() {
      runtime.close();
    }

    @Override
    public long epoch() {
      return runtime.session().epoch();
    }

    @Override
    public boolean isConnected() {
      return runtime.session().lastError().isEmpty() && runtime.watcher().progress().isLive();
    }

    @Override
    public MetadataSnapshot snapshot() {
      return runtime.cache().snapshot();
    }
  }
}
