// Registers many brokers with a real controller and sends their heartbeats, without a process for each.
// A test decides which of them lag or are fenced. The field numbers are those of broker.proto.
import {randomBytes} from 'node:crypto';
import http2 from 'node:http2';

const HEARTBEAT_MS = 1000;
const GRPC_PREFIX_BYTES = 5;

const varint = (value) => (value < 128 ? [value] : [value % 128 + 128, ...varint(Math.floor(value / 128))]);

// Encodes a protobuf message from an object that maps field numbers to integers, strings or buffers.
function encode(fields) {
  return Buffer.from(Object.entries(fields).flatMap(([field, value]) => (typeof value === 'number'
      ? [...varint(field * 8), ...varint(value)]
      : [...varint(field * 8 + 2), ...varint(Buffer.byteLength(value)), ...Buffer.from(value)])));
}

export class BrokerFleet {
  fenced = new Set();
  frozenOffsets = new Map();  // from a broker's id to the applied offset that it keeps reporting
  #epochs = new Map();

  // `node` must be the leader.
  constructor(node) {
    this.node = node;
    this.session = http2.connect(`http://${node.client}`);
  }

  #call(method, fields) {
    const message = encode(fields);
    const prefix = Buffer.alloc(GRPC_PREFIX_BYTES);
    prefix.writeUInt32BE(message.length, 1);
    return new Promise((done, fail) => {
      const finish = (headers) => {
        if (headers['grpc-status'] === '0') {
          done();
        } else if ('grpc-status' in headers) {
          fail(new Error(`${method}: ${headers['grpc-message']}`));
        }
      };
      this.session.request({':method': 'POST', ':path': `/kvorum.v1.BrokerService/${method}`,
                            'content-type': 'application/grpc', te: 'trailers'})
          .on('response', finish).on('trailers', finish).on('error', fail).resume().end(Buffer.concat([prefix, message]));
    });
  }

  async #get(path) {
    return (await fetch(`http://${this.node.http}${path}`)).json();
  }

  async endOffset() {
    return (await this.#get('/api/counts')).endOffset;
  }

  async register(id, rack) {
    const endpoint = encode({1: 'PLAINTEXT', 2: `broker-${id}.example`, 3: 9092});
    await this.#call('RegisterBroker', {2: id, 3: randomBytes(16), 4: endpoint, 5: rack});
    this.#epochs.set(id, (await this.#get(`/api/broker?id=${id}`)).brokerEpoch);
  }

  // Sends one heartbeat for each broker.
  async heartbeat() {
    const end = await this.endOffset();
    await Promise.all([...this.#epochs].map(([id, epoch]) =>
      this.#call('Heartbeat', {2: id, 3: epoch, 4: this.frozenOffsets.get(id) ?? end, 5: Number(this.fenced.has(id))})));
  }

  // Returns when all brokers are active, and keeps sending heartbeats until stop().
  async start() {
    let overview;
    do {
      await this.heartbeat();
      overview = await this.#get('/api/overview');
    } while (overview.brokerCount !== this.#epochs.size || overview.unavailableBrokerCount);
    // A failed round is not fatal, because the next one repeats it.
    this.timer = setInterval(() => this.heartbeat().catch((error) => console.log(String(error))), HEARTBEAT_MS);
  }

  stop() {
    clearInterval(this.timer);
    this.session.destroy();
  }
}
