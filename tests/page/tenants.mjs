// The tests of the store's summary and of the tenants. They use page_test.mjs's browser.
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';

import {Cluster} from './cluster.mjs';

const base64 = (text) => Buffer.from(text).toString('base64');

async function checkClientSearch(node, page, {sees, go, request}) {
  await go('clients');
  await sees('#locks', /scheduler/);
  await page.getByRole('searchbox').fill('no such name');
  await sees('#locks', /Nothing matches/);
  await sees('#sessions', /Nothing matches/);
  await go('locks?search=SCHED&sort=newest');
  await sees('#locks tbody', /^scheduler/);
  assert.equal((await request(node, {path: '/api/locks?sort=x'})).status, 400);
}

async function checkTraffic(node, page, {sees, go, inspectBothWidths}) {
  await fetch(`http://${node.etcd}/v3/watch`, {method: 'POST', body: JSON.stringify({create_request: {key: base64('k')}})});
  await sees('#traffic tbody', new RegExp(`^1\\s+http://${node.etcd}\\s.*\\s1$`));
  await sees('#traffic dl', /Calls\s+[\d.]+\/s, peak [\d.]+\/s\s+2 min ago\s+now/);
  const line = page.locator('#traffic path').first();
  await page.locator('#traffic path[d*="L"]').first().waitFor();
  await page.clock.setSystemTime(Date.now() + 60_000);  // as if the viewer had been away
  await page.waitForFunction(() => /L.*M/.test(document.querySelector('#traffic path').getAttribute('d')));
  const [, before, after] = (await line.getAttribute('d')).match(/.*L([\d.]+) [\d.]+M([\d.]+)/);
  assert.ok(after - before > 110, `the gap reaches from ${before} to ${after} of 240`);
  assert.match(await page.title(), /^Tenant shop – Quorum healthy, data plane degraded/);
  await inspectBothWidths('tenant');
  await go('overview');
  await sees('#counts', /^0\s+Fault tolerance\s+1\s+Tenants\s+2\s+Entries\s+1\s+Sessions$/);
  await sees('#problems', /Tenant shop has used 85%/);
  await sees('#tenants', new RegExp(`without a port of their own are at http://${node.etcd}`));
  await fetch(`http://${node.etcd}/v3/kv/range`, {method: 'POST', body: JSON.stringify({key: base64('k')})});
  await sees('#busiest tbody', /^shop\s+100%/);
}

async function checkNavigation(cluster, page, {sees, follow, go}) {
  await page.setViewportSize({width: 1100, height: 300});
  const all = page.getByRole('link', {name: 'All 11 tenants'});
  await all.scrollIntoViewIfNeeded();
  const position = await page.evaluate(() => window.scrollY);
  await all.click();
  await sees('#tenants', /team-9/);
  await page.goBack();
  await sees('#tenants', /All 11 tenants/);
  await page.waitForFunction((y) => y > 0 && Math.abs(window.scrollY - y) < 2, position);

  await cluster.ctl('tenant', 'create', 'alpha');
  await go('tenants');
  await sees('#tenants tbody', /^alpha/);
  await follow('#tenants', 'fullest');
  await sees('#tenants tbody', /^shop[^]*alpha/);
  await page.getByRole('searchbox').fill('M-7');
  await sees('#tenants tbody', /^team-7[^]{1,80}$/);
}

export async function testTenants(programs, browser) {
  const {show, sees, follow, go, request, inspectBothWidths} = browser;
  const cluster = await Cluster.start(programs, 1, {flags: ({etcd}) => ['--etcd-listener', etcd]});
  try {
    const [node] = cluster.nodes;
    await cluster.ctl('entry', 'put', 'greeting', 'hello');
    cluster.spawn('holder', 'kvorumctl', '--endpoints', cluster.endpoints, 'elect', 'scheduler', 'me');
    const page = await show(node);
    await sees('#store', /Entries\s+2 of 1,000,000\s+Size\s+\d+\sB of 256\sMiB\s+Used\s+0%\s+Sessions\s+1/);
    await checkClientSearch(node, page, browser);
    await follow('#tabs', 'Tenants');
    await sees('#tenants', /There are no tenants/);

    const password = path.join(cluster.directory, 'password');
    fs.writeFileSync(password, 'sesame');
    await cluster.ctl('tenant', 'create', 'shop', '--principal', 'User:ANONYMOUS', '--max-bytes', '1MiB');
    await cluster.ctl('tenant', 'bind', 'shop', '--principal', 'User:<b>audit', '--read-only', '--password-file', password,
                      '--allow-anonymous');
    const put = await fetch(`http://${node.etcd}/v3/kv/put`, {
      method: 'POST', body: JSON.stringify({key: base64('hidden-key'), value: base64('hidden-value'.repeat(75_000))})});
    assert.equal(put.status, 200, await put.text());
    await sees('#tenants tbody', /^shop\s+serving filling strangers can write\s+\d+%\s+1\s+879\sKiB of 1\.0\sMiB\s.*\s0\s+85%$/);
    await follow('#tenants', 'shop');
    await sees('#tenant', /Revision\s+2\s+Compacted at\s+–\s+Keys\s+1\s[^]*Leases\s+0 of 100,000/);
    await sees('#bindings tbody', /^User:<b>audit\s+read\s+yes\s+User:ANONYMOUS\s+read, write\s+no$/);
    await checkTraffic(node, page, browser);
    for (const route of ['/api/overview', '/api/counts', '/api/tenants', '/api/tenant?name=shop']) {
      const {status, body} = await request(node, {path: route});
      assert.equal(status, 200);
      assert.doesNotMatch(body, new RegExp(`hidden|${base64('hidden')}|salt|secret|stored_?key`, 'i'), route);
    }

    await cluster.ctl('tenant', 'unbind', 'shop', '--principal', 'User:ANONYMOUS');  // it could not share its port
    for (let i = 0; i < 10; i++) {
      await cluster.ctl('tenant', 'create', `team-${i}`);
    }
    await go('overview');
    await sees('#tenants', /shop[^]*85%[^]*team-3[^]*All 11 tenants/);
    await sees('#changes', /keys of tenants are not listed[^]*tenant team-9 \(create/);
    await inspectBothWidths('tenants');
    await checkNavigation(cluster, page, browser);
    await cluster.ctl('tenant', 'delete', 'shop', '--yes');
    await go('tenant?name=shop');
    await sees('#view', /^There is no such tenant/);
  } finally {
    await cluster.stop();
  }
}

async function checkFullTenants(page, {sees, follow, go, inspectBothWidths}, url) {
  const value = base64('v'.repeat(1_020_000));
  await sees('#tenants tbody', /own\s+http:\S+\s+serving\s/);
  const put = await fetch(`${url}/v3/kv/put`, {method: 'POST', body: JSON.stringify({key: base64('k'), value})});
  assert.equal(put.status, 200, await put.text());
  await sees('#tenants tbody', /^own\s+\S+\s+serving full strangers can write\s[^\n]*97%/);
  assert.equal(await page.locator('#tenants tbody tr').first().locator('td:last-child .badge.bad').count(), 1);
  assert.ok(await page.locator('#tenants meter').first().evaluate(({value: used, high, optimum}) => used > high && optimum === 0));
  await inspectBothWidths('tenant-full');

  await page.route('**/api/overview', async (route) => {
    const json = await (await route.fetch()).json();
    json.quorum.dataPlane.tenantProblems = Array(10).fill(json.quorum.dataPlane.tenantProblems[0]);
    await route.fulfill({json});
  });
  await sees('#problems', /At most 10 tenants are listed for each problem/);
  await page.unrouteAll({behavior: 'wait'});
  await go('overview');
  await follow('#tabs', 'Tenants');
  await page.getByRole('searchbox').fill('full');
  await sees('#tenants tbody', /^own\s+\S+\s[^\n]*$/);
}

// Restores the cluster's only controller from a backup, without an etcd listener.
async function restore(cluster) {
  const [node] = cluster.nodes;
  const backup = path.join(cluster.directory, 'backup');
  await cluster.ctl('backup', 'save', backup);
  await cluster.kill('controller-1');
  cluster.spawn('restored', 'kvorumd', 'run', '--node-id', '1', '--data-dir', path.join(cluster.directory, 'restored'),
                '--client-listener', node.client, '--controller-listener', node.controller, '--http-listener', node.http);
  await cluster.ctl('cluster', 'init', '--from-backup', backup);
}

export function testTenantStates(programs, browser) {
  const {show, sees, go} = browser;
  const portOf = ({sparePort}) => String(sparePort);
  const flags = (node) => ['--etcd-listener', node.etcd, '--etcd-tenant-ports', `${portOf(node)}-${portOf(node)}`];
  return Cluster.run(programs, 1, {flags}, async (cluster) => {
    const [node] = cluster.nodes;
    const password = path.join(cluster.directory, 'password');
    fs.writeFileSync(password, 'sesame');
    await cluster.ctl('tenant', 'create', 'own', '--port', portOf(node), '--principal', 'User:ANONYMOUS', '--max-bytes', '1MiB');
    await cluster.ctl('tenant', 'create', 'shared', '--principal', 'User:app', '--password-file', password);
    const page = await show(node);
    const url = `http://127.0.0.1:${portOf(node)}`;
    await sees('#tenants tbody', new RegExp(`^own\\s+${url}\\s[^]*shared\\s+serving\\s`));
    await sees('#banner', /2 of 2 tenants are serving/);
    await checkFullTenants(page, browser, url);

    await restore(cluster);
    await go('tenant?name=shared');
    await sees('#tenant', /Status\s+not resumed no etcd listener\s+Revision/, 30_000);
    await cluster.ctl('cluster', 'resume');
    await sees('#tenant', /Status\s+no etcd listener\s+Revision/, 30_000);
    await sees('#traffic', /No controller has an etcd listener/);
    await sees('#banner', /0 of 2 tenants are serving/);
  });
}
