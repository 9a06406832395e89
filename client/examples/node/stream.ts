// Follows the metadata stream, and changes the broker's state only by whole commits and snapshots.
import {setTimeout as sleep} from 'node:timers/promises';
import type {ServiceError} from '@grpc/grpc-js';
import {CallError, type Controllers, hasReason} from './controllers.ts';
import {Metadata} from './metadata.ts';
import {type Commit, type MetadataRecord, MetadataStreamService, type MetadataUpdate, type Position} from './schema.ts';
import {exitWith, log, messageOf, warn} from './util.ts';

const HELLO_TIMEOUT_MS = 4000;
const MIN_DELAY_MS = 50;
const MAX_DELAY_MS = 1000;
const POSITION_IS_LOST = ['GENERATION_MISMATCH', 'POSITION_DISCARDED', 'POSITION_OUT_OF_RANGE'];

/** The state that ends with one call of Subscribe. */
interface Attempt {
  timeoutMs: number;
  parts: MetadataRecord[];
  snapshot?: Metadata;
  hasBookmark?: boolean;
  hint?: string;
}

export class MetadataStream {
  metadata = new Metadata();
  position: Position | undefined;
  /** Describes the record at which the stream has stopped permanently. */
  rejected: {offset: string, message: string} | undefined;
  /** Is called after each change of the fields above. It gets the earlier state if the change is a commit. */
  onChange: (beforeCommit?: Metadata) => void = () => {};

  readonly #controllers: Controllers;
  readonly #brokerId: number;
  #canResume = false;

  constructor(controllers: Controllers, brokerId: number) {
    this.#controllers = controllers;
    this.#brokerId = brokerId;
  }

  async run(): Promise<void> {
    let endpoint = this.#controllers.any();
    let delayMs = MIN_DELAY_MS;
    while (!this.rejected) {
      const attempt: Attempt = {timeoutMs: HELLO_TIMEOUT_MS, parts: []};
      const error = await this.#subscribe(endpoint, attempt);
      if (error?.isFinal) exitWith(`cannot subscribe to the metadata: ${error.message}`);
      if (hasReason(error, ...POSITION_IS_LOST)) this.#canResume = false;
      if (error && !this.rejected) warn(`the metadata stream from ${endpoint}`, error);
      endpoint = attempt.hint || this.#controllers.after(endpoint);
      delayMs = attempt.hasBookmark ? MIN_DELAY_MS : Math.min(2 * delayMs, MAX_DELAY_MS);
      await sleep(delayMs * (1 + Math.random()) / 2);
    }
  }

  /** Applies the updates of one stream until it ends, and returns its error if it has one. */
  #subscribe(endpoint: string, attempt: Attempt): Promise<CallError | undefined> {
    // Without `start`, a controller that is behind could send a snapshot that undoes an election or an ISR change.
    const start = {consistency: 'CONSISTENCY_LINEARIZABLE'} as const;
    const request = {brokerId: this.#brokerId, ...this.#canResume ? {resumeFrom: this.position} : {start}};
    const call = this.#controllers.stream(endpoint, MetadataStreamService.Subscribe, request);
    const {promise, resolve} = Promise.withResolvers<CallError | undefined>();
    let isOver = false;
    const end = (error?: ServiceError): void => {
      isOver = true;
      clearTimeout(timer);
      resolve(error && new CallError(error));
      call.cancel();
    };
    const onSilence = (): void => {
      log(`the metadata stream from ${endpoint} is silent`);
      this.#controllers.reconnect(endpoint);
      end();
    };
    let timer = setTimeout(onSilence, attempt.timeoutMs);
    call.on('error', end).on('end', end).on('data', ({updates}: {updates: MetadataUpdate[]}) => {
      if (isOver) return;
      for (const update of updates) {
        this.#handle(update, attempt);
        if (update.goAway || this.rejected) return end();
      }
      clearTimeout(timer);
      timer = setTimeout(onSilence, attempt.timeoutMs);
    });
    return promise;
  }

  #handle(update: MetadataUpdate, attempt: Attempt): void {
    const {hello, reset, snapshotChunk, snapshotEnd, commit, bookmark, goAway} = update;
    if (hello) attempt.timeoutMs = 3 * hello.bookmarkIntervalMs;
    if (hello?.snapshotFollows || reset) {
      attempt.snapshot = new Metadata();
      attempt.parts = [];
    } else if (snapshotChunk) {
      this.#apply(snapshotChunk.records, attempt.snapshot!, () => this.position?.offset ?? '0');
    } else if (snapshotEnd) {
      this.metadata = attempt.snapshot!;
      this.position = snapshotEnd.position!;
      this.#canResume = true;
      this.onChange();
    } else if (commit) {
      attempt.parts = attempt.parts.concat(commit.records);
      if (commit.part + 1 >= commit.partCount) this.#commit(commit, attempt.parts.splice(0));
    } else if (bookmark) {
      attempt.hasBookmark = true;
    } else if (goAway) {
      attempt.hint = goAway.hint;
    }
  }

  #commit({from, to}: Commit, records: MetadataRecord[]): void {
    const before = this.metadata;
    const after = new Metadata(before);
    if (!this.#apply(records, after, (index) => String(Number(from) + index))) return;
    this.metadata = after;
    this.position = to!;
    this.onChange(before);
  }

  /** Applies the records to `target`. Returns false if one of them was rejected. */
  #apply(records: MetadataRecord[], target: Metadata, offsetOf: (index: number) => string): boolean {
    for (const [index, record] of records.entries()) {
      try {
        target.apply(record);
      } catch (error) {
        this.rejected = {offset: offsetOf(index), message: messageOf(error)};
        log(`stopped applying metadata at offset ${this.rejected.offset}, because ${this.rejected.message}`);
        this.onChange();
        return false;
      }
    }
    return true;
  }
}
