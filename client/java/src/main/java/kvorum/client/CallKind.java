package kvorum.client;

/** Whether a request may be retried when its outcome is unknown. */
enum CallKind {
  /** Safe to retry, because it is a read or an idempotent write. */
  REPEATABLE,
  /** Safe to retry, because it carries a request_id. */
  ONCE,
  /** Not safe to retry. */
  WRITE
}
