// Renders the banner, the counts and the problems. The server computes health, and this file only displays it.
import {badge, bar, el, notice, section, separated, summary} from './dom.js';
import {NONE, digits, duration, number} from './format.js';
import {link} from './route.js';

// The CSS class of each state. The banner takes the first class that applies.
const STYLES = new Map([['unavailable', 'bad'], ['degraded', 'warn'], ['unknown', 'unknown'], ['healthy', 'good']]);
const LEVEL_STYLES = new Map([['info', 'info'], ['warning', 'warn'], ['critical', 'bad']]);
const MAX_LISTED = 10;  // of the tenants, namespaces or sessions that have the same problem
const USE_CLI = 'Open the web UI on another controller, or run `kvorumctl status`.';

export const isLeaderView = ({quorum}) => Boolean(quorum) && quorum.header.leaderId === quorum.header.nodeId;
// Returns the leader's findings, from which the health report is made. They are empty if no leader has responded.
export const findingsOf = (overview) => overview.quorum?.dataPlane || {};
export const problemsOf = (overview) => overview.health?.problems || [];

// Shows the parts of `text` that are between backticks as code.
export const withCode = (text) => text.split('`').map((part, i) => (i % 2 === 1 ? el('code', {}, part) : part));

// Shows the labels that the server has given a broker, a topic or a tenant.
export const statusOf = ({status}) => separated(status.map(({text, level, count}) => {
  const label = count > 0 ? `${digits(count)} ${text}` : text;
  return LEVEL_STYLES.has(level) ? badge(LEVEL_STYLES.get(level), label) : label;
}), ' ');

// Shows the used percentage of a limit. It is a warning from the threshold of the alerts, and critical if `isFull`.
export function usageBar(percent, isFull = percent >= 100) {
  const text = isFull || percent >= 80 ? badge(isFull ? 'bad' : 'warn', `${percent}%`) : `${percent}%`;
  return bar(percent, 100, text, {optimum: '0', low: '79.5', high: isFull ? '79.5' : '100'});
}

export function bannerOf(overview) {
  const {health} = overview;
  if (overview.waiting) {
    return {style: 'warn', title: 'This controller has not joined a cluster', lines: [overview.waiting]};
  }
  if (!health) {
    return {style: 'unknown', title: 'Health is unknown', lines: [`This controller did not report it. ${USE_CLI}`]};
  }
  const {quorum, data_plane: dataPlane} = health;
  const worst = [...STYLES.keys()].find((state) => state === quorum.state || state === dataPlane.state);
  const isLocal = overview.quorum && !isLeaderView(overview);
  return {
    style: STYLES.get(worst) || 'unknown',
    title: `Quorum ${quorum.state}, data plane ${dataPlane.state}`,
    lines: [`Quorum: ${quorum.summary}`, `Data plane: ${dataPlane.summary}`,
            isLocal && `No leader responded. The data below is from node ${number(overview.askedNodeId)} and may be out of date.`],
  };
}

export function staleBanner(ageMs, hasData) {
  return {
    style: 'unknown',
    title: `No response from this controller for ${duration(ageMs)}`,
    lines: [`The cluster's health is unknown. ${USE_CLI}`, hasData && 'The data below is out of date.'],
  };
}

export const bannerContent = ({title, lines}) =>
  [el('h1', {}, title), lines.filter(Boolean).map((line) => el('p', {}, withCode(line)))];

// `counts` is the response of /api/counts, or has `error` if that has failed.
export function countTiles(overview, counts) {
  const tile = (label, value, style, view, parameters = {}) => {
    const content = separated([el('strong', {class: style}, value), label], ' ');
    return el('li', {}, view ? link(view, parameters, content) : el('div', {}, content));
  };
  const known = (value) => (value === undefined ? NONE : digits(value));
  const topics = counts.listsTopics !== false && 'topics';
  // The overview omits zeros, and lacks its time if the controller could not read its metadata.
  const total = (value) => (overview.timeMs ? digits(value) : NONE);
  const faults = (label, value, style, parameters, view = topics) => tile(label, total(value), number(value) > 0 && style, view, parameters);
  const unserved = number(findingsOf(overview).unservedPartitionCount);
  const ofBrokers = [
    tile('Brokers', total(overview.brokerCount), '', 'brokers'),
    faults('Unavailable brokers', overview.unavailableBrokerCount, 'bad', {}, 'brokers'),
    tile('Topics', known(counts.topicCount), '', topics),
    tile('Partitions', total(overview.partitionCount), '', topics),
    faults('Offline partitions', overview.leaderlessPartitionCount, 'bad', {filter: 'offline'}),
    unserved > 0 && tile('Not served', digits(unserved), 'bad', topics, {search: 'not served'}),
    faults('Under-replicated', overview.underReplicatedPartitionCount, 'warn', {filter: 'under-replicated'}),
    tile('Reassigning', known(counts.reassigningPartitionCount), '', !counts.restricted && 'reassignments'),
  ];
  return [
    tile('Fault tolerance', known(overview.health?.quorum.fault_tolerance)),
    (!overview.timeMs || number(overview.brokerCount) + number(overview.partitionCount) > 0) && ofBrokers,
    counts.tenantCount > 0 && tile('Tenants', digits(counts.tenantCount), '', 'tenants'),
    counts.entryCount > 0 && tile('Entries', digits(counts.entryCount), '', !counts.restricted && 'clients'),
    counts.sessionCount > 0 && tile('Sessions', digits(counts.sessionCount), '', !counts.restricted && 'sessions'),
  ];
}

// Names the parts of the overview that are missing, because they would otherwise look empty and healthy.
export const unreadNotices = (overview, counts) => [
  !overview.timeMs && notice('The totals of brokers and partitions could not be read, because the controller is busy.'),
  counts.error && notice(`The store, the tenants and the unhealthy brokers could not be read. ${counts.error}`),
];

// Returns a sentence for each list of the health report that has reached its limit.
function cutLists(overview, isRestricted) {
  const {tenantProblems = [], fillingNamespaces = [], fillingSessions = []} = findingsOf(overview);
  const cut = (lists, view, sort, hasView = !isRestricted) => lists.some((list) => list.length >= MAX_LISTED) &&
      summary(`At most ${MAX_LISTED} ${view} are listed for each problem. `, hasView && link(view, {sort}, `All ${view}`));
  return [cut(Object.values(Object.groupBy(tenantProblems, ({cause}) => cause)), 'tenants', 'used', true),
          cut([fillingNamespaces], 'namespaces', 'size'), cut([fillingSessions], 'sessions', 'entries')];
}

export function problemsSection(overview, isRestricted) {
  const item = ({severity, text = '', fix}) => el('li', {},
      badge(severity === 'critical' ? 'bad' : 'warn', severity),
      el('div', {}, withCode(text), fix && el('small', {}, withCode(fix))));
  const problems = problemsOf(overview);
  return problems.length > 0 && section('problems', 'Problems', cutLists(overview, isRestricted), el('ul', {}, problems.map(item)));
}
