// The tests of the store's summary and of the tenants. They use page_test.mjs's browser.
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';

import {Cluster} from './cluster.mjs';

const base64 = (text) => Buffer.from(text).toString('base64');

// `show(node)` opens the page on which the other functions work.
export async function testTenants(programs, {show, sees, follow, go, request, inspectBothWidths}) {
  const cluster = await Cluster.start(programs, 1, {flags: ({etcd}) => ['--etcd-listener', etcd]});
  try {
    const [node] = cluster.nodes;
    await cluster.ctl('entry', 'put', 'greeting', 'hello');
    cluster.spawn('holder', 'kvorumctl', '--endpoints', cluster.endpoints, 'elect', 'scheduler', 'me');
    await show(node);
    await sees('#store', /Entries\s+2 of 1,000,000\s+Size\s+\d+\sB of 256\sMiB\s+Used\s+0%\s+Sessions\s+1/);
    await follow('#tabs', 'Tenants');
    await sees('#tenants', /There are no tenants/);

    const password = path.join(cluster.directory, 'password');
    fs.writeFileSync(password, 'sesame');
    await cluster.ctl('tenant', 'create', 'shop', '--principal', 'User:ANONYMOUS', '--max-bytes', '1MiB');
    await cluster.ctl('tenant', 'bind', 'shop', '--principal', 'User:<b>audit', '--read-only', '--password-file', password);
    const put = await fetch(`http://${node.etcd}/v3/kv/put`, {
      method: 'POST', body: JSON.stringify({key: base64('hidden-key'), value: base64('hidden-value'.repeat(75_000))})});
    assert.equal(put.status, 200, await put.text());
    await sees('#tenants tbody', /^shop\s+1\s+879\sKiB of 1\.0\sMiB\s.*\s0\s+85%$/);
    await follow('#tenants', 'shop');
    await sees('#tenant', /Revision\s+2\s+Compacted at\s+–\s+Keys\s+1\s[^]*Leases\s+0 of 100,000/);
    await sees('#bindings tbody', /^User:<b>audit\s+read\s+yes\s+User:ANONYMOUS\s+read, write\s+no$/);
    await inspectBothWidths('tenant');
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
    await sees('#tenants', /shop[^]*85%[^]*team-8[^]*All 11 tenants/);
    await sees('#changes', /keys of tenants are not listed[^]*tenant team-9 \(create/);
    await inspectBothWidths('tenants');
    await follow('#tenants', 'All 11 tenants');
    await sees('#tenants', /team-9/);
    await cluster.ctl('tenant', 'delete', 'shop', '--yes');
    await go('tenant?name=shop');
    await sees('#view', /^There is no such tenant/);
  } finally {
    await cluster.stop();
  }
}
