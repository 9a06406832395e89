package kvorum.client;

import java.util.HashSet;
import java.util.List;
import java.util.Set;

/** The sessions that must be ended before their endpoints are closed. Thread-safe. */
final class OpenSessions {
  private final Set<ClientSession> sessions = new HashSet<>();
  private boolean isClosing;

  synchronized boolean isClosing() {
    return isClosing;
  }

  synchronized void checkOpen() {
    if (isClosing) {
      throw KvorumException.closed();
    }
  }

  synchronized void add(ClientSession session) {
    checkOpen();
    sessions.add(session);
  }

  synchronized void remove(ClientSession session) {
    sessions.remove(session);
  }

  /**
   * Reports all sessions as lost and ends them in parallel. Returns false at once if it was called
   * before, because the caller may be a listener that the first call is waiting for.
   */
  boolean close() {
    List<ClientSession> open;
    synchronized (this) {
      if (isClosing) {
        return false;
      }
      isClosing = true;
      open = List.copyOf(sessions);
    }
    Thread closer = Thread.currentThread();
    List<Worker> workers = open.stream()
        .map(session -> new Worker("kvorum-close", () -> session.abandon(closer)))
        .toList();
    workers.forEach(Worker::start);
    workers.forEach(Worker::join);
    return true;
  }
}
