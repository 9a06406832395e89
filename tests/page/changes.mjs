// Checks the recent changes, and the parts that could not be read. It uses page_test.mjs's browser.
import assert from 'node:assert/strict';

import {Cluster} from './cluster.mjs';

const base64 = (text) => Buffer.from(text).toString('base64');

export function testChanges(programs, {show, sees}) {
  return Cluster.run(programs, 1, {}, async (cluster) => {
    await cluster.ctl('topic', 'create', 'dozen', '--exclusive', '--partitions', '12');
    await cluster.ctl('topic', 'create', 'wide', '--exclusive', '--partitions', '150');
    await cluster.ctl('entry', 'limit', '--namespace', 'app', '--max-entries', '5');
    const page = await show(cluster.nodes[0]);
    await sees('#changes', /created 12 partitions of dozen/);
    await sees('#changes', /created at least 100 partitions of wide and 50 more changes/);
    await sees('#changes', /set limits of namespace app/);
    assert.doesNotMatch(await page.innerText('#changes'), /incomplete/);
  });
}

export function testUnreadViews(programs, {show, sees, inspectBothWidths}) {
  return Cluster.run(programs, 1, {flags: ({etcd}) => ['--etcd-listener', etcd]}, async (cluster) => {
    const [node] = cluster.nodes;
    await cluster.ctl('tenant', 'create', 'shop', '--principal', 'User:ANONYMOUS');
    const page = await show(node);
    await sees('#changes', /tenant shop \(create/);
    for (let i = 0; i < 11; i++) {
      const body = JSON.stringify({key: base64(`key-${i}`), value: base64('v'.repeat(1_000_000))});
      assert.equal((await fetch(`http://${node.etcd}/v3/kv/put`, {method: 'POST', body})).status, 200);
    }
    await sees('#changes', /The changes could not be read/);
    await cluster.ctl('entry', 'put', 'greeting', 'hello');
    await sees('#changes', /incomplete 1 commit[^]*set entry greeting/);

    // These are the responses of a controller whose event loop is busy.
    await page.route('**/api/counts', (route) => route.fulfill({status: 503, body: 'This controller is busy or stopping.'}));
    await page.route('**/api/overview', async (route) => route.fulfill({json: {...await (await route.fetch()).json(), timeMs: undefined}}));
    await sees('#view', /totals of brokers and partitions could not be read[^]*tenants and the unhealthy brokers could not be read. This controller is busy/);
    await sees('#counts', /–\s+Brokers\s+–\s+Unavailable brokers/);
    assert.equal(await page.locator('#tenants, #store').count(), 0);
    await inspectBothWidths('unread');
    await page.unrouteAll({behavior: 'wait'});
    await sees('#tenants', /shop/);
  });
}
