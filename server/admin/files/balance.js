// Renders the load of each broker and the progress of balancing.
import {badge, bar, el, section, summary, table} from './dom.js';
import {NONE, bytes, count, digits, duration, number} from './format.js';
import {brokerLink} from './route.js';

const STATES = {STATE_IDLE: ['', 'idle'], STATE_RUNNING: ['', 'running'], STATE_PAUSED: ['warn', 'paused'],
                STATE_BLOCKED: ['bad', 'blocked']};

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

export function balanceSection({balance}, isRestricted) {
  const state = STATES[balance?.state];
  const lines = (style, label, texts) => (texts || []).map((text) => summary(badge(style, label), ` ${text}`));
  return state && section('balance', 'Balancing',
      summary(badge(...state), number(balance.remainingMoves) > 0 &&
          ` Remaining: ${count(balance.remainingMoves, 'move')} and ${bytes(number(balance.remainingBytes))}, ` +
          `which take at least ${duration(number(balance.estimateMs))}.`),
      lines('', 'goal', balance.goals), lines('bad', 'problem', balance.problems), lines('', 'note', balance.notes),
      isRestricted && summary('For goals, problems and moves, run ', el('code', {}, 'kvorumctl balance status'), '.'));
}

// Returns the columns that balancing adds to the table of reassignments while it runs some of them.
export function moveColumns({balance}) {
  const key = ({topic, partitionIndex}) => `${topic}:${number(partitionIndex)}`;
  const moves = new Map((balance?.running || []).map((move) => [key(move), move]));
  const cell = (show) => (partition) => (moves.has(key(partition)) ? show(moves.get(key(partition))) : NONE);
  return moves.size === 0 ? [] : [
    ['Remaining', 'number', cell((move) => bytes(number(move.bytes)))],
    ['Reason', 'wide', cell((move) => move.reason)],
  ];
}
