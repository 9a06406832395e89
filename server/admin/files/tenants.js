// Renders the tenants, each of which is a private etcd.
import {chart, withSample} from './chart.js';
import {badge, facts, note, section, separated, styled, summary, table} from './dom.js';
import {NONE, bytes, count, digits, limited, use} from './format.js';
import {rate} from './placement.js';
import {link, pager, sorter} from './route.js';
import {statusOf, usageBar, withCode} from './status.js';

let charted = {name: '', samples: []};  // the responses for the tenant that was shown last

const sizeText = ({sizeBytes, maxSizeBytes}) => limited(bytes, sizeBytes, maxSizeBytes);
const historyText = ({historyBytes, maxHistoryBytes}) => limited(bytes, historyBytes, maxHistoryBytes);
const usedBar = ({sizeBytes, maxSizeBytes, status}) => usageBar(use(sizeBytes, maxSizeBytes), status.some(({text}) => text === 'full'));
const byteRate = (value) => `${bytes(value)}/s`;

const NAME_COLUMN = ['Tenant', 'name', ({name, ownUrl}) => [link('tenant', {name}, name), note(ownUrl)]];
const STATUS_COLUMN = ['Status', '', statusOf];
const WORK_COLUMN = ['Work', 'number', ({workShare}) => `${Math.round(100 * workShare)}%`];
const TRAFFIC_COLUMNS = [
  ['Calls', 'number', ({callRate}) => rate(callRate)],
  ['Received', 'wide number', ({receivedRate}) => byteRate(receivedRate)],
  ['Sent', 'wide number', ({sentRate}) => byteRate(sentRate)],
  ['Watches', 'number', ({watchCount}) => digits(watchCount)],
  ['Connections', 'wide number', ({connectionCount}) => digits(connectionCount)],
];
const SIZE_COLUMNS = [
  ['Keys', 'number', ({keyCount}) => digits(keyCount)],
  ['Size', 'wide number', sizeText],
  ['History', 'wide number', historyText],
  ['Leases', 'wide number', ({leaseCount}) => digits(leaseCount)],
  ['Used', 'number', usedBar],
];

// `counts` is the response of /api/counts, which has no addresses if authorization is on.
export function firstTenantsSections({tenantCount, tenants, busiestTenants, etcdMembers = []}) {
  if (!tenantCount) {
    return null;
  }
  const busy = busiestTenants.filter(({workShare}) => workShare > 0);
  return [
    section('tenants', 'Fullest tenants',
        etcdMembers.length > 0 && summary('Tenants without a port of their own are at ', separated(etcdMembers.map(({url}) => styled('name', url)), ', ')),
        table([NAME_COLUMN, STATUS_COLUMN, ...SIZE_COLUMNS], tenants),
        tenants.length < tenantCount && summary(link('tenants', {}, `All ${count(tenantCount, 'tenant')}`))),
    busy.length > 0 && section('busiest', 'Busiest tenants', table([NAME_COLUMN, WORK_COLUMN, ...TRAFFIC_COLUMNS], busy)),
  ];
}

export function tenantsSection(page, route) {
  const orders = [['', 'by name'], ['used', 'fullest'], ['size', 'largest'], ['work', 'busiest']];
  const empty = route.parameters.search ? 'No tenants match.' : 'There are no tenants. Create a private etcd with `kvorumctl tenant create`.';
  return section('tenants', 'Tenants', sorter('tenants', route, orders, page),
      table([NAME_COLUMN, STATUS_COLUMN, WORK_COLUMN, ...SIZE_COLUMNS], page.tenants) || summary(withCode(empty)),
      pager(route, page.next));
}

function ratesOf(tenant) {
  if (!tenant.members.some(({answers}) => answers)) {
    return summary(tenant.members.length > 0 ? 'The traffic could not be read.' : 'No controller has an etcd listener.');
  }
  const samples = withSample(charted.name === tenant.name ? charted.samples : [], {...tenant, timeMs: Date.now()});
  charted = {name: tenant.name, samples};
  return facts([['Calls', chart(samples, 'callRate', rate)], ['Received', chart(samples, 'receivedRate', byteRate)],
                ['Sent', chart(samples, 'sentRate', byteRate)]]);
}

function trafficSection(tenant) {
  const ifAnswered = ([title, style, cell]) => [title, style, (member) => (member.answers ? cell(member) : NONE)];
  return section('traffic', 'Traffic', ratesOf(tenant),
      table([
        ['Node', '', ({nodeId, answers}) => [nodeId, !answers && [' ', badge('warn', 'no answer')]]],
        ['Endpoint', 'name', ({url}) => url || NONE],
        ...TRAFFIC_COLUMNS.map(ifAnswered),
      ], tenant.members));
}

export function tenantSections(tenant) {
  return [
    section('tenant', `Tenant ${tenant.name}`, facts([
      ['Status', statusOf(tenant)],
      ['Revision', tenant.revision],
      ['Compacted at', tenant.compactedRevision || NONE],
      ['Keys', digits(tenant.keyCount)],
      ['Size', sizeText(tenant)],
      ['Used', usedBar(tenant)],
      ['History', historyText(tenant)],
      ['Leases', limited(digits, tenant.leaseCount, tenant.maxLeaseCount)],
    ])),
    trafficSection(tenant),
    tenant.bindings && section('bindings', 'Principals', table([
      ['Principal', 'name', ({principal}) => principal],
      ['Access', '', ({onlyRoles, readOnly}) => (onlyRoles ? 'by roles' : readOnly ? 'read' : 'read, write')],
      ['Password', '', ({hasPassword}) => (hasPassword ? 'yes' : 'no')],
    ], tenant.bindings) || summary(withCode('No client can use this tenant. Run `kvorumctl tenant bind`.'))),
  ];
}
