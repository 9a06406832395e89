// Renders brokers. Heartbeats and lag come from /api/overview, because only the leader knows them.
import {badge, el, facts, note, section, separated, styled, summary, table} from './dom.js';
import {NONE, ago, count, digits, number} from './format.js';
import {brokerLink, emptyText, pager, sorter} from './route.js';

const MAX_UNHEALTHY = 10;  // rows on the overview
const STATES = {
  STATE_ACTIVE: 'active',
  STATE_FENCED: 'fenced',
  STATE_DRAINED: 'drained',
  STATE_STOPPING: 'shutting-down',
  STATE_ABSENT: 'absent',
};

const isUnavailable = ({state}) => state === 'STATE_FENCED' || state === 'STATE_STOPPING';

// Returns `broker` with the fields that the overview has for it.
function withLiveness(broker, overview) {
  const brokerId = number(broker.brokerId);
  const live = (overview.brokers || []).find((other) => number(other.brokerId) === brokerId) || {};
  return {
    ...broker,
    ...live,
    brokerId,
    isLagging: (overview.health?.lagging_brokers || []).includes(brokerId),
    lag: 'appliedOffset' in live ? digits(Math.max(0, number(overview.endOffset) - number(live.appliedOffset))) : NONE,
    heartbeat: 'lastHeartbeatAgeMs' in live ? ago(number(live.lastHeartbeatAgeMs)) : NONE,
  };
}

function status(broker) {
  const state = STATES[broker.state] || NONE;
  return [separated([isUnavailable(broker) ? badge('bad', state) : state, broker.isLagging && badge('warn', 'lagging')], ' '),
          note(broker.lastRejection && styled('bad name', `Cannot apply a record: ${broker.lastRejection}`))];
}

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
    ['Lag', 'number', (broker) => styled(broker.isLagging && 'warn', broker.lag)],
    ['Last heartbeat', 'number wide', (broker) => broker.heartbeat],
    ['Replicas in sync', 'number', inSync],
    ['Host', 'name wide', (broker) => broker.host || NONE],
    brokers.some(({rack}) => rack) && ['Rack', 'name wide', (broker) => broker.rack || NONE],
  ].filter(Boolean), brokers);
}

export function unhealthyBrokersSection(overview) {
  const brokers = (overview.brokers || []).map((broker) => withLiveness(broker, overview))
      .filter((broker) => isUnavailable(broker) || broker.isLagging || broker.lastRejection);
  return brokers.length > 0 && section('unhealthy-brokers', 'Unhealthy brokers',
      brokers.length > MAX_UNHEALTHY && summary(`Showing the first ${count(MAX_UNHEALTHY, 'broker')}.`),
      brokerTable(brokers.slice(0, MAX_UNHEALTHY)));
}

export function brokersSections(page, route, overview) {
  const {brokers, next} = page;
  const isFiltered = route.parameters.search || route.parameters.from;
  const reported = (overview.brokers || []).length;
  return [
    !isFiltered && unhealthyBrokersSection(overview),
    section('brokers', 'Brokers',
        (route.parameters.sort || brokers.some(({name}) => name)) && sorter('brokers', route, [['', 'by ID'], ['name', 'by name']], page),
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
    ['Lag (records)', broker.lag],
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
