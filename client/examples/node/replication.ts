// Declares the protocol between a follower and its leader, and what both need from their broker.
import type {Controllers} from './controllers.ts';
import type {Metadata} from './metadata.ts';
import type {LogEnd, Message, Storage} from './storage.ts';

/** The broker's state under one registration. `metadata` is always the latest. */
export interface Context {
  readonly brokerId: number;
  readonly brokerEpoch: string;
  readonly generation: string;
  readonly controllers: Controllers;
  readonly storage: Storage;
  metadata: Metadata;
}

/** The body of POST /replicate. It also confirms that the follower has synced its log up to `end`. */
export interface FetchRequest {
  key: string;
  generation: string;
  leaderEpoch: number;
  brokerId: number;
  brokerEpoch: string;
  end: LogEnd;
}

export interface FetchResponse {
  leaderEpoch: number;
  /** Is set if the leader lacks the follower's last message. The logs have nothing in common beyond it. */
  diverging?: LogEnd;
  messages: Message[];
}

/** An HTTP response other than 200. */
export class Refusal extends Error {
  readonly status: number;
  readonly headers: Record<string, string>;

  constructor(status: number, message: string, headers: Record<string, string> = {}) {
    super(message);
    this.status = status;
    this.headers = headers;
  }
}
