// Renders the banner, the counts and the problems. The server computes health, and this file only displays it.
import {badge, bar, el, section, separated} from './dom.js';
import {NONE, digits, duration, number} from './format.js';
import {link} from './route.js';

// The CSS class of each state. The banner takes the first class that applies.
const STYLES = new Map([['unavailable', 'bad'], ['degraded', 'warn'], ['unknown', 'unknown'], ['healthy', 'good']]);
const USE_CLI = 'Open the web UI on another controller, or run `kvorumctl status`.';

export const isLeaderView = ({quorum}) => Boolean(quorum) && quorum.header.leaderId === quorum.header.nodeId;
export const problemsOf = (overview) => overview.health?.problems || [];

// Shows the parts of `text` that are between backticks as code.
export const withCode = (text) => text.split('`').map((part, i) => (i % 2 === 1 ? el('code', {}, part) : part));

// Shows the used percentage of a limit, and highlights it from the threshold of the alerts.
export const usageBar = (percent) => bar(percent, 100, percent >= 80 ? badge('warn', `${percent}%`) : `${percent}%`);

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

// `counts` is the response of /api/counts, or empty if there is none.
export function countTiles(overview, counts) {
  const tile = (label, value, style, view, parameters = {}) => {
    const content = separated([el('strong', {class: style}, value), label], ' ');
    return el('li', {}, view ? link(view, parameters, content) : el('div', {}, content));
  };
  const known = (value) => (value === undefined ? NONE : digits(value));
  const topics = counts.listsTopics !== false && 'topics';
  const faults = (label, value, style, filter) => tile(label, digits(value), number(value) > 0 && style, topics, {filter});
  const unavailable = number(overview.unavailableBrokerCount);
  const ofBrokers = [
    tile('Brokers', digits(overview.brokerCount), '', 'brokers'),
    tile('Unavailable brokers', digits(unavailable), unavailable > 0 && 'bad', 'brokers'),
    tile('Topics', known(counts.topicCount), '', topics),
    tile('Partitions', digits(overview.partitionCount), '', topics),
    faults('Offline partitions', overview.leaderlessPartitionCount, 'bad', 'offline'),
    faults('Under-replicated', overview.underReplicatedPartitionCount, 'warn', 'under-replicated'),
    tile('Reassigning', known(counts.reassigningPartitionCount), '', !counts.restricted && 'reassignments'),
  ];
  return [
    tile('Fault tolerance', known(overview.health?.quorum.fault_tolerance)),
    number(overview.brokerCount) + number(overview.partitionCount) > 0 && ofBrokers,
    counts.tenantCount > 0 && tile('Tenants', digits(counts.tenantCount), '', 'tenants'),
    counts.entryCount > 0 && tile('Entries', digits(counts.entryCount), '', !counts.restricted && 'clients'),
    counts.sessionCount > 0 && tile('Sessions', digits(counts.sessionCount), '', !counts.restricted && 'sessions'),
  ];
}

export function problemsSection(overview) {
  const item = ({severity, text = '', fix}) => el('li', {},
      badge(severity === 'critical' ? 'bad' : 'warn', severity),
      el('div', {}, withCode(text), fix && el('small', {}, withCode(fix))));
  const problems = problemsOf(overview);
  return problems.length > 0 && section('problems', 'Problems', el('ul', {}, problems.map(item)));
}
