// Renders the load of each broker and the progress of balancing.
import {badge, el, section, summary, table} from './dom.js';
import {NONE, bytes, count, digits, duration, number} from './format.js';
import {brokerLink} from './route.js';

const STATES = {STATE_RUNNING: ['', 'running'], STATE_PAUSED: ['warn', 'paused'], STATE_BLOCKED: ['bad', 'blocked']};

const bar = (value, max, text) =>
  [el('meter', {value: String(value), max: String(Math.max(max, 1)), class: 'wide', 'aria-hidden': 'true'}), ' ', text];

export function loadSection(overview) {
  const brokers = [...overview.brokers || []].sort((a, b) => number(a.brokerId) - number(b.brokerId));
  const countBar = (field) => {
    const max = Math.max(...brokers.map((broker) => number(broker[field])));
    return (broker) => bar(number(broker[field]), max, digits(broker[field]));
  };
  const diskBar = ({diskUsedBytes, diskSizeBytes}) => {
    const [used, size] = [number(diskUsedBytes), number(diskSizeBytes)];
    return size > 0 ? bar(used, size, `${Math.round(100 * used / size)}% of ${bytes(size)}`) : NONE;
  };
  return brokers.length > 0 && section('load', 'Load', table([
    ['Broker', '', (broker) => brokerLink(number(broker.brokerId))],
    ['Disk', '', diskBar],
    ['Replicas', '', countBar('replicaCount')],
    ['Leaders', '', countBar('leaderCount')],
  ], brokers));
}

export function balanceSection({balance}) {
  const state = STATES[balance?.state];
  return state && section('balance', 'Balancing',
      summary(badge(...state), ` ${count(balance.remainingMoves, 'move')} and ${bytes(number(balance.remainingBytes))} remain, ` +
                               `which take at least ${duration(number(balance.estimateMs))}.`),
      summary('For topics, goals and problems, run ', el('code', {}, 'kvorumctl balance status'), '.'),
      table([
        ['From', '', (move) => move.replicas.join(', ')],
        ['To', '', (move) => move.target.join(', ')],
        ['Remaining', 'number', (move) => bytes(number(move.bytes))],
        ['Reason', 'wide', (move) => move.reason],
      ], balance.running || []));
}
