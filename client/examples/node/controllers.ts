// Connects to the controllers, finds the active one and decodes their errors.
import {readFileSync} from 'node:fs';
import {isIP} from 'node:net';
import {join} from 'node:path';
import {setTimeout as sleep} from 'node:timers/promises';
import {checkServerIdentity, createSecureContext, type SecureContext} from 'node:tls';
import * as grpc from '@grpc/grpc-js';
import type {MethodDefinition} from '@grpc/proto-loader';
import {ErrorInfo, Status} from './schema.ts';
import {warn} from './util.ts';

type Method<Request, Response> = MethodDefinition<Request, never, unknown, Response>;

const ATTEMPT_TIMEOUT_MS = 3000;
const RETRY_DELAY_MS = 100;
const CHANNEL_OPTIONS: grpc.ChannelOptions = {
  'grpc.max_receive_message_length': 16 << 20,
  'grpc.initial_reconnect_backoff_ms': 100,
  'grpc.max_reconnect_backoff_ms': 1000,  // the default lets a session expire after a controller has returned
  'grpc.use_local_subchannel_pool': 1,  // so that a new client gets a new connection
};

export class CallError extends Error {
  /** Is empty if the error comes from the transport. */
  readonly reason: string;
  /** Is true if the same request would fail again. */
  readonly isFinal: boolean;
  readonly leaderEndpoint: string | undefined;

  constructor(error: grpc.ServiceError) {
    const [trailer] = error.metadata?.get('grpc-status-details-bin') ?? [];
    const details = Buffer.isBuffer(trailer) ? Status.deserialize(trailer).details : [];
    const packed = details.find((detail) => detail.type_url.endsWith('/google.rpc.ErrorInfo'));
    const info = packed && ErrorInfo.deserialize(packed.value);
    super(info ? `${info.reason}: ${error.details}` : error.message);
    this.reason = info?.reason ?? '';
    this.isFinal = info?.metadata.retry === 'no';
    this.leaderEndpoint = info?.metadata.leader_endpoint;
  }
}

export function hasReason(error: unknown, ...reasons: string[]): boolean {
  return error instanceof CallError && reasons.includes(error.reason);
}

function loadTls(directory: string): SecureContext {
  const read = (name: string): Buffer => readFileSync(join(directory, name));
  return createSecureContext({ca: read('ca.crt'), cert: read('tls.crt'), key: read('tls.key')});
}

function connect(endpoint: string, tls: SecureContext | undefined): grpc.Client {
  if (!tls) return new grpc.Client(endpoint, grpc.credentials.createInsecure(), CHANNEL_OPTIONS);
  // grpc-js sends the host as the TLS server name, which Node.js refuses for an IP address. The handshake then has a
  // placeholder as its name, and the certificate is still verified against the address.
  const host = endpoint.replace(/^\[|\]?:\d+$/g, '');
  const credentials = grpc.credentials.createFromSecureContext(tls, {
    checkServerIdentity: (_name, certificate) => checkServerIdentity(host, certificate)});
  const placeholder = isIP(host) ? {'grpc.ssl_target_name_override': 'controller.invalid'} : {};
  return new grpc.Client(endpoint, credentials, {...CHANNEL_OPTIONS, ...placeholder});
}

export class Controllers {
  readonly #endpoints: string[];
  readonly #tls: SecureContext | undefined;
  readonly #clients = new Map<string, grpc.Client>();
  #active: string;

  constructor(endpoints: string[], tlsDirectory: string | undefined) {
    this.#endpoints = endpoints;
    this.#tls = tlsDirectory ? loadTls(tlsDirectory) : undefined;
    this.#active = this.any();
  }

  any(): string {
    return this.#endpoints[Math.floor(Math.random() * this.#endpoints.length)]!;
  }

  after(endpoint: string): string {
    return this.#endpoints[(this.#endpoints.indexOf(endpoint) + 1) % this.#endpoints.length]!;
  }

  /** Makes later calls use a new connection, because the old one may be dead. Open calls continue. */
  reconnect(endpoint: string): void {
    this.#clients.get(endpoint)?.close();
    this.#clients.delete(endpoint);
  }

  stream<Request, Response>(endpoint: string, method: Method<Request, Response>, request: NoInfer<Request>):
      grpc.ClientReadableStream<Response> {
    return this.#client(endpoint).makeServerStreamRequest(
      method.path, method.requestSerialize, method.responseDeserialize, request);
  }

  /** Calls the controller that is believed to be active. After a failure, the next attempt goes to another one. */
  attempt<Request, Response>(method: Method<Request, Response>, request: NoInfer<Request>,
                             timeoutMs = ATTEMPT_TIMEOUT_MS): Promise<Response> {
    const endpoint = this.#active;
    return new Promise((resolve, reject) => this.#client(endpoint).makeUnaryRequest(
      method.path, method.requestSerialize, method.responseDeserialize, request, {deadline: Date.now() + timeoutMs},
      (failure, response) => {
        if (!failure) return resolve(response!);
        const error = new CallError(failure);
        if (failure.code === grpc.status.DEADLINE_EXCEEDED) this.reconnect(endpoint);
        if (!error.isFinal && this.#active === endpoint) this.#active = error.leaderEndpoint || this.after(endpoint);
        reject(error);
      }));
  }

  /** Repeats a call until it succeeds, its error is final, or `isWanted` returns false. */
  async call<Request, Response>(method: Method<Request, Response>, request: NoInfer<Request>,
                                isWanted: () => boolean): Promise<Response> {
    for (;;) {
      try {
        return await this.attempt(method, request);
      } catch (error) {
        if (!(error instanceof CallError) || error.isFinal) throw error;
        warn(method.path, error);
        await sleep(RETRY_DELAY_MS);
        if (!isWanted()) throw error;
      }
    }
  }

  #client(endpoint: string): grpc.Client {
    return this.#clients.getOrInsertComputed(endpoint, () => connect(endpoint, this.#tls));
  }
}
