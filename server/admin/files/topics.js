// Renders topics, their partitions and reassignments.
import {badge, el, facts, note, section, separated, styled, summary, table} from './dom.js';
import {NONE, ago, count, digits, duration, number} from './format.js';
import {placementSections, rate} from './placement.js';
import {brokerLink, emptyText, href, link, pager, sorter, topicLink} from './route.js';
import {findingsOf, statusOf} from './status.js';

const MAX_UNHEALTHY = 10;  // rows on the overview, if the topic list can show the rest

// The value of the `filter` parameter, and its label.
const FILTERS = [['', 'all'], ['offline', 'offline'], ['under-min-isr', 'below min ISR'], ['under-replicated', 'under-replicated'],
                 ['reassigning', 'reassigning']];
const ORDERS = [['', 'by name'], ['partitions', 'most partitions'], ['replication', 'highest replication factor']];

const brokerLinks = (ids) => (ids.length === 0 ? NONE : separated(ids.map(brokerLink), ', '));
const leaderCell = ({leader}) => (number(leader) < 0 ? styled('bad', 'none') : brokerLink(number(leader)));
const badges = (items) => (items.some(Boolean) ? separated(items, ' ') : 'healthy');

function filters({view, parameters}) {
  const choice = ([filter, label]) => el('a', {
    href: href(view, {...parameters, filter, from: ''}),
    'aria-current': filter === (parameters.filter || '') && 'true',
  }, label);
  return el('nav', {class: 'filters', 'aria-label': 'Filter'}, FILTERS.map(choice));
}

function partitionStatus(partition) {
  return [badges([
    partition.leader < 0 && badge('bad', 'offline'),
    partition.underMinIsr && badge('bad', 'below min ISR'),
    partition.underReplicated && badge('warn', 'under-replicated'),
    partition.adding.length + partition.removing.length > 0 && badge('info', 'reassigning'),
  ]), note(partition.elr.length > 0 && ['Eligible leaders: ', brokerLinks(partition.elr)])];
}

export function topicsSection(title, page, route) {
  const {topics, next} = page;
  const {search, filter, id, from} = route.parameters;
  const isFiltered = search || filter || id || from;
  return section('topics', title, filters(route), sorter(route.view, route, ORDERS, page, 'topics'), table([
    ['Topic', 'name', ({name}) => link('topic', {name, filter}, name)],
    ['Partitions', 'number', (topic) => digits(topic.partitionCount)],
    ['Replication factor', 'number wide', (topic) => (topic.exclusive ? NONE : topic.replicationFactor)],
    ['Min ISR', 'number wide', (topic) => (topic.exclusive ? NONE : topic.minInsyncReplicas)],
    ['Status', '', statusOf],
  ], topics) || summary(emptyText(next, isFiltered ? 'No topics match.' : 'There are no topics.')), pager(route, next));
}

const REPLICA_COLUMNS = [
  ['Leader', '', leaderCell],
  ['Leader epoch', 'wide', (partition) => partition.leaderEpoch],
  ['Replicas', '', (partition) => brokerLinks(partition.replicas)],
  ['ISR', '', (partition) => brokerLinks(partition.isr)],
  ['Status', '', partitionStatus],
];

function ownerState({ownerId, ownerState: state, nextOwnerName, isUnserved}) {
  const isNormal = state === 'open' || state === 'claimed';
  return [isNormal ? state : badge(ownerId < 0 ? 'bad' : 'warn', state), isUnserved && [' ', badge('bad', 'not served')],
          note(nextOwnerName && `Moving to ${nextOwnerName}`)];
}

const OWNER_COLUMNS = [
  ['Owner', 'name', ({ownerId, ownerName}) => (ownerId < 0 ? NONE : link('broker', {id: ownerId}, ownerName))],
  ['State', '', ownerState],
  ['Token', 'wide', ({token}) => token || NONE],
  ['Last move', 'number', ({grantedMs}) => (grantedMs ? ago(Math.max(0, Date.now() - grantedMs)) : NONE)],
];

const LOAD_COLUMN = ['Load', 'number', ({load}) => (load === undefined ? NONE : rate(load))];
const STANDBY_COLUMN = ['Standby', 'name', ({standbyName, isStandbyPrepared}) =>
  [standbyName || NONE, note(standbyName && !isStandbyPrepared && 'Preparing')]];

const ownerColumns = ({hottest, hasStandbys}) =>
  [...OWNER_COLUMNS, hottest.length > 0 && LOAD_COLUMN, hasStandbys && STANDBY_COLUMN].filter(Boolean);

export function topicSections(topic, route, overview) {
  const unserved = (findingsOf(overview).unservedPartitions || []).filter((partition) => partition.topic === topic.name)
      .map(({partitionIndex}) => number(partitionIndex));
  const partitions = topic.partitions.map((partition) => ({...partition, isUnserved: unserved.includes(partition.partitionIndex)}));
  return [
    section('topic', `Topic ${topic.name}`, facts([
      ['Partitions', digits(topic.partitionCount)],
      ['Kind', topic.exclusive && 'exclusive'],
      ['Replication factor', !topic.exclusive && topic.replicationFactor],
      ['Min ISR', !topic.exclusive && topic.minInsyncReplicas],
      ['Status', statusOf(topic)],
      ['Topic ID', topic.topicId],
    ])),
    topic.exclusive && placementSections(topic),
    section('partitions', 'Partitions', filters(route), table([
      ['Partition', '', (partition) => partition.partitionIndex],
      ...(topic.exclusive ? ownerColumns(topic) : REPLICA_COLUMNS),
    ], partitions) || summary(emptyText(topic.next, 'No partitions match.')), pager(route, topic.next)),
  ];
}

export function reassignmentsSection(page, route, moreColumns) {
  if (!page) {
    return section('reassignments', 'Reassignments in progress', summary('They are not listed when authorization is on.'));
  }
  const {partitions, next} = page;
  const target = ({replicas, removing}) => replicas.filter((id) => !removing.includes(id));
  const inSync = (partition) => target(partition).filter((id) => partition.isr.includes(id));
  const empty = route.parameters.from ? 'There are no more reassignments.' : 'No reassignments are in progress.';
  return section('reassignments', 'Reassignments in progress', table([
    ['Topic', 'name', ({topic}) => topicLink(topic)],
    ['Partition', '', (partition) => partition.partitionIndex],
    ['Target replicas', 'wide', (partition) => brokerLinks(target(partition))],
    ['Adding', '', ({adding, removing}) => brokerLinks(adding.filter((id) => !removing.includes(id)))],
    ['Removing', '', (partition) => brokerLinks(partition.removing)],
    ['Target in sync', 'number', (partition) => `${inSync(partition).length} of ${target(partition).length}`],
    ...moreColumns,
  ], partitions) || summary(emptyText(next, empty)), pager(route, next));
}

// Lists the partitions of exclusive topics that have a node, but have not been open for longer than a lease.
export function unservedPartitionsSection(overview, listsTopics) {
  const {unservedPartitions: partitions = [], unservedPartitionCount: total} = findingsOf(overview);
  return partitions.length > 0 && section('unserved', 'Partitions that are not served',
      partitions.length < number(total) && summary(`Showing the first ${count(partitions.length, 'partition')}.`),
      table([
        ['Topic', 'name', ({topic}) => (listsTopics ? topicLink(topic) : topic)],
        ['Partition', '', (partition) => number(partition.partitionIndex)],
        listsTopics && ['Node', 'name', ({nodeName}) => nodeName || NONE],
        ['Not open for', 'number', ({durationMs}) => duration(number(durationMs))],
      ].filter(Boolean), partitions));
}

// Lists the offline and under-replicated partitions of /api/overview.
export function unhealthyPartitionsSection(overview, isRestricted) {
  const partitions = (overview.partitions || []).slice(0, isRestricted ? Infinity : MAX_UNHEALTHY);
  const total = Math.max(number(overview.leaderlessPartitionCount), number(overview.underReplicatedPartitionCount));
  return partitions.length > 0 && section('unhealthy', 'Unhealthy partitions',
      partitions.length < total && summary(`Showing the first ${count(partitions.length, 'partition')}, starting with offline ones.`),
      table([
        ['Topic', 'name', ({topic}) => (isRestricted ? topic : topicLink(topic))],
        ['Partition', '', (partition) => number(partition.partitionIndex)],
        ['Leader', '', leaderCell],
        ['Out of sync', '', (partition) => brokerLinks(partition.missing || [])],
      ], partitions));
}
