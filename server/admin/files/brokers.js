// Renders brokers. Heartbeats and lag come from /api/overview, because only the leader knows them.
import {badge, el, facts, note, section, styled, summary, table} from './dom.js';
import {NONE, ago, count, digits, number} from './format.js';
import {brokerLink, emptyText, pager, sorter} from './route.js';
import {statusOf} from './status.js';

// Returns `broker` with the fields that the overview has for it.
function withLiveness(broker, overview) {
  const brokerId = number(broker.brokerId);
  const live = (overview.brokers || []).find((other) => number(other.brokerId) === brokerId) || {};
  const hasOffset = 'appliedOffset' in live;
  return {
    ...broker,
    lastRejection: live.lastRejection,
    isLagging: (overview.health?.lagging_brokers || []).includes(brokerId),
    applied: hasOffset ? live.appliedOffset : NONE,
    lag: hasOffset ? count(Math.max(0, number(overview.endOffset) - number(live.appliedOffset)), 'record') : NONE,
    heartbeat: 'lastHeartbeatAgeMs' in live ? ago(number(live.lastHeartbeatAgeMs)) : NONE,
  };
}

const status = (broker) =>
  [statusOf(broker), note(broker.lastRejection && styled('bad name', `Cannot apply a record: ${broker.lastRejection}`))];

function inSync(broker) {
  const replicas = number(broker.replicaCount);
  const synced = number(broker.inSyncCount);
  return replicas === 0 ? NONE : styled(synced < replicas && 'warn', `${digits(synced)} of ${digits(replicas)}`);
}

function brokerTable(brokers) {
  return table([
    ['Broker', '', (broker) => brokerLink(broker.brokerId)],
    brokers.some(({name}) => name) && ['Name', 'name', (broker) => broker.name || NONE],
    ['State', '', status],
    ['Applied offset', 'number wide', (broker) => broker.applied],
    ['Lag', 'number', (broker) => styled(broker.isLagging && 'warn', broker.lag)],
    ['Last heartbeat', 'number wide', (broker) => broker.heartbeat],
    ['Replicas in sync', 'number', inSync],
    ['Host', 'name wide', (broker) => broker.host || NONE],
    brokers.some(({rack}) => rack) && ['Rack', 'name wide', (broker) => broker.rack || NONE],
  ].filter(Boolean), brokers);
}

// `unhealthy` is the part of /api/counts that has the first page of these brokers.
export function unhealthyBrokersSection(overview, {unhealthy}) {
  return unhealthy?.brokers.length > 0 && section('unhealthy-brokers', 'Unhealthy brokers',
      unhealthy.next && summary(`Showing the first ${count(unhealthy.brokers.length, 'broker')}.`),
      brokerTable(unhealthy.brokers.map((broker) => withLiveness(broker, overview))));
}

export function brokersSections(page, route, overview, counts) {
  const {brokers, next} = page;
  const isFiltered = route.parameters.search || route.parameters.from;
  const reported = (overview.brokers || []).length;
  const hasNames = route.parameters.sort === 'name' || brokers.some(({name}) => name);
  const orders = [['', 'by ID'], hasNames && ['name', 'by name'], ['lag', 'most lag'], ['replicas', 'most replicas'],
                  ['out-of-sync', 'most out of sync']];
  return [
    !isFiltered && unhealthyBrokersSection(overview, counts),
    section('brokers', 'Brokers',
        sorter('brokers', route, orders.filter(Boolean), page),
        reported < number(overview.brokerCount) &&
            summary(`Lag and heartbeats are shown for at most ${count(reported, 'broker')}, unhealthy ones first.`),
        brokerTable(brokers.map((broker) => withLiveness(broker, overview))) ||
            summary(emptyText(next, isFiltered ? 'No brokers match.' : 'No brokers are registered.')),
        pager(route, next)),
  ];
}

export function brokerSection(described, overview) {
  const broker = withLiveness(described, overview);
  const address = ({host, port}) => (host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`);
  const offline = broker.offlineLogDirCount;
  return section('broker', `Broker ${broker.brokerId}`, facts([
    ['Name', broker.name],
    ['State', status(broker)],
    ['Applied offset', broker.applied],
    ['Lag', broker.lag],
    ['Last heartbeat', broker.heartbeat],
    ['Replicas in sync', inSync(broker)],
    ['Partitions led', 'leaderCount' in broker && digits(broker.leaderCount)],
    ['Rack', broker.rack],
    ['Broker epoch', broker.brokerEpoch],
    ['Log directories', broker.logDirCount > 0 && [broker.logDirCount, offline > 0 && [' ', badge('bad', `${offline} offline`)]]],
    broker.endpoints ? ['Listeners', broker.endpoints.map((endpoint) => el('div', {}, `${endpoint.name} ${address(endpoint)}`))]
                     : ['Host', broker.host],
  ]));
}
