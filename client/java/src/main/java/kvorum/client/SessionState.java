package kvorum.client;

/** The state of a session, and of the lock or ephemeral entry that depends on it. */
public enum SessionState {
  CONNECTED,
  /** No renewal was confirmed for half the time to live. The session is still valid. */
  SUSPENDED,
  /** Expired, ended by someone else, or its endpoints were closed. Final for this session. */
  LOST,
  /** Closed by its owner. Never passed to a listener. */
  CLOSED
}
