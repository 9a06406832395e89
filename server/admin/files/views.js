// Defines the views. Each has its tab, its title, the URLs that it needs and a function that renders their responses.
import {balanceSection, loadSection, moveColumns} from './balance.js';
import {brokerSection, brokersSections, unhealthyBrokersSection} from './brokers.js';
import {changesSection} from './changes.js';
import {locksSection, namespacesSection, sessionsSection, storeSection, subscribersSection} from './clients.js';
import {controllersSection} from './controllers.js';
import {withQuery} from './route.js';
import {problemsSection} from './status.js';
import {firstTenantsSections, tenantSections, tenantsSection} from './tenants.js';
import {reassignmentsSection, topicSections, topicsSection, unhealthyPartitionsSection} from './topics.js';

export const TABS = [['overview', 'Overview'], ['topics', 'Topics'], ['brokers', 'Brokers'], ['reassignments', 'Reassignments'],
                     ['clients', 'Clients'], ['tenants', 'Tenants']];

export const VIEWS = new Map(Object.entries({
  overview: {
    tab: 'overview',
    title: () => 'Overview',
    urls: () => [],
    render: (_, {overview, counts}) => [
      problemsSection(overview),
      overview.quorum && [unhealthyBrokersSection(overview), unhealthyPartitionsSection(overview, counts.restricted),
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
  locks: {
    tab: 'clients',
    title: () => 'Locks',
    search: 'Search locks by name or holder',
    urls: ({search, sort, from}) => [withQuery('/api/locks', {search, sort, from})],
    render: ([page], {route}) => locksSection(page, route),
  },
  sessions: {
    tab: 'clients',
    title: () => 'Sessions',
    search: 'Search sessions by ID, description or principal',
    urls: ({search, sort, from}) => [withQuery('/api/sessions', {search, sort, from})],
    render: ([page], {route}) => sessionsSection(page, route),
  },
  tenants: {
    tab: 'tenants',
    title: () => 'Tenants',
    search: 'Search tenants by name',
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
    search: 'Search topics by name',
    urls: ({search, filter, from}) => [withQuery('/api/topics', {search, filter, from})],
    render: ([page], {route}) => topicsSection('Topics', page, route),
  },
  topic: {
    tab: 'topics',
    title: ({name}) => `Topic ${name}`,
    urls: ({name, filter, from}) => [withQuery('/api/topic', {name, filter, from})],
    render: ([topic], {route}) => topicSections(topic, route),
  },
  brokers: {
    tab: 'brokers',
    title: () => 'Brokers',
    search: 'Search brokers by ID, name, host or rack',
    urls: ({search, sort, from}) => [withQuery('/api/brokers', {search, sort, from})],
    render: ([page], {route, overview}) => brokersSections(page, route, overview),
  },
  broker: {
    tab: 'brokers',
    title: ({id}) => `Broker ${id}`,
    urls: ({id, filter, from}, counts) => [withQuery('/api/broker', {id}),
                                           ...(counts.listsTopics === false ? [] : [withQuery('/api/topics', {broker: id, filter, from})])],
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
