#!/usr/bin/env node
// A small broker from the .proto files and gRPC alone, following docs/development/writing-a-broker.md.
// Run it with: npm ci && node broker.js --id 7
'use strict';
const crypto = require('node:crypto');
const fs = require('node:fs');
const net = require('node:net');
const path = require('node:path');
const {setTimeout: sleep} = require('node:timers/promises');
const tls = require('node:tls');
const {parseArgs} = require('node:util');
const grpc = require('@grpc/grpc-js');
const loader = require('@grpc/proto-loader');

const CALL_MS = 2000, HEARTBEAT_MS = 500, RETRY_MS = 50, HELLO_MS = 4000, SHUTDOWN_MS = 10000;
const MAX_ISR_CHANGES = 1000;  // in one call

const {values: args} = parseArgs({strict: false, options: {
  'id': {type: 'string'},
  'endpoints': {type: 'string', default: 'localhost:7400'},
  'tls-directory': {type: 'string', default: process.env.KVORUM_TLS_DIRECTORY ?? ''},
  'until': {type: 'string', default: ''},
  'epoch-file': {type: 'string', default: ''},
}});
if (!/^-?\d{1,9}$/.test(args.id) || Object.keys(args).length > 5) {
  fail(new Error('usage: broker.js --id 7 [--endpoints a:7400,b:7400] [--tls-directory DIR] [--until KEY] [--epoch-file FILE]'));
}
const brokerId = Number(args.id);

// 64-bit numbers stay strings: a generation does not fit a Number.
const schema = loader.loadSync(
    ['kvorum/v1/broker.proto', 'kvorum/v1/stream.proto', 'kvorum/v1/topic.proto',
     'google/rpc/status.proto', 'google/rpc/error_details.proto'],
    {includeDirs: [path.join(__dirname, '../../../protos')], longs: String, defaults: true, oneofs: true});
const {v1} = grpc.loadPackageDefinition(schema).kvorum;
const pem = (name) => fs.readFileSync(path.join(args['tls-directory'], name));
function connectTo(Service, endpoint) {
  const options = {
    'grpc.initial_reconnect_backoff_ms': 100, 'grpc.max_reconnect_backoff_ms': 500,
    'grpc.max_receive_message_length': 16 << 20, 'grpc.enable_http_proxy': 0,
  };
  if (!args['tls-directory']) return new Service(endpoint, grpc.credentials.createInsecure(), options);
  // gRPC sends the host as the TLS server name, where Node.js refuses an IP address. The
  // certificate must still name the host.
  const host = endpoint.replace(/:\d+$/, '').replace(/^\[(.*)\]$/, '$1');
  if (net.isIP(host)) options['grpc.ssl_target_name_override'] = 'kvorum';
  const checkServerIdentity = (_, certificate) => tls.checkServerIdentity(host, certificate);
  const credentials = grpc.credentials.createSsl(pem('ca.crt'), pem('tls.key'), pem('tls.crt'), {checkServerIdentity});
  return new Service(endpoint, credentials, options);
}
const connect = (Service) => args.endpoints.split(',').map((endpoint) => connectTo(Service, endpoint.trim()));
const controllers = connect(v1.BrokerService);
const topicServices = connect(v1.TopicService);
const emptyCopy = () => ({entries: new Map(), brokers: new Map(), topics: new Map()});

let turn = 0;         // of the controller that is taken to lead
let brokerEpoch;      // undefined: not registered
let generation;       // of the leader's last answer
let position;         // all below it is applied; undefined: nothing is
let copy = emptyCopy();
let isLeaving = false;
let isAcknowledging = false;

function fail(error) {
  console.error(errorInfo(error)?.reason ?? 'error', error.message);
  process.exit(1);
}

// Returns the controller's details of an error, or undefined for a transport error.
function errorInfo(error) {
  const [status] = error.metadata?.get('grpc-status-details-bin') ?? [];
  const detail = status && schema['google.rpc.Status'].deserialize(status).details
      .find((any) => any.type_url.endsWith('/google.rpc.ErrorInfo'));
  return detail && schema['google.rpc.ErrorInfo'].deserialize(detail.value);
}

// Asks one controller after the other until the leader answers. All calls of a session are safe to repeat.
async function call(method, makeRequest, services = controllers) {
  for (;; await sleep(RETRY_MS)) {
    const asked = turn;
    const [error, answer] = await new Promise((resolve) =>
      services[asked][method](makeRequest(), {deadline: Date.now() + CALL_MS}, (...result) => resolve(result)));
    if (!error) {
      generation = answer.header.committed.generation;
      return answer;
    }
    if (errorInfo(error)?.metadata.retry === 'no') throw error;
    if (turn === asked) turn = (asked + 1) % controllers.length;
  }
}

// An offset from before a restore belongs to another log.
const report = () => ({brokerId, brokerEpoch, appliedOffset: position?.generation === generation ? position.offset : 0});

async function register() {
  const previousBrokerEpoch = fs.existsSync(args['epoch-file']) && fs.readFileSync(args['epoch-file'], 'utf8') || -1;
  const request = {brokerId, incarnationId: crypto.randomBytes(16), previousBrokerEpoch,
                   features: [{name: 'metadata.version', minLevel: 10, maxLevel: 12}],
                   endpoints: [{name: 'PLAINTEXT', host: 'localhost', port: 9092}]};
  ({brokerEpoch} = await call('registerBroker', () => request));
  console.log(`registered broker ${brokerId} with epoch ${brokerEpoch}`);
}

// Sends heartbeats until the broker may exit.
async function heartbeats() {
  let hold;  // the open call by which the leader notices that this process is gone
  for (;;) {
    if (hold?.turn !== turn || hold.isOver) {
      hold?.call.cancel();
      const next = hold = {turn};
      next.call = controllers[turn].holdSession({brokerId, brokerEpoch}, () => next.isOver = true);
    }
    try {
      const answer = await call('heartbeat', () => ({...report(), wantShutdown: isLeaving}));
      if (answer.shouldShutdown) return;
      await sleep(answer.isFenced || isLeaving ? 2 * RETRY_MS : HEARTBEAT_MS);
    } catch (error) {
      const reason = errorInfo(error)?.reason;
      if (reason === 'STALE_BROKER_EPOCH' || reason === 'BROKER_ID_NOT_REGISTERED') await register();
      else if (reason === 'INVALID_REQUEST') await sleep(HEARTBEAT_MS);  // beyond a recovered log; a snapshot comes
      else throw error;
    }
  }
}

// Sends one call at a time, so commits that are applied meanwhile share the next one.
async function acknowledge() {
  if (isAcknowledging) return;
  isAcknowledging = true;
  for (let told; told !== position;) {
    told = position;
    await call('acknowledgeMetadata', report).catch(() => {});  // the next heartbeat is refused too, and acts on it
  }
  isAcknowledging = false;
}

function leave() {
  isLeaving = true;
  if (brokerEpoch === undefined) process.exit(0);
  setTimeout(() => fail(new Error('no controller let the broker go')), SHUTDOWN_MS);
}

// This broker stores no data, so every active replica has caught up. A real leader checks its followers.
function* isrChanges() {
  for (const [topicId, partitions] of copy.topics) {
    for (const {partitionIndex, leader, leaderEpoch, partitionEpoch, replicas, isr} of partitions) {
      const newIsr = replicas.map((id) => copy.brokers.get(id)).filter((it) => it && !it.fenced && !it.inControlledShutdown);
      if (leader === brokerId && newIsr.length > isr.length) yield {topicId, partitionIndex, leaderEpoch, partitionEpoch, newIsr};
    }
  }
}

// A refused change is computed again from newer metadata.
async function maintainIsrs() {
  for (;; await sleep(HEARTBEAT_MS)) {
    const partitions = [...isrChanges()].slice(0, MAX_ISR_CHANGES);
    if (partitions.length > 0) await call('alterPartition', () => ({brokerId, brokerEpoch, partitions}), topicServices).catch(() => {});
  }
}

function apply(records, {entries, brokers, topics}) {
  for (const {record: kind, [kind]: record} of records) {
    if (kind === undefined) throw new Error('a record of a kind that this broker does not know');
    const topicId = record.topicId?.toString('hex').replace(/(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');
    if (kind === 'entry' && record.namespace === '') entries.set(record.key, record.value);
    if (kind === 'removeEntry' && record.namespace === '') entries.delete(record.key);
    if (kind === 'registerBroker' || kind === 'brokerRegistrationChange') brokers.set(record.brokerId, record);
    if (kind === 'unregisterBroker') brokers.delete(record.brokerId);
    if (kind === 'topic') topics.set(topicId, []);
    if (kind === 'removeTopic') topics.delete(topicId);
    if (kind === 'partition' || kind === 'partitionChange') {
      const partitions = topics.get(topicId);
      if (record.replicas.length === 0) record.replicas = partitions[record.partitionIndex].replicas;  // unchanged
      partitions[record.partitionIndex] = record;
    }
  }
}

function appliedTo(end) {
  position = end;
  console.log(`applied ${end.offset} epoch ${end.epoch}: ${copy.entries.size} entries`);
  acknowledge();
  if (copy.entries.has(args.until)) leave();
}

// An incomplete snapshot or commit is discarded with its stream.
async function read(stream) {
  let incoming = emptyCopy(), parts = [], silenceMs = HELLO_MS;
  let timer = setTimeout(() => stream.cancel(), silenceMs);
  for await (const {updates} of stream) {
    for (const {hello, reset, snapshotChunk, snapshotEnd, commit, goAway} of updates) {
      if (goAway) return;
      if (hello) silenceMs = Math.max(500, 3 * hello.bookmarkIntervalMs);
      if (reset) [incoming, parts] = [emptyCopy(), []];
      if (snapshotChunk) apply(snapshotChunk.records, incoming);
      if (snapshotEnd) {
        copy = incoming;
        appliedTo(snapshotEnd.position);
      }
      if (commit && parts.push(commit.records) >= commit.partCount) {
        apply(parts.splice(0).flat(), copy);
        appliedTo(commit.to);
      }
    }
    clearTimeout(timer);
    timer = setTimeout(() => stream.cancel(), silenceMs);
  }
}

async function follow() {
  const sources = connect(v1.MetadataStreamService);
  for (let next = crypto.randomInt(sources.length); ; next++, await sleep(RETRY_MS)) {
    const stream = sources[next % sources.length].subscribe({brokerId, brokerEpoch, resumeFrom: position});
    try {
      await read(stream);
    } catch (error) {
      const info = errorInfo(error);
      if (!error.metadata || info?.metadata.retry === 'no') throw error;
      if (['GENERATION_MISMATCH', 'POSITION_DISCARDED', 'POSITION_OUT_OF_RANGE'].includes(info?.reason)) {
        position = undefined;
      }
    }
    stream.on('error', () => {}).cancel();
  }
}

process.on('SIGINT', leave).on('SIGTERM', leave);
register().then(() => Promise.race([heartbeats(), follow(), maintainIsrs()])).then(() => {
  if (args['epoch-file']) fs.writeFileSync(args['epoch-file'], brokerEpoch);  // a real broker syncs its logs first
  process.exit(0);
}).catch(fail);
