// Renders how an exclusive topic is spread over its nodes.
import {bar, note, section, summary, table} from './dom.js';
import {NONE, ago, count, digits} from './format.js';
import {link} from './route.js';

export const rate = (load) => `${load.toLocaleString('en', {maximumFractionDigits: load < 10 ? 1 : 0})}/s`;

function nodesSection({nodes, nodeCount, hottest, levelsByLoad, hasStandbys}) {
  const highestUse = Math.max(...nodes.map(({use}) => use));
  const columns = [
    ['Node', 'name', ({brokerId, name, rack}) => [link('broker', {id: brokerId}, name), note(rack)]],
    ['Use of its share', '', ({use}) => bar(use, highestUse, `${Math.round(100 * use)}%`)],
    hottest.length > 0 && ['Load', 'number', ({load}) => rate(load)],
    ['Partitions', 'number', (node) => digits(node.partitionCount)],
    hasStandbys && ['Standbys', 'number wide', (node) => digits(node.standbyCount)],
    nodes.some(({capacity}) => capacity > 0) && ['Capacity', 'number wide', ({capacity}) => capacity || NONE],
  ];
  return nodes.length > 0 && section('nodes', 'Nodes',
      summary(`The topic is levelled by ${levelsByLoad ? 'load' : 'the number of partitions'}.`,
          nodes.length < nodeCount && ` Showing the busiest ${nodes.length} of ${count(nodeCount, 'node')}.`),
      table(columns.filter(Boolean), nodes));
}

const hottestSection = (hottest) => hottest.length > 0 && section('hottest', 'Hottest partitions', table([
  ['Partition', '', (partition) => partition.partitionIndex],
  ['Load', '', ({load}) => bar(load, hottest[0].load, rate(load))],
  ['Owner', 'name', (partition) => partition.nodeName],
], hottest));

const movesSection = (moves) => moves.length > 0 && section('owner-moves', 'Recent moves', table([
  ['Time', '', ({timeMs}) => ago(Math.max(0, Date.now() - timeMs))],
  ['Partition', '', (move) => move.partitionIndex],
  ['From', 'name', (move) => move.fromName || NONE],
  ['To', 'name', (move) => move.toName || NONE],
  ['Cause', '', (move) => move.cause],
], moves));

export const placementSections = (topic) => [nodesSection(topic), hottestSection(topic.hottest), movesSection(topic.moves)];
