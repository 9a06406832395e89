package kvorum.client;

import io.grpc.Deadline;
import java.lang.System.Logger.Level;
import java.time.Duration;

/** Logs a failure that the client retries: after 2 s, and then once a minute. Thread-safe. */
final class OutageLog {
  /** A normal failover is not worth a warning. */
  private static final Duration QUIET = Duration.ofSeconds(2);
  private static final Duration REPEAT = Duration.ofMinutes(1);

  private final String operation;
  private Deadline nextWarning; // null while the operation succeeds
  private boolean hasWarned;

  OutageLog(String operation) {
    this.operation = KvorumException.oneLine(operation);
  }

  synchronized void failed(String error) {
    if (nextWarning == null) {
      nextWarning = Times.after(QUIET);
    } else if (nextWarning.isExpired()) {
      nextWarning = Times.after(REPEAT);
      hasWarned = true;
      Worker.LOG.log(Level.WARNING, "cannot " + operation + ": " + error);
    }
  }

  synchronized void succeeded() {
    if (hasWarned) {
      Worker.LOG.log(Level.INFO, "can " + operation + " again");
    }
    nextWarning = null;
    hasWarned = false;
  }
}
