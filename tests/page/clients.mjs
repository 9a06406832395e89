// Checks the views of namespaces, locks and sessions. It uses page_test.mjs's browser.
import assert from 'node:assert/strict';

import {Cluster} from './cluster.mjs';

const KEY = 'jobs/<b>a&b=c</b> #1?';

async function checkSearch(page, {sees, go}, lock) {
  for (const [view, text] of [['locks', lock.description], ['locks', lock.token], ['locks', 'BILLING'], ['sessions', KEY]]) {
    await go(`${view}?search=no such text`);
    await sees(`#${view}`, /Nothing matches/);
    await page.getByRole('searchbox').fill(text);
    await sees(`#${view} tbody`, /a&b=c/);
  }
  await go('namespaces?search=default');
  await sees('#namespaces tbody', /^\(default\)[^\n]*$/);
}

export function testClients(programs, browser) {
  const {show, sees, follow, go, request, inspectBothWidths} = browser;
  return Cluster.run(programs, 1, {}, async (cluster) => {
    const [node] = cluster.nodes;
    const get = async (path) => JSON.parse((await request(node, {path})).body);
    const contend = (name) =>
      cluster.spawn(name, 'kvorumctl', '--endpoints', cluster.endpoints, 'elect', KEY, 'hidden', '--namespace', 'billing', '--ttl', '60s');
    await cluster.ctl('entry', 'put', 'greeting', 'hidden');
    contend('holder');
    const page = await show(node);
    await follow('#tabs', 'Clients');
    await follow('#locks', KEY);
    await sees('#waiters', /No session is waiting/);
    contend('first');
    await sees('#waiters tbody', /^[0-9a-f-]{36}/);
    const first = await page.locator('#waiters tbody a').innerText();
    contend('second');
    await sees('#waiters tbody', new RegExp(`^${first}[^]*[0-9a-f-]{36}`));
    await inspectBothWidths('lock');

    const {locks: [lock]} = await get('/api/locks');
    await follow('#waiters', first);
    await sees('#session', /Waiting for\s+jobs.<b>a&b=c/);
    await follow('#session', KEY);
    await follow('#lock', lock.sessionId);
    await sees('#namespaces tbody', /^billing\s+1$/);
    await inspectBothWidths('session');
    await follow('#locks', 'billing');
    await sees('#view', new RegExp(`^Namespace billing\\s+Entries\\s+1 of [^]*${lock.sessionId}[^]*${lock.token}$`));
    await inspectBothWidths('namespace');
    await follow('#tabs', 'Clients');
    await follow('#namespaces', '(default)');
    await sees('#view', /^Namespace \(default\)[^]*No locks are held/);
    await checkSearch(page, browser, lock);

    for (const path of [`/api/lock?namespace=billing&key=${encodeURIComponent(KEY)}`, `/api/session?id=${lock.sessionId}`,
                        '/api/namespace?name=billing']) {
      assert.doesNotMatch(JSON.stringify(await get(path)), /hidden/, path);
      assert.equal((await request(node, {path: `${path}&from=x`})).status, 400, path);
    }
    for (const [fragment, text] of [['lock?key=x', /^No session holds this lock/], ['session?id=x', /^This session is not open/],
                                    ['namespace?name=x', /^This namespace has no entries/]]) {
      await go(fragment);
      await sees('#view', text);
    }
  });
}
