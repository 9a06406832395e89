package kvorum.client;

/** Whether a request may be sent again when nobody knows what became of it. */
enum CallKind {
  /** Yes: a read, or a write whose second execution changes nothing. */
  REPEATABLE,
  /** Yes: it carries a request_id. */
  ONCE,
  /** No. */
  WRITE
}
