package kvorum.client;

import com.google.protobuf.ByteString;
import java.util.function.Consumer;
import kvorum.v1.EntryOuterClass.PutEntryRequest;
import kvorum.v1.Metadata.Precondition;

/** One acquisition of a lock, or one leadership of an election. Thread-safe. */
public final class HeldLock implements AutoCloseable {
  private final ControllerClient client;
  private final EntryName name;
  private final ClientSession session;
  private final long number;

  HeldLock(ControllerClient client, EntryName name, ClientSession session, long number) {
    this.client = client;
    this.name = name;
    this.session = session;
    this.number = number;
  }

  /**
   * Returns the fencing token, which exceeds that of every earlier holder. The protected resource
   * must reject lower tokens.
   */
  public long number() {
    return number;
  }

  public boolean isHeld() {
    return session.isValid();
  }

  /** Reports when the lock is suspended, connected again, or lost, on a separate thread. */
  public void addStateListener(Consumer<SessionState> listener) {
    session.addStateListener(listener);
  }

  /**
   * Returns the session that owns the lock. Stop working when {@link ClientSession#lost} completes.
   */
  public ClientSession session() {
    return session;
  }

  /** Returns a precondition that fails a CommitRequest with LOCK_NOT_HELD once the lock is lost. */
  public Precondition guard() {
    var held = Precondition.LockHeld.newBuilder().setNamespace(name.namespace()).setKey(name.key());
    return Precondition.newBuilder().setLock(held.setLockNumber(number)).build();
  }

  /** Changes the value that others see, and keeps the fencing token. */
  public void proclaim(ByteString value) {
    client.putEntry(PutEntryRequest.newBuilder()
        .setNamespace(name.namespace())
        .setKey(name.key())
        .setValue(value)
        .setSessionId(session.id())
        .build());
  }

  /** Releases the lock. Does nothing the second time. */
  public void release() {
    session.close();
  }

  @Override
  public void close() {
    release();
  }
}
