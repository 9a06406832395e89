// Renders the tenants, each of which is a private etcd.
import {badge, facts, section, summary, table} from './dom.js';
import {NONE, bytes, count, digits, limited, use} from './format.js';
import {link, pager} from './route.js';
import {usageBar, withCode} from './status.js';

const stateBadge = ({state}) => state !== 'TENANT_STATE_SERVING' && badge('warn', state.replace('TENANT_STATE_', '').toLowerCase());
const sizeText = ({sizeBytes, maxSizeBytes}) => limited(bytes, sizeBytes, maxSizeBytes);
const historyText = ({historyBytes, maxHistoryBytes}) => limited(bytes, historyBytes, maxHistoryBytes);
const usedBar = ({sizeBytes, maxSizeBytes}) => usageBar(use(sizeBytes, maxSizeBytes));

const tenantsTable = (tenants) => table([
  ['Tenant', 'name', (tenant) => [link('tenant', {name: tenant.name}, tenant.name), ' ', stateBadge(tenant)]],
  ['Keys', 'number', ({keyCount}) => digits(keyCount)],
  ['Size', 'wide number', sizeText],
  ['History', 'wide number', historyText],
  ['Leases', 'wide number', ({leaseCount}) => digits(leaseCount)],
  ['Used', 'number', usedBar],
], tenants);

// `counts` is the response of /api/counts, which has no names if authorization is on.
export function firstTenantsSection({tenantCount, tenants, next}) {
  return tenantCount > 0 && section('tenants', 'Tenants',
      tenants ? tenantsTable(tenants) : summary(withCode(`This cluster has ${count(tenantCount, 'tenant')}. Run \`kvorumctl tenant list\`.`)),
      next && summary(link('tenants', {}, `All ${count(tenantCount, 'tenant')}`)));
}

export function tenantsSection({tenants, next}, route) {
  return section('tenants', 'Tenants',
      tenantsTable(tenants) || summary(withCode('There are no tenants. Create a private etcd with `kvorumctl tenant create`.')),
      pager(route, next));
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
    section('bindings', 'Principals', table([
      ['Principal', 'name', ({principal}) => principal],
      ['Access', '', ({onlyRoles, readOnly}) => (onlyRoles ? 'by roles' : readOnly ? 'read' : 'read, write')],
      ['Password', '', ({hasPassword}) => (hasPassword ? 'yes' : 'no')],
    ], tenant.bindings) || summary(withCode('No client can use this tenant. Run `kvorumctl tenant bind`.'))),
  ];
}
