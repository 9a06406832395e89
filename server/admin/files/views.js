// Defines the views. Each has its tab, its title, the URLs that it needs and a function that renders their responses.
import {balanceSection, loadSection, moveColumns} from './balance.js';
import {brokerSection, brokersSections, unhealthyBrokersSection} from './brokers.js';
import {changesSection} from './changes.js';
import {lockSections, locksSection, namespaceSections, namespacesSection, sessionSections, sessionsSection, storeSection,
        subscribersSection} from './clients.js';
import {controllersSection} from './controllers.js';
import {withQuery} from './route.js';
import {problemsSection, unreadNotices} from './status.js';
import {firstTenantsSections, tenantSections, tenantsSection} from './tenants.js';
import {reassignmentsSection, topicSections, topicsSection, unhealthyPartitionsSection, unservedPartitionsSection} from './topics.js';

export const TABS = [['overview', 'Overview'], ['topics', 'Topics'], ['brokers', 'Brokers'], ['reassignments', 'Reassignments'],
                     ['clients', 'Clients'], ['tenants', 'Tenants']];

export const VIEWS = new Map(Object.entries({
  overview: {
    tab: 'overview',
    title: () => 'Overview',
    urls: () => [],
    render: (_, {overview, counts}) => [
      problemsSection(overview, counts.restricted),
      overview.quorum && [unreadNotices(overview, counts), unhealthyBrokersSection(overview, counts),
                          unhealthyPartitionsSection(overview, counts.restricted), unservedPartitionsSection(overview, counts.listsTopics),
                          controllersSection(overview), storeSection(counts), firstTenantsSections(counts), changesSection(overview)],
    ],
  },
  clients: {
    tab: 'clients',
    title: () => 'Clients',
    search: 'Search namespaces, locks and sessions',
    urls: ({search}) => [...['/api/namespaces', '/api/locks', '/api/sessions'].map((path) => withQuery(path, {search})), '/api/subscribers'],
    render: ([store, locks, sessions, subscribers], {route}) =>
      [namespacesSection(store, route), locksSection(locks, route), sessionsSection(sessions, route), subscribersSection(subscribers)],
  },
  namespaces: {
    tab: 'clients',
    title: () => 'Namespaces',
    search: 'Search namespaces by name',
    urls: ({search, sort, from}) => [withQuery('/api/namespaces', {search, sort, from})],
    render: ([page], {route}) => namespacesSection(page, route),
  },
  namespace: {
    tab: 'clients',
    title: ({name}) => `Namespace ${name || '(default)'}`,
    urls: ({name, from}) => [withQuery('/api/namespace', {name, from})],
    render: ([namespace], {route}) => namespaceSections(namespace, route),
  },
  locks: {
    tab: 'clients',
    title: () => 'Locks',
    search: 'Search locks by name, namespace, holder or token',
    urls: ({search, sort, from}) => [withQuery('/api/locks', {search, sort, from})],
    render: ([page], {route}) => locksSection(page, route),
  },
  lock: {
    tab: 'clients',
    title: ({key}) => `Lock ${key}`,
    urls: ({namespace, key, from}) => [withQuery('/api/lock', {namespace, key, from})],
    render: ([lock], {route}) => lockSections(lock, route),
  },
  sessions: {
    tab: 'clients',
    title: () => 'Sessions',
    search: 'Search sessions by ID, description, principal or awaited lock',
    urls: ({search, sort, from}) => [withQuery('/api/sessions', {search, sort, from})],
    render: ([page], {route}) => sessionsSection(page, route),
  },
  session: {
    tab: 'clients',
    title: ({id}) => `Session ${id}`,
    urls: ({id, from}) => [withQuery('/api/session', {id, from})],
    render: ([session], {route}) => sessionSections(session, route),
  },
  tenants: {
    tab: 'tenants',
    title: () => 'Tenants',
    search: 'Search tenants by name, status or address',
    urls: ({search, sort, from}) => [withQuery('/api/tenants', {search, sort, from})],
    render: ([page], {route}) => tenantsSection(page, route),
  },
  tenant: {
    tab: 'tenants',
    title: ({name}) => `Tenant ${name}`,
    urls: ({name}) => [withQuery('/api/tenant', {name})],
    render: ([tenant]) => tenantSections(tenant),
  },
  topics: {
    tab: 'topics',
    title: () => 'Topics',
    search: 'Search topics by name or status',
    urls: ({search, filter, sort, from}) => [withQuery('/api/topics', {search, filter, sort, from})],
    render: ([page], {route}) => topicsSection('Topics', page, route),
  },
  topic: {
    tab: 'topics',
    title: ({name}) => `Topic ${name}`,
    urls: ({name, filter, from}) => [withQuery('/api/topic', {name, filter, from})],
    render: ([topic], {route, overview}) => topicSections(topic, route, overview),
  },
  brokers: {
    tab: 'brokers',
    title: () => 'Brokers',
    search: 'Search brokers by ID, name, state, host or rack',
    urls: ({search, sort, from}) => [withQuery('/api/brokers', {search, sort, from})],
    render: ([page], {route, overview, counts}) => brokersSections(page, route, overview, counts),
  },
  broker: {
    tab: 'brokers',
    title: ({id}) => `Broker ${id}`,
    urls: ({id, filter, sort, from}, counts) => [
      withQuery('/api/broker', {id}),
      ...(counts.listsTopics === false ? [] : [withQuery('/api/topics', {broker: id, filter, sort, from})]),
    ],
    render: ([broker, page], {route, overview}) =>
      [brokerSection(broker, overview), page && topicsSection('Topics on this broker', page, route)],
  },
  reassignments: {
    tab: 'reassignments',
    title: () => 'Reassignments',
    urls: ({from}, counts) => (counts.restricted ? [] : [withQuery('/api/reassignments', {from})]),
    render: ([page], {route, overview, counts}) => [balanceSection(overview, counts.restricted),
                                                    reassignmentsSection(page, route, moveColumns(overview)), loadSection(overview)],
  },
}));
