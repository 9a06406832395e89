// Leads one partition for one leader epoch: acknowledges writes, serves followers and maintains the ISR.
import {setTimeout as sleep} from 'node:timers/promises';
import type {Partition} from './metadata.ts';
import {type Context, type FetchRequest, type FetchResponse, Refusal} from './replication.ts';
import {TopicService} from './schema.ts';
import {Condition, log, warn} from './util.ts';

const MAX_LAG_MS = 5000;
const FETCH_WAIT_MS = 500;
const WRITE_TIMEOUT_MS = 10_000;
const PROPOSAL_RETRY_MS = 250;

/** What a follower has confirmed in this leader epoch. */
interface Progress {
  brokerEpoch: string;
  offset: number;
  /** The leader's log end when the follower last fetched, and the time of that fetch */
  target: {offset: number, time: number};
}

interface Proposal {
  partitionEpoch: number;
  isr: {brokerId: number, brokerEpoch: string}[];
}

export class Leader {
  partition: Partition;
  readonly #context: Context;
  readonly #changed = new Condition();
  readonly #progress = new Map<number, Progress>();
  readonly #caughtUpAt = new Map<number, number>();  // the last time at which each follower had the whole log
  readonly #electedAt = performance.now();
  readonly #endAtElection: number;
  readonly #timer = setInterval(() => this.#evaluate(), MAX_LAG_MS / 10);
  #end: number;
  #highWatermark = 0;
  #pending: Proposal | undefined;
  #isClosed = false;

  constructor(context: Context, partition: Partition) {
    this.#context = context;
    this.partition = partition;
    this.#end = this.#endAtElection = context.storage.end(partition.key).offset;
    this.#evaluate();
  }

  /** Adopts new metadata of the same leader epoch. */
  update(partition: Partition): void {
    this.partition = partition;
    if (this.#pending && partition.partitionEpoch > this.#pending.partitionEpoch) this.#pending = undefined;
    this.#evaluate();
  }

  /** Ends the leadership, and fails the waiting requests. */
  close(): void {
    this.#isClosed = true;
    this.#pending = undefined;
    clearInterval(this.#timer);
    this.#changed.notify();
  }

  /** Returns the end of the committed messages, or throws if this leader does not know it yet. */
  committedEnd(): number {
    if (this.#highWatermark < this.#endAtElection) throw new Refusal(503, 'the new leader waits for its followers');
    return this.#highWatermark;
  }

  /** Returns the message's offset once it is committed. */
  async write(text: string): Promise<number> {
    if (!this.#canCommit()) throw new Refusal(503, 'the partition has too few in-sync replicas, or is recovering');
    const offset = this.#context.storage.append(this.partition.key, [{epoch: this.partition.leaderEpoch, text}]);
    this.#end = offset + 1;
    this.#evaluate();
    await this.#changed.until(() => this.#isClosed || this.#highWatermark > offset, WRITE_TIMEOUT_MS);
    if (this.#highWatermark <= offset) throw new Refusal(503, 'the message is not committed yet, and may be lost');
    return offset;
  }

  /** Records a follower's progress, and returns its next messages. Waits briefly if there are none. */
  async fetch({generation, leaderEpoch, brokerId, brokerEpoch, end}: FetchRequest): Promise<FetchResponse> {
    const {storage, metadata} = this.#context;
    const {key, replicas} = this.partition;
    if (generation !== this.#context.generation || leaderEpoch !== this.partition.leaderEpoch ||
        !replicas.includes(brokerId) || brokerEpoch !== metadata.brokers.get(brokerId)?.epoch) {
      throw new Refusal(503, 'the leader and the follower have different metadata');
    }
    const common = storage.end(key, end);
    if (common.offset !== end.offset || common.epoch !== end.epoch) {
      return {leaderEpoch, diverging: common, messages: []};
    }

    // Under constant writes, a healthy follower only ever reaches the end that the log had at its previous fetch.
    const target = {offset: this.#end, time: performance.now()};
    const reached = [target, this.#progress.get(brokerId)?.target].find((each) => each && end.offset >= each.offset);
    if (reached) this.#caughtUpAt.set(brokerId, reached.time);
    this.#progress.set(brokerId, {brokerEpoch, offset: end.offset, target});
    this.#evaluate();

    await this.#changed.until(() => this.#isClosed || this.#end > end.offset, FETCH_WAIT_MS);
    if (this.#isClosed) throw new Refusal(503, 'the leader epoch has ended');
    return {leaderEpoch, messages: storage.read(key, end.offset)};
  }

  #canCommit(): boolean {
    return !this.partition.isRecovering && this.partition.isr.length >= this.#context.metadata.minIsr(this.partition);
  }

  /** Returns the offset that the current process of a replica has confirmed, or -1. */
  #confirmed(id: number): number {
    if (id === this.#context.brokerId) return this.#end;
    const progress = this.#progress.get(id);
    return progress && progress.brokerEpoch === this.#context.metadata.brokers.get(id)?.epoch ? progress.offset : -1;
  }

  /** Advances the high watermark, and proposes an ISR if the current one is wrong. */
  #evaluate(): void {
    if (this.#canCommit()) {
      // A pending proposal may or may not have committed, so the members of both ISRs count.
      const members = [...this.partition.isr, ...this.#pending?.isr.map((member) => member.brokerId) ?? []];
      this.#highWatermark = Math.max(this.#highWatermark, Math.min(...members.map((id) => this.#confirmed(id))));
    }
    this.#pending ??= this.#propose();
    this.#changed.notify();
  }

  /** Starts sending a proposal and returns it, unless the ISR needs no change. */
  #propose(): Proposal | undefined {
    const {isr, replicas, partitionEpoch, isRecovering} = this.partition;
    const {brokerId, metadata} = this.#context;
    const now = performance.now();
    const lags = (id: number): boolean => now - (this.#caughtUpAt.get(id) ?? this.#electedAt) > MAX_LAG_MS;
    const kept = isr.filter((id) => id === brokerId || !lags(id));
    const added = isRecovering ? [] : replicas.filter((id) =>
      !isr.includes(id) && !lags(id) && metadata.brokers.get(id)?.isActive &&
      this.#confirmed(id) >= Math.max(this.#highWatermark, this.#endAtElection));
    if (kept.length === isr.length && !added.length && !isRecovering) return undefined;

    const proposal = {partitionEpoch, isr: [
      ...kept.map((id) => ({brokerId: id, brokerEpoch: '-1'})),
      ...added.map((id) => ({brokerId: id, brokerEpoch: this.#progress.get(id)!.brokerEpoch}))]};
    log(`proposing the ISR [${[...kept, ...added]}] for ${this.partition.key}`);
    void this.#send(proposal);
    return proposal;
  }

  /** Repeats a proposal until it is accepted or no longer pending. */
  async #send(proposal: Proposal): Promise<void> {
    const {brokerId, brokerEpoch, controllers} = this.#context;
    const {key, topicId, index, leaderEpoch} = this.partition;
    do {
      try {
        const {results} = await controllers.attempt(TopicService.AlterPartition, {brokerId, brokerEpoch, partitions: [{
          topicId, partitionIndex: index, leaderEpoch, partitionEpoch: proposal.partitionEpoch, newIsr: proposal.isr,
          leaderRecoveryState: 'LEADER_RECOVERY_STATE_RECOVERED'}]});
        const status = results[0]?.status;
        if (!status?.reason) return;
        warn(`changing the ISR of ${key}`, `${status.reason}: ${status.message}`);
        if (status.reason === 'INELIGIBLE_REPLICA' && this.#pending === proposal) this.#pending = undefined;
      } catch (error) {
        warn('AlterPartition', error);
      }
      await sleep(PROPOSAL_RETRY_MS);
    } while (this.#pending === proposal);
  }
}
