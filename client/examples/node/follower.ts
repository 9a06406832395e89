// Copies one partition from its leader, for one leader epoch.
import {type IncomingMessage, request} from 'node:http';
import {json, text} from 'node:stream/consumers';
import {setTimeout as sleep} from 'node:timers/promises';
import type {Partition} from './metadata.ts';
import type {Context, FetchRequest, FetchResponse} from './replication.ts';
import {log, warn} from './util.ts';

const FETCH_TIMEOUT_MS = 3000;
const RETRY_DELAY_MS = 100;

export class Follower {
  readonly partition: Partition;
  readonly #context: Context;
  #isClosed = false;

  constructor(context: Context, partition: Partition) {
    this.#context = context;
    this.partition = partition;
    void this.#run();
  }

  close(): void {
    this.#isClosed = true;
  }

  async #run(): Promise<void> {
    const {storage} = this.#context;
    const {key, leader} = this.partition;
    while (!this.#isClosed) {
      const response = await this.#fetch().catch((error) => warn(`fetching from broker ${leader}`, error));
      if (this.#isClosed) return;  // the leader epoch has ended during the request
      if (!response) {
        await sleep(RETRY_DELAY_MS);
      } else if (response.diverging) {
        // This removes at least one message. The next fetch shows whether the rest matches.
        const {offset} = storage.end(key, response.diverging);
        log(`truncating ${key} to offset ${offset}`);
        storage.truncate(key, offset);
      } else if (response.messages.length) {
        storage.append(key, response.messages);
      }
    }
  }

  async #fetch(): Promise<FetchResponse> {
    const {brokerId, brokerEpoch, generation, metadata, storage} = this.#context;
    const {key, leader, leaderEpoch} = this.partition;
    const body: FetchRequest = {key, generation, leaderEpoch, brokerId, brokerEpoch, end: storage.end(key)};
    const url = `http://${metadata.brokers.get(leader)?.address}/replicate`;
    const reply = await new Promise<IncomingMessage>((resolve, reject) => {
      request(url, {method: 'POST', signal: AbortSignal.timeout(FETCH_TIMEOUT_MS)}, resolve)
        .on('error', reject).end(JSON.stringify(body));
    });
    if (reply.statusCode !== 200) throw new Error(`${reply.statusCode} ${(await text(reply)).trim()}`);
    const response = await json(reply) as FetchResponse;
    if (response.leaderEpoch !== leaderEpoch) throw new Error(`the response is not from leader epoch ${leaderEpoch}`);
    return response;
  }
}
