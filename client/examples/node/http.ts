// Serves producers, consumers and followers. docs/development/example-broker.md describes the interface.
import {isUtf8} from 'node:buffer';
import {randomUUID} from 'node:crypto';
import type {IncomingMessage, ServerResponse} from 'node:http';
import {CallError, hasReason} from './controllers.ts';
import type {Leader} from './leader.ts';
import type {Replicas} from './replicas.ts';
import {type Context, type FetchRequest, Refusal} from './replication.ts';
import {EntryService, MetadataService} from './schema.ts';

const MAX_BODY_BYTES = 65_536;
const RETRY_WINDOW_MS = 5000;
const NAMESPACE = 'offsets';
const ROUTE = /^\/topics\/([^/]+)\/(\d+)\/(?:messages|groups\/([^/]*))$/;

/** Answers one request. Any other error than a refusal or a failed call, such as one of the disk, ends the process. */
export async function serve(replicas: Replicas, request: IncomingMessage, response: ServerResponse): Promise<void> {
  try {
    const answer = await route(replicas, request, await readBody(request));
    response.writeHead(200, {'content-type': 'application/json'}).end(`${JSON.stringify(answer)}\n`);
  } catch (error) {
    const refusal = error instanceof CallError ? new Refusal(503, error.message) : error;
    if (!(refusal instanceof Refusal)) throw error;
    response.writeHead(refusal.status, {'content-type': 'text/plain', ...refusal.headers}).end(`${refusal.message}\n`);
  }
}

async function readBody(request: IncomingMessage): Promise<string> {
  const chunks: Buffer[] = [];
  let size = 0;
  try {
    for await (const chunk of request as AsyncIterable<Buffer>) {
      size += chunk.length;
      if (size <= MAX_BODY_BYTES) chunks.push(chunk);
    }
  } catch {
    throw new Refusal(400, 'the body is incomplete');
  }
  const body = Buffer.concat(chunks);
  if (size > MAX_BODY_BYTES || !isUtf8(body)) throw new Refusal(400, `send at most ${MAX_BODY_BYTES} bytes of UTF-8`);
  return body.toString();
}

function parse<Body>(body: string): Partial<Body> {
  try {
    return JSON.parse(body) ?? {};
  } catch {
    throw new Refusal(400, 'the body must be JSON');
  }
}

function isOffset(value: unknown): value is number {
  return Number.isSafeInteger(value) && value as number >= 0;
}

async function route(replicas: Replicas, {method, url: target = ''}: IncomingMessage, body: string): Promise<object> {
  const url = URL.parse(target, 'http://broker');
  if (method === 'POST' && url?.pathname === '/replicate') return replicate(replicas, parse<FetchRequest>(body));
  const [, topic, index, group] = ROUTE.exec(url?.pathname ?? '') ?? [];
  if (!url || !topic) throw new Refusal(404, 'the path must be /topics/TOPIC/PARTITION/{messages,groups/GROUP}');
  const {context} = replicas;
  if (!context) throw new Refusal(503, 'this broker is not registered yet');
  const partition = context.metadata.partitions.get(`${context.metadata.topicIds.get(topic)}/${index}`);
  if (!partition) throw new Refusal(404, `there is no partition ${index} of the topic ${topic}`);
  const leader = replicas.leader(partition.key);
  if (!leader) {
    const address = context.metadata.brokers.get(partition.leader)?.address;
    const location = address && URL.parse(url.pathname + url.search, `http://${address}`)?.href;
    if (!location) throw new Refusal(503, 'the partition has no leader');
    throw new Refusal(307, `broker ${partition.leader} leads the partition`, {location});
  }

  if (group === undefined) {
    if (method === 'POST') return {offset: await leader.write(body)};
    if (method === 'GET') return {messages: readMessages(context, leader, url.searchParams.get('from') ?? '0')};
    throw new Refusal(400, 'use GET or POST');
  }
  if (!/^[\w.-]{1,249}$/.test(group)) throw new Refusal(400, 'a group\'s name must have 1 to 249 of [A-Za-z0-9._-]');
  const key = `${partition.key}/${group}`;
  if (method === 'PUT') return {offset: await storeOffset(context, leader, key, parse<{offset: unknown}>(body).offset)};
  if (method === 'GET') return {offset: await loadOffset(context, key)};
  throw new Refusal(400, 'use GET or PUT');
}

function replicate(replicas: Replicas, request: Partial<FetchRequest>): Promise<object> {
  if (typeof request.key !== 'string' || !isOffset(request.end?.offset) || !Number.isSafeInteger(request.end.epoch)) {
    throw new Refusal(400, 'the request needs the key of a partition and the end of its log');
  }
  const leader = replicas.leader(request.key);
  if (!leader) throw new Refusal(503, 'this broker does not lead the partition');
  return leader.fetch(request as FetchRequest);  // which compares the other fields with the metadata
}

function readMessages({storage}: Context, leader: Leader, from: string): string[] {
  if (!/^\d{1,15}$/.test(from)) throw new Refusal(400, '`from` must be an offset of at least 0');
  return storage.read(leader.partition.key, Number(from), leader.committedEnd()).map((message) => message.text);
}

function retryWindow(): () => boolean {
  const end = performance.now() + RETRY_WINDOW_MS;
  return () => performance.now() < end;
}

async function storeOffset({controllers}: Context, leader: Leader, key: string, offset: unknown): Promise<number> {
  if (!isOffset(offset) || offset > leader.committedEnd()) {
    throw new Refusal(400, 'send {"offset": N}, with N from 0 to the end of the committed messages');
  }
  const {topicId, index, leaderEpoch} = leader.partition;
  await controllers.call(MetadataService.Commit, {
    preconditions: [{partitionLeader: {topicId, partitionIndex: index, leaderEpoch}}],
    operations: [{putEntry: {namespace: NAMESPACE, key, value: Buffer.from(String(offset))}}],
    options: {requestId: randomUUID()},
  }, retryWindow());
  return offset;
}

async function loadOffset({controllers}: Context, key: string): Promise<number> {
  try {
    const {entry} = await controllers.call(EntryService.Get, {namespace: NAMESPACE, key}, retryWindow());
    return Number(entry!.value.toString());
  } catch (error) {
    if (hasReason(error, 'UNKNOWN_KEY')) return 0;
    throw error;
  }
}
