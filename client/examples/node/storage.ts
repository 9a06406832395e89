// Stores the messages of all partitions in one SQLite database, which also discards an incomplete write after a crash.
// Every method is synchronous and returns after its change is on disk, so the metadata cannot change during one.
import {mkdirSync} from 'node:fs';
import {join} from 'node:path';
import {DatabaseSync, type SQLInputValue, type SQLTagStore} from 'node:sqlite';

export interface Message {
  /** The leader epoch in which the message was first appended */
  epoch: number;
  text: string;
}

/** The exclusive end of a log or of its beginning, with the epoch of the last message, or -1 if there is none. */
export interface LogEnd {
  offset: number;
  epoch: number;
}

const MAX_BATCH = 100;  // messages
const SQLITE_BUSY = 5;
const SETUP = `
  PRAGMA locking_mode = EXCLUSIVE;
  PRAGMA journal_mode = WAL;
  PRAGMA synchronous = FULL;
  CREATE TABLE IF NOT EXISTS broker (id INTEGER PRIMARY KEY, clean_epoch TEXT NOT NULL);
  CREATE TABLE IF NOT EXISTS messages (
    log TEXT, offset INTEGER, epoch INTEGER NOT NULL, text TEXT NOT NULL, PRIMARY KEY (log, offset));
  PRAGMA wal_checkpoint(TRUNCATE);  -- syncs the last write of a process that was killed`;

export class Storage {
  /** The broker epoch of the last process that shut down gracefully, or -1. */
  readonly cleanEpoch: string;
  readonly #database: DatabaseSync;
  readonly #sql: SQLTagStore;

  constructor(directory: string, brokerId: number) {
    mkdirSync(directory, {recursive: true});
    this.#database = new DatabaseSync(join(directory, 'broker.sqlite'));
    this.#sql = this.#database.createTagStore();
    try {
      this.#database.exec(SETUP);
    } catch (error) {
      if ((error as {errcode?: number}).errcode !== SQLITE_BUSY) throw error;
      throw new Error(`another process uses ${directory}; give each broker its own directory`, {cause: error});
    }
    const [owner] = this.#rows<{id: number, clean_epoch: string}>`SELECT * FROM broker`;
    if (owner && owner.id !== brokerId) {
      throw new Error(`${directory} belongs to broker ${owner.id}; give each broker its own directory`);
    }
    if (!owner) void this.#sql.run`INSERT INTO broker VALUES (${brokerId}, '-1')`;
    this.cleanEpoch = owner?.clean_epoch ?? '-1';
  }

  /** Ends a graceful stop. Nothing can be written afterwards. */
  close(brokerEpoch: string | undefined): void {
    if (brokerEpoch) void this.#sql.run`UPDATE broker SET clean_epoch = ${brokerEpoch}`;
    this.#database.close();
  }

  /** Returns the end of the longest beginning of a log that exceeds neither the offset nor the epoch of `limit`. */
  end(log: string, limit: LogEnd = {offset: Infinity, epoch: Infinity}): LogEnd {
    const [last] = this.#rows<LogEnd>`SELECT offset, epoch FROM messages
      WHERE log = ${log} AND offset < ${limit.offset} AND epoch <= ${limit.epoch} ORDER BY offset DESC LIMIT 1`;
    return last ? {offset: last.offset + 1, epoch: last.epoch} : {offset: 0, epoch: -1};
  }

  /** Returns the first messages with an offset of at least `from` and below `to`. */
  read(log: string, from: number, to = Infinity): Message[] {
    return this.#rows<Message>`SELECT epoch, text FROM messages
      WHERE log = ${log} AND offset >= ${from} AND offset < ${to} ORDER BY offset LIMIT ${MAX_BATCH}`;
  }

  /** Appends the messages atomically, and returns the offset of the first. */
  append(log: string, messages: Message[]): number {
    const {offset} = this.end(log);
    this.#database.exec('BEGIN');
    for (const [index, {epoch, text}] of messages.entries()) {
      void this.#sql.run`INSERT INTO messages VALUES (${log}, ${offset + index}, ${epoch}, ${text})`;
    }
    this.#database.exec('COMMIT');
    return offset;
  }

  truncate(log: string, offset: number): void {
    void this.#sql.run`DELETE FROM messages WHERE log = ${log} AND offset >= ${offset}`;
  }

  /** Returns the ends of all logs that have messages, as a heartbeat reports them. */
  logEnds(): {topicId: Buffer, partitionIndex: number, leaderEpoch: number, logEndOffset: number}[] {
    return this.#rows<{log: string}>`SELECT DISTINCT log FROM messages`.map(({log}) => {
      const [hexId, index] = log.replaceAll('-', '').split('/');
      const {offset: logEndOffset, epoch: leaderEpoch} = this.end(log);
      return {topicId: Buffer.from(hexId!, 'hex'), partitionIndex: Number(index), leaderEpoch, logEndOffset};
    });
  }

  #rows<Row>(query: TemplateStringsArray, ...values: SQLInputValue[]): Row[] {
    return this.#sql.all(query, ...values) as Row[];
  }
}
