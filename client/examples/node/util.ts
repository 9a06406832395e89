// Logging and waiting.

export function log(text: string): void {
  console.error(new Date().toISOString(), text);
}

const warnedAt = new Map<string, number>();

/** Logs a failure that is being retried, at most once in 5 seconds for each subject. */
export function warn(subject: string, error: unknown): void {
  if (performance.now() < (warnedAt.get(subject) ?? -Infinity) + 5000) return;
  warnedAt.set(subject, performance.now());
  log(`${subject} failed: ${messageOf(error)}`);
}

export function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

export function exitWith(text: string): never {
  log(text);
  process.exit(1);
}

/** A condition variable. */
export class Condition {
  readonly #waiters = new Set<() => void>();

  notify(): void {
    for (const check of this.#waiters) check();
  }

  /** Returns true once `isMet` holds after a notification or at the start, or false after the timeout. */
  until(isMet: () => boolean, timeoutMs?: number): Promise<boolean> {
    if (isMet()) return Promise.resolve(true);
    const {promise, resolve} = Promise.withResolvers<boolean>();
    const finish = (result: boolean): void => {
      clearTimeout(timer);
      this.#waiters.delete(check);
      resolve(result);
    };
    const check = (): void => {
      if (isMet()) finish(true);
    };
    const timer = timeoutMs === undefined ? undefined : setTimeout(finish, timeoutMs, false);
    this.#waiters.add(check);
    return promise;
  }
}
