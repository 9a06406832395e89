// Controllers and brokers as processes on loopback, in a temporary directory.
import {execFile, spawn} from 'node:child_process';
import {randomUUID} from 'node:crypto';
import fs from 'node:fs';
import net from 'node:net';
import os from 'node:os';
import path from 'node:path';
import {promisify} from 'node:util';

let nextPort = Number(process.env.PAGE_TEST_FIRST_PORT || 0);  // 0 lets the system choose

async function freePorts(count) {
  const servers = await Promise.all(Array.from({length: count}, () => new Promise((done) => {
    const server = net.createServer().listen(nextPort && nextPort++, '127.0.0.1', () => done(server));
  })));
  const ports = servers.map((server) => server.address().port);
  await Promise.all(servers.map((server) => new Promise((done) => server.close(done))));
  return ports;
}

export class Cluster {
  // Enables TLS and ACLs if `isSecure`. `flags(node)` returns extra flags for a controller.
  static async start(programs, size, {isSecure = false, flags = () => []} = {}) {
    const ports = await freePorts(5 * size);
    const cluster = new Cluster();
    cluster.programs = programs;
    cluster.directory = fs.mkdtempSync(path.join(os.tmpdir(), 'kvorum-page-'));
    cluster.processes = new Map();
    cluster.identity = [];
    cluster.nodes = Array.from({length: size}, (_, i) => ({
      id: i + 1,
      directory: path.join(cluster.directory, `controller-${i + 1}`),
      directoryId: randomUUID(),
      client: `127.0.0.1:${ports[5 * i]}`,
      controller: `127.0.0.1:${ports[5 * i + 1]}`,
      http: `127.0.0.1:${ports[5 * i + 2]}`,
      etcd: `127.0.0.1:${ports[5 * i + 3]}`,  // for the flag --etcd-listener
      sparePort: ports[5 * i + 4],
    }));
    const certificates = path.join(cluster.directory, 'certificates');
    if (isSecure) {
      await cluster.run('kvorumctl', 'tls', 'dev-certificates', certificates, '--controllers', String(size));
      cluster.identity = ['--tls-directory', path.join(certificates, 'admin')];
    }
    const security = ({id}) => (isSecure ? ['--tls-directory', path.join(certificates, `controller-${id}`),
                                            '--authorization', 'on', '--super-users', 'User:admin'] : []);
    const voters = cluster.nodes.map((node) => `${node.id}@${node.controller}:${node.directoryId}`).join(',');
    for (const node of cluster.nodes) {
      await cluster.run('kvorumd', 'format', '--data-dir', node.directory, '--cluster-id', 'page', '--node-id',
                        String(node.id), '--initial-voters', voters);
      cluster.spawn(`controller-${node.id}`, 'kvorumd', 'run', '--data-dir', node.directory, '--client-listener',
                    node.client, '--controller-listener', node.controller, '--http-listener', node.http,
                    ...security(node), ...flags(node));
    }
    return cluster;
  }

  // Runs `test` with a new cluster, and then stops that.
  static async run(programs, size, options, test) {
    const cluster = await Cluster.start(programs, size, options);
    try {
      await test(cluster);
    } finally {
      await cluster.stop();
    }
  }

  get endpoints() {
    return this.nodes.map((node) => node.client).join(',');
  }

  // Runs a program to completion and resolves to its output. Rejects if it fails.
  async run(program, ...args) {
    const {stdout} = await promisify(execFile)(path.join(this.programs, program), args, {maxBuffer: Infinity});
    return stdout;
  }

  ctl(...args) {
    return this.run('kvorumctl', '--endpoints', this.endpoints, '--timeout', '120s', ...this.identity, ...args);
  }

  spawn(name, program, ...args) {
    const log = fs.openSync(path.join(this.directory, `${name}.log`), 'a');
    const child = spawn(path.resolve(this.programs, program), args, {stdio: ['ignore', log, log]});
    fs.closeSync(log);
    this.processes.set(name, child);
  }

  startBroker(id) {
    this.spawn(`broker-${id}`, 'demo_broker', '--id', String(id), '--endpoints', this.endpoints,
               '--heartbeat-interval-ms', '200', '--print-updates', 'false');
  }

  async kill(name) {
    const child = this.processes.get(name);
    this.processes.delete(name);
    if (child.exitCode === null && child.signalCode === null) {
      const ended = new Promise((done) => child.once('exit', done));
      child.kill('SIGKILL');
      await ended;
    }
  }

  async stop() {
    await Promise.all([...this.processes.keys()].map((name) => this.kill(name)));
    fs.rmSync(this.directory, {recursive: true});
  }
}
