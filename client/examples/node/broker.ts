#!/usr/bin/env node
// A replicated message broker on plain gRPC. It follows the rules of docs/development/writing-a-broker.md.
import {once} from 'node:events';
import {createServer} from 'node:http';
import {parseArgs} from 'node:util';
import {Controllers} from './controllers.ts';
import {serve} from './http.ts';
import {Replicas} from './replicas.ts';
import {type Identity, Session} from './session.ts';
import {Storage} from './storage.ts';
import {MetadataStream} from './stream.ts';
import {exitWith, log, messageOf} from './util.ts';

const USAGE = `Usage: node broker.ts --id ID --address HOST:PORT --data DIRECTORY

  --id       Register with this broker id
  --address  Serve HTTP at this address, which clients and the other brokers must be able to reach
  --data     Store the messages in this directory

KVORUM_ENDPOINTS lists the controllers, separated by commas (default: 127.0.0.1:7400).
KVORUM_TLS_DIRECTORY names a directory with ca.crt, tls.crt and tls.key for the connections to them.`;

function parseFlags(): Identity & {data: string} {
  try {
    const {values: {id = '', address = '', data, help}} = parseArgs({options: {
      id: {type: 'string'}, address: {type: 'string'}, data: {type: 'string'}, help: {type: 'boolean', short: 'h'}}});
    if (help) {
      console.log(USAGE);
      process.exit(0);
    }
    if (!/^\d{1,9}$/.test(id)) throw new Error('--id must be a number from 0 to 999999999');
    const [, host, port] = /^\[?(.+?)\]?:(\d+)$/.exec(address) ?? [];
    if (!host || Number(port) < 1 || !URL.canParse(`http://${address}`)) {
      throw new Error('--address must be HOST:PORT, with a port from 1 to 65535');
    }
    if (!data) throw new Error('--data must name a directory');
    return {id: Number(id), host, port: Number(port), data};
  } catch (error) {
    console.error(`${messageOf(error)}\n\n${USAGE}`);
    process.exit(2);
  }
}

async function start(): Promise<void> {
  const flags = parseFlags();
  const endpoints = process.env.KVORUM_ENDPOINTS?.match(/[^,\s]+/g) ?? ['127.0.0.1:7400'];
  const controllers = new Controllers(endpoints, process.env.KVORUM_TLS_DIRECTORY);
  const storage = new Storage(flags.data, flags.id);
  const stream = new MetadataStream(controllers, flags.id);
  const session = new Session(controllers, stream, storage, flags);
  const replicas = new Replicas(flags.id, controllers, storage);

  session.onChange = () => replicas.update(stream, session.epoch);
  stream.onChange = (beforeCommit) => {
    replicas.update(stream, session.epoch);
    if (beforeCommit) replicas.deleteRemoved(beforeCommit, stream.metadata);
    session.changed.notify();  // last, because the session then reports that the metadata is in effect
  };

  const server = createServer((request, response) => void serve(replicas, request, response));
  await once(server.listen(flags.port, flags.host), 'listening');

  for (const signal of ['SIGTERM', 'SIGINT']) {
    process.once(signal, async () => {
      log('shutting down');
      await session.leave();
      storage.close(session.epoch);
      process.exit(0);
    });
  }
  void stream.run();
  void session.run();
}

await start().catch((error) => exitWith(`cannot start: ${messageOf(error)}`));
