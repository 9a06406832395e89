// Registers the broker, keeps its session alive and reports which metadata it has applied.
import {randomBytes} from 'node:crypto';
import {setTimeout as sleep} from 'node:timers/promises';
import {type Controllers, hasReason} from './controllers.ts';
import {BrokerService, type ResponseHeader} from './schema.ts';
import type {Storage} from './storage.ts';
import type {MetadataStream} from './stream.ts';
import {Condition, exitWith, log, messageOf, warn} from './util.ts';

const HEARTBEAT_INTERVAL_MS = 1000;
const SHORT_INTERVAL_MS = 200;  // after a failure, and while the broker is fenced or stopping
const SHUTDOWN_TIMEOUT_MS = 20_000;
const MAX_LOG_ENDS = 10_000;  // in one heartbeat

export interface Identity {
  id: number;
  host: string;
  port: number;
}

export class Session {
  /** The broker epoch, or undefined while the broker is not registered. */
  epoch: string | undefined;
  /** Is called after each change of `epoch`. */
  onChange: () => void = () => {};
  /** Must be notified when the stream has changed. */
  readonly changed = new Condition();

  readonly #controllers: Controllers;
  readonly #stream: MetadataStream;
  readonly #storage: Storage;
  readonly #identity: Identity;
  #header: ResponseHeader | undefined;  // of the latest registration or heartbeat
  #wantsShutdown = false;
  #mayShutDown = false;

  constructor(controllers: Controllers, stream: MetadataStream, storage: Storage, identity: Identity) {
    this.#controllers = controllers;
    this.#stream = stream;
    this.#storage = storage;
    this.#identity = identity;
  }

  async run(): Promise<never> {
    // Only the first registration follows a stop. Before a later one, another process may have had this id.
    for (let previousEpoch = this.#storage.cleanEpoch; ; previousEpoch = '-1') {
      const epoch = await this.#register(previousEpoch);
      log(`registered broker ${this.#identity.id} with epoch ${epoch}`);
      this.#setEpoch(epoch);
      void this.#hold(epoch);
      void this.#acknowledge(epoch);
      await this.#sendHeartbeats(epoch);
      this.#setEpoch(undefined);
    }
  }

  /** Asks the controller to move this broker's leaderships, and returns when the broker may exit. */
  async leave(): Promise<void> {
    this.#wantsShutdown = true;
    this.changed.notify();
    if (!await this.changed.until(() => this.#mayShutDown || !this.epoch, SHUTDOWN_TIMEOUT_MS)) {
      log('no controller has granted the shutdown in time');
    }
  }

  #setEpoch(epoch: string | undefined): void {
    this.epoch = epoch;
    this.onChange();
    this.changed.notify();
  }

  async #register(previousBrokerEpoch: string): Promise<string> {
    const {id: brokerId, host, port} = this.#identity;
    const response = await this.#controllers.call(BrokerService.RegisterBroker, {
      brokerId, previousBrokerEpoch, incarnationId: randomBytes(16), endpoints: [{name: 'HTTP', host, port}],
      features: [{name: 'metadata.version', minLevel: 10, maxLevel: 13}],
    }, () => true).catch((error) => exitWith(`cannot register: ${messageOf(error)}`));
    this.#header = response.header!;
    return response.brokerEpoch;
  }

  #appliedOffset(): string {
    const position = this.#stream.position;
    return position && position.generation === this.#header?.committed?.generation ? position.offset : '0';
  }

  /** Returns when the registration has ended. */
  async #sendHeartbeats(brokerEpoch: string): Promise<void> {
    let logEnds: ReturnType<Storage['logEnds']> | undefined;  // those that the controller still wants
    for (;;) {
      const wantShutdown = this.#wantsShutdown;
      let intervalMs = SHORT_INTERVAL_MS;
      try {
        const response = await this.#controllers.attempt(BrokerService.Heartbeat, {
          brokerId: this.#identity.id, brokerEpoch, appliedOffset: this.#appliedOffset(), wantShutdown,
          logEnds: logEnds?.splice(0, MAX_LOG_ENDS), logEndsAreTold: logEnds?.length === 0,
        });
        const continues = logEnds?.length && response.header!.leaderEpoch === this.#header?.leaderEpoch;
        if (!continues) logEnds = response.wantsLogEnds ? this.#storage.logEnds() : undefined;
        this.#header = response.header!;
        this.#mayShutDown = response.shouldShutdown;
        this.changed.notify();
        if (!response.isFenced && !wantShutdown) intervalMs = HEARTBEAT_INTERVAL_MS;
      } catch (error) {
        warn('Heartbeat', error);
        if (hasReason(error, 'STALE_BROKER_EPOCH', 'BROKER_ID_NOT_REGISTERED')) return;
        // An error has no header, so only a heartbeat with the offset 0 can learn the generation after a restore.
        if (hasReason(error, 'INVALID_REQUEST')) this.#header = undefined;
        logEnds = undefined;
      }
      await this.changed.until(() => this.#wantsShutdown !== wantShutdown, intervalMs);
    }
  }

  async #hold(brokerEpoch: string): Promise<void> {
    while (this.epoch === brokerEpoch) {
      const leaderEpoch = this.#header?.leaderEpoch;
      let hasEnded = false;
      const request = {brokerId: this.#identity.id, brokerEpoch, earlyFencing: true};
      void this.#controllers.attempt(BrokerService.HoldSession, request, Infinity)
        .catch((error) => warn('HoldSession', error))
        .finally(() => {
          hasEnded = true;
          this.changed.notify();
        });
      // A call to a controller that hangs never ends, so a failover also opens a new one. The old call is not
      // cancelled, because a cancellation tells an active controller that this process has died.
      await this.changed.until(() => hasEnded || this.#header?.leaderEpoch !== leaderEpoch);
      await sleep(SHORT_INTERVAL_MS);
    }
  }

  async #acknowledge(brokerEpoch: string): Promise<void> {
    // The leader epoch is included because a new controller knows nothing of earlier reports.
    const state = (): string =>
      [this.#appliedOffset(), this.#stream.rejected?.offset, this.#header?.leaderEpoch].join();
    let reported = '';
    while (this.epoch === brokerEpoch) {
      const reporting = state();
      try {
        await this.#controllers.attempt(BrokerService.AcknowledgeMetadata, {
          brokerId: this.#identity.id, brokerEpoch, appliedOffset: this.#appliedOffset(),
          rejected: this.#stream.rejected});
        reported = reporting;
      } catch (error) {
        warn('AcknowledgeMetadata', error);
        await sleep(SHORT_INTERVAL_MS);
      }
      await this.changed.until(() => this.epoch !== brokerEpoch || state() !== reported);
    }
  }
}
