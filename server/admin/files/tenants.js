// Renders the tenants, each of which is a private etcd.
import {badge, el, facts, section, separated, styled, summary, table} from './dom.js';
import {NONE, bytes, count, digits, limited, use} from './format.js';
import {rate} from './placement.js';
import {link, pager, sorter} from './route.js';
import {usageBar, withCode} from './status.js';

const CHART_SAMPLES = 40;
const BLOCKS = '▁▂▃▄▅▆▇█';

let charted = {name: '', samples: []};  // the responses for the tenant that was shown last

const stateBadge = ({state}) => state !== 'TENANT_STATE_SERVING' && badge('warn', state.replace('TENANT_STATE_', '').toLowerCase());
const sizeText = ({sizeBytes, maxSizeBytes}) => limited(bytes, sizeBytes, maxSizeBytes);
const historyText = ({historyBytes, maxHistoryBytes}) => limited(bytes, historyBytes, maxHistoryBytes);
const usedBar = ({sizeBytes, maxSizeBytes}) => usageBar(use(sizeBytes, maxSizeBytes));
const byteRate = (value) => `${bytes(value)}/s`;

const NAME_COLUMN = ['Tenant', 'name', (tenant) => [link('tenant', {name: tenant.name}, tenant.name), ' ', stateBadge(tenant)]];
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
        etcdMembers.length > 0 && summary('etcd clients connect to ', separated(etcdMembers.map(({url}) => styled('name', url)), ', ')),
        table([NAME_COLUMN, ...SIZE_COLUMNS], tenants),
        tenants.length < tenantCount && summary(link('tenants', {}, `All ${count(tenantCount, 'tenant')}`))),
    busy.length > 0 && section('busiest', 'Busiest tenants', table([NAME_COLUMN, WORK_COLUMN, ...TRAFFIC_COLUMNS], busy)),
  ];
}

export function tenantsSection(page, route) {
  const orders = [['', 'by name'], ['used', 'fullest'], ['size', 'largest'], ['work', 'busiest']];
  const empty = route.parameters.search ? 'No tenants match.' : 'There are no tenants. Create a private etcd with `kvorumctl tenant create`.';
  return section('tenants', 'Tenants', sorter('tenants', route, orders, page),
      table([NAME_COLUMN, WORK_COLUMN, ...SIZE_COLUMNS], page.tenants) || summary(withCode(empty)),
      pager(route, page.next));
}

// Shows the present value of a rate, and a chart of the values since the page was opened.
function chart(field, format) {
  const values = charted.samples.map((sample) => sample[field]);
  const peak = Math.max(...values);
  const blocks = values.map((value) => BLOCKS[peak > 0 ? Math.round((BLOCKS.length - 1) * value / peak) : 0]);
  return [`${format(values.at(-1))}, peak ${format(peak)}`, el('span', {class: 'chart', 'aria-hidden': 'true'}, blocks.join(''))];
}

function trafficSection(tenant) {
  charted = {name: tenant.name, samples: [...(charted.name === tenant.name ? charted.samples : []), tenant].slice(-CHART_SAMPLES)};
  const ifAnswered = ([title, style, cell]) => [title, style, (member) => (member.answers ? cell(member) : NONE)];
  return section('traffic', 'Traffic',
      facts([['Calls', chart('callRate', rate)], ['Received', chart('receivedRate', byteRate)], ['Sent', chart('sentRate', byteRate)]]),
      table([
        ['Node', '', ({nodeId, answers}) => [nodeId, !answers && [' ', badge('warn', 'no answer')]]],
        ['Endpoint', 'name', ({url}) => url || NONE],
        ...TRAFFIC_COLUMNS.map(ifAnswered),
      ], tenant.members));
}

export function tenantSections(tenant) {
  return [
    section('tenant', ['Tenant ', tenant.name, ' ', stateBadge(tenant)], facts([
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
