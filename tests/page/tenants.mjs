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
  await sees('#traffic dl', /Calls\s+[\d.]+\/s, peak [\d.]+\/s\s+[▁-█]{2}/);
  assert.match(await page.title(), /^Tenant shop – Quorum healthy, data plane degraded/);
  await inspectBothWidths('tenant');
  await go('overview');
  await sees('#counts', /^0\s+Fault tolerance\s+1\s+Tenants\s+2\s+Entries\s+1\s+Sessions$/);
  await sees('#problems', /Tenant shop has used 85%/);
  await sees('#tenants', new RegExp(`etcd clients connect to http://${node.etcd}`));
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
  await sees('#tenants tbody', /^team-7[^]{1,70}$/);
}

// `show(node)` opens and returns the page on which the other functions work.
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
    await sees('#tenants tbody', /^shop\s+\d+%\s+1\s+879\sKiB of 1\.0\sMiB\s.*\s0\s+85%$/);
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
