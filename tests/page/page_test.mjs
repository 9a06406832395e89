#!/usr/bin/env node
// Tests the web UI in a real browser against real controllers.
//
// Usage: page_test.mjs BIN_DIR WORK_DIR     WORK_DIR keeps npm's packages, and gets the screenshots
// Needs Debian's chromium, or CHROMIUM, and npm's registry the first time; else it is skipped (77).
import assert from 'node:assert/strict';
import fs from 'node:fs';
import http from 'node:http';
import path from 'node:path';
import {after, before, test} from 'node:test';
import {setTimeout} from 'node:timers/promises';
import {fileURLToPath} from 'node:url';

import {BrokerFleet} from './broker_fleet.mjs';
import {testChanges, testUnreadViews} from './changes.mjs';
import {testClients} from './clients.mjs';
import {Cluster} from './cluster.mjs';
import {checkNamedNodes, checkUnassignedTopic} from './exclusive.mjs';
import {testDrainedBroker, testUnservedPartition} from './health.mjs';
import {browseManyBrokers, browseManyTopics, createTopics, topicName} from './large.mjs';
import {loadPrerequisites} from './prerequisites.mjs';
import {checkRestrictedViews} from './secured.mjs';
import {testTenantStates, testTenants} from './tenants.mjs';

const MARKUP = '<img src="http://192.0.2.1/x" onerror="alert(1)"><script>alert(2)</script>';
const FLAGS = ['--disable-quic', '--no-first-run', '--disable-background-networking', '--disable-component-update',
               '--disable-sync'];

const [programs, work] = process.argv.slice(2);
const here = path.dirname(fileURLToPath(import.meta.url));
const sources = path.join(here, '../../server/admin/files');

const {axe, chromium, executablePath} = loadPrerequisites(work);
let browser;
let cluster;
let page;
const strangers = [];  // unexpected activity of the page

before(async () => {
  cluster = await Cluster.start(programs, 3);
  await cluster.ctl('status', '--until-tolerates', '1');
  cluster.startBroker(1);
  cluster.startBroker(2);
  browser = await chromium.launch({executablePath, args: FLAGS});
});

after(async () => {
  await browser?.close();
  await cluster?.stop();
});

async function open(node, options = {viewport: {width: 1100, height: 800}}) {
  const opened = await browser.newPage(options);
  opened.on('dialog', (dialog) => {
    strangers.push(`dialog: ${dialog.message()}`);
    dialog.dismiss();
  });
  opened.on('pageerror', (error) => strangers.push(String(error)));
  opened.on('request', (request) => {
    if (new URL(request.url()).host !== node.http) {
      strangers.push(`request: ${request.url()}`);
    }
  });
  if (process.env.PAGE_TEST_FROM_DISK) {
    await opened.context().route(/^[^?]*\/(\w+\.(js|css))?$/, (route) =>
      route.fulfill({path: path.join(sources, new URL(route.request().url()).pathname.slice(1) || 'index.html')}));
  }
  await opened.goto(`http://${node.http}/`);
  return opened;
}

// Waits for a text that matches `pattern`.
async function sees(selector, pattern, timeout = 15_000) {
  try {
    await page.waitForFunction(
        ([where, source]) => new RegExp(source).test(document.querySelector(where)?.innerText.trim() || ''),
        [selector, pattern.source], {timeout});
  } catch (error) {
    assert.fail(`${selector} never matches ${pattern} (${error.name}). The page says: ${await page.innerText('body')}`);
  }
}

const rowOf = (nodeId) => `#controllers tbody tr:nth-child(${nodeId})`;

// Saves a screenshot. The page must fit its window and pass axe-core's accessibility rules.
async function inspect(name, shown = page) {
  await shown.screenshot({path: path.join(work, `page-${name}.png`), fullPage: true});
  assert.ok(await shown.evaluate(() => document.documentElement.scrollWidth <= window.innerWidth), `${name} is too wide`);
  await shown.evaluate(axe.source);  // the page's content security policy would refuse a script element
  const {violations} = await shown.evaluate(() => window.axe.run({resultTypes: ['violations']}));
  assert.deepEqual(violations.map(({id, nodes: [first]}) => `${name}: ${id} at ${first.target}: ${first.failureSummary}`), []);
}

// Inspects the page at the width of a desktop, and at that of a phone with the dark theme.
async function inspectBothWidths(name) {
  await inspect(name);
  await page.setViewportSize({width: 390, height: 800});
  await page.emulateMedia({colorScheme: 'dark'});
  await inspect(`${name}-phone`);
  await page.emulateMedia({colorScheme: 'light'});
  await page.setViewportSize({width: 1100, height: 800});
}

const go = (fragment) => page.evaluate((hash) => { location.hash = hash; }, fragment);
const follow = (within, name) => page.locator(within).getByRole('link', {name, exact: true}).first().click();
const rowCount = (selector) => page.locator(`${selector} tbody tr`).count();

function request(node, options) {
  return new Promise((done, fail) => {
    http.request(`http://${node.http}`, options, (answer) => {
      let body = '';
      answer.on('data', (part) => { body += part; });
      answer.on('end', () => done({status: answer.statusCode, headers: answer.headers, body}));
    }).on('error', fail).end();
  });
}

async function waitForHttp(node) {
  for (const deadline = Date.now() + 15_000; Date.now() < deadline; await setTimeout(50)) {
    if (await request(node, {path: '/livez'}).catch(() => null)) {
      return true;
    }
  }
  return false;
}

async function findLeader() {
  const {body} = await request(cluster.nodes[0], {path: '/api/overview'});
  return cluster.nodes.find((node) => node.id === JSON.parse(body).quorum.header.leaderId);
}

async function openFollower(leader) {
  await page?.close();
  page = await open(cluster.nodes.find((node) => node !== leader));
}

test('a follower shows what the leader knows', async () => {
  const leader = await findLeader();
  await openFollower(leader);
  await sees('#counts', /^1\s+Fault tolerance\s+2\s+Brokers\s+0\s+Unavailable brokers\s+0\s+Topics/);
  await sees(rowOf(leader.id), /leader/);
  await cluster.ctl('topic', 'create', 'orders', '--partitions', '3', '--replication-factor', '2');
  await sees('#counts', /1\s+Topics\s+3\s+Partitions\s+0\s+Offline partitions\s+0\s+Under-replicated\s+0\s+Reassigning/);
  await sees('#banner.good h1', /^Quorum healthy, data plane healthy$/);
  await sees('#changes', /created topic orders/);
  assert.equal(await page.locator('#problems').count(), 0);
  const release = (await cluster.run('kvorumd', '--version')).trim().split(' ')[1];
  for (const {id} of cluster.nodes) {
    await sees(rowOf(id), new RegExp(`healthy\\s+[\\d.]+\\s[KMGT]iB free \\(\\d+%\\)\\s+${release}\\s`));
  }
  await inspect('healthy');
});

test('a topic leads to its partitions, and those lead to their brokers', async () => {
  await follow('#tabs', 'Topics');
  await follow('#topics', 'orders');
  await sees('#partitions tbody', /^(\s*\d\s+[12]\s+0\s+(1, 2|2, 1)\s+(1, 2|2, 1)\s+healthy){3}$/);
  await follow('#partitions', '2');
  await sees('#broker', /^Broker 2\s+State\s+active\s+Applied offset\s+[1-9]\d*\s+Lag\s+\d+ records?\s+Last heartbeat\s+just now\s+Replicas in sync\s+3 of 3/);
  await sees('#topics', /orders/);
  await page.goBack();
  await page.reload();
  await sees('#topic h2', /^Topic orders$/);
  for (const [fragment, text] of [
    ['topic?name=missing', /^This topic does not exist.$/], ['broker?id=7', /^This broker is not registered.$/],
    ['broker?id=x', /must be an integer/], ['topics?filter=x', /filter must be offline/],
    ['reassignments', /No reassignments are in progress/], ['constructor', /^Controllers/],
  ]) {
    await go(fragment);
    await sees('#view', text);
  }
});

test('the clients view shows namespaces, locks, sessions and subscribers, but no values', async () => {
  const node = cluster.nodes.find(({http}) => page.url().includes(http));
  cluster.spawn('holder', 'kvorumctl', '--endpoints', cluster.endpoints, 'elect', 'scheduler', 'hidden-value');
  cluster.spawn('watcher', 'kvorumctl', '--endpoints', node.client, 'watch');
  await follow('#tabs', 'Clients');
  await sees('#locks', /scheduler/);
  await sees('#namespaces tbody', /\(default\)\s+\d+ of 100,000\s+.+ of 64(\.0)?\sMiB\s+0%/);
  await sees('#sessions tbody', /[0-9a-f-]{36}/);
  await sees('#subscribers', /kvorumctl watch\s+127.0.0.1\s+\d+ record/);
  for (const route of ['/api/locks', '/api/sessions']) {
    assert.doesNotMatch((await request(node, {path: route})).body, /hidden-value/);
    assert.equal((await request(node, {path: `${route}?from=x`})).status, 400);
  }
  await inspect('clients');
  await Promise.all(['holder', 'watcher'].map((name) => cluster.kill(name)));
  await go('overview');
});

test('a controller that is behind the leader says so', async () => {
  await page.route('**/api/topics', async (route) =>
    route.fulfill({json: {...await (await route.fetch()).json(), endOffset: 1}}));
  await go('topics');
  await sees('#view', /^This controller is at least \d+ records behind the leader/);
  await page.unrouteAll({behavior: 'wait'});
  await sees('#view', /^Topics/);
  await go('overview');
});

test('each row has the free disk and the release of its own controller', async () => {
  const whole = JSON.parse((await request(cluster.nodes[0], {path: '/api/overview'})).body);
  const {blocks, bsize} = fs.statfsSync(cluster.directory);
  assert.equal(Number(whole.controllers[0].diskSizeBytes), blocks * bsize);
  // Node 2 runs a release that reports neither its version nor its disk space.
  whole.controllers = [{nodeId: 3, release: '7.0.0', diskSizeBytes: '1000'},
                       {nodeId: 1, release: '8.0.0', diskSizeBytes: String(6 * 2 ** 30), diskFreeBytes: String(1.5 * 2 ** 30)}];
  await page.route('**/api/overview', (route) => route.fulfill({json: whole}));
  await sees(rowOf(1), /1\.5\sGiB free \(25%\)\s+8\.0\.0/);
  await sees(rowOf(2), /healthy\s+–/);
  await sees(rowOf(3), /0\sB free \(0%\)\s+7\.0\.0/);
  await page.unroute('**/api/overview');
});

test('only this server is asked, and only for reading', async () => {
  const [node] = cluster.nodes;
  const {headers} = await request(node, {path: '/'});
  assert.match(headers['content-security-policy'], /^default-src 'none'; script-src 'self';/);
  assert.equal(headers['x-content-type-options'], 'nosniff');
  assert.equal(headers['cache-control'], 'no-store');
  for (const [path_, host, status] of [
    ['/', 'evil.example', 421], ['/api/overview', `evil.example:${node.http.split(':')[1]}`, 421],
    ['/api/overview', 'localhost', 200], ['/api/overview', '[::1]:7402', 200], ['/livez', 'evil.example', 200],
    ['/api/topics', 'evil.example', 421], ['/topics.js', 'evil.example', 421], ['/api/topics?search=%', 'localhost', 400],
  ]) {
    assert.equal((await request(node, {path: path_, headers: {host}})).status, status, `${path_} of ${host}`);
  }
  assert.equal((await request(node, {path: '/api/overview', method: 'POST'})).status, 405);
});

test('whatever people write is shown as text', async () => {
  await cluster.ctl('entry', 'put', MARKUP, 'not to be seen', '--reason', MARKUP);
  await sees('#changes', /set entry .*<script>alert\(2\)<.script>[^]*“<img src=/);
  const {body} = await request(cluster.nodes[0], {path: '/api/overview'});
  assert.ok(!body.includes('not to be seen'));

  // Repeat with markup in place of every string that the page receives.
  const whole = JSON.parse(body);
  const spoil = (value) => {
    if (typeof value === 'string') {
      return /^(-?\d+|[A-Z][A-Z_]+)$/.test(value) ? value : MARKUP;
    }
    if (Array.isArray(value)) {
      return value.map(spoil);
    }
    return value && typeof value === 'object' ? Object.fromEntries(Object.entries(value).map(([k, v]) => [k, spoil(v)]))
                                              : value;
  };
  whole.brokers.forEach((broker) => { broker.lastRejection = 'rejected'; });
  whole.partitions = [{topic: 'orders', leader: -1, missing: [2]}];
  for (const change of whole.commits.flatMap((commit) => commit.changes || [])) {
    Object.assign(change, {state: 's', setting: 's', namespace: 'n'});
  }
  whole.health.problems = [{severity: 'critical', text: 'text', fix: 'fix'}];
  await page.route('**/api/*', async (route) => route.fulfill({
    json: spoil(route.request().url().endsWith('overview') ? whole : await (await route.fetch()).json()),
  }));
  await go('brokers');
  await sees('#brokers', /Cannot apply a record: <img src=/);
  for (const [fragment, selector] of [
    ['overview', '#unhealthy'], ['overview', '#cluster'], ['overview', '#banner'], ['overview', '#problems'],
    ['topics', '#topics'], ['topic?name=orders', '#topic'], ['brokers', '#brokers'], ['broker?id=1', '#broker'],
  ]) {
    await go(fragment);
    await sees(selector, /<img src=/);
    assert.equal(await page.locator('img, body script, iframe, a:not([href^="#"])').count(), 0);
  }
  await page.unrouteAll({behavior: 'wait'});
  await sees('#cluster', /^Kvorum cluster page$/);
  assert.deepEqual(strangers, []);
});

test('the files have no way in for markup', () => {
  for (const file of fs.readdirSync(sources)) {
    assert.doesNotMatch(fs.readFileSync(path.join(sources, file), 'utf8'),
                        /innerHTML|outerHTML|insertAdjacentHTML|document\.write|\beval\b|new Function|\son\w+=|style=|https?:(?!\/\/www\.w3\.org\/2000\/svg')/,
                        file);
  }
});

test('the banner and the problems show the health report when the leader and a broker die', async () => {
  const leader = await findLeader();
  await openFollower(leader);
  await sees('#banner h1', /^Quorum healthy/);
  await cluster.kill(`controller-${leader.id}`);
  await sees('#banner h1', /^Quorum (degraded|unavailable)/);
  await sees('#banner.warn h1', /^Quorum degraded/);
  await sees('#counts', /^0\s+Fault tolerance/);
  await sees('#view > #problems:first-child', new RegExp(`\\b${leader.id}\\b`));
  await sees(rowOf(leader.id), /voter down/);
  assert.doesNotMatch(await page.innerText(rowOf(leader.id)), /free|healthy/);
  await cluster.kill('broker-2');
  await sees('#unhealthy-brokers tbody', /^2\s+fenced/, 25_000);
  await sees('#counts', /1\s+Unavailable brokers[^]*3\s+Under-replicated/);
  await sees('#banner h1', /^Quorum degraded, data plane degraded$/);
  const {health} = JSON.parse((await request({http: new URL(page.url()).host}, {path: '/api/overview'})).body);
  assert.ok((await page.innerText('#banner')).includes(health.data_plane.summary));
  assert.equal(await page.locator('#problems li').count(), health.problems.length);
  await inspectBothWidths('degraded');
});

test('without a leader a controller shows what it knows', async () => {
  const shown = new URL(page.url()).host;
  const other = cluster.nodes.find((node) => node.http !== shown && cluster.processes.has(`controller-${node.id}`));
  await cluster.kill(`controller-${other.id}`);
  await sees('#banner.bad', /^Quorum unavailable[^]*No leader responded. The data below is from node \d/);
  await sees(rowOf(other.id), /unreachable/);
  await inspect('leaderless');
  await go('topics');
  await sees('#topics', /orders/);
});

test('where rights count there is a page only if the settings say so', async () => {
  const secured = await Cluster.start(programs, 3, {isSecure: true, flags: ({id}) => (id === 1 ? [] : ['--http-page=true'])});
  try {
    await secured.ctl('status', '--until-tolerates', '1');
    await secured.ctl('entry', 'put', 'greeting', 'hello', '--reason', 'ticket 4711');
    await secured.ctl('tenant', 'create', 'shop');
    const [closed, ...open_] = secured.nodes;
    for (const route of ['/', '/api/overview', '/api/counts', '/api/topics', '/api/brokers']) {
      assert.equal((await request(closed, {path: route})).status, 404, route);
    }
    assert.equal((await request(closed, {path: '/livez'})).status, 200);
    for (const node of open_) {  // one of them follows
      const {quorum, commits} = JSON.parse((await request(node, {path: '/api/overview'})).body);
      assert.equal(quorum.header.nodeId, quorum.header.leaderId);
      assert.ok(commits.some((commit) => commit.principal === 'User:admin' && commit.reason === 'ticket 4711'));
    }
    const shown = await open(open_[0]);
    await shown.getByText('User:admin').first().waitFor();
    await shown.locator('#tenants').getByText('shop').waitFor();
    const tenant = JSON.parse((await request(open_[0], {path: '/api/tenant?name=shop'})).body);
    assert.deepEqual([tenant.keyCount, tenant.bindings], [0, undefined]);
    await inspect('secured', shown);
    await checkRestrictedViews(secured, shown);
    for (const route of ['/api/topics', '/api/topic?name=orders', '/api/reassignments', '/api/sessions', '/api/locks', '/api/subscribers',
      '/api/namespaces', '/api/namespace', '/api/lock?key=a', '/api/session?id=a']) {
      assert.match((await request(open_[0], {path: route})).body, /when authorization is on/, route);
    }
    await shown.getByRole('link', {name: 'Topics', exact: true}).click();
    await shown.getByText('does not list topics or reassignments when authorization is on').waitFor();
    await shown.close();
  } finally {
    await secured.stop();
  }
});

test('a controller that has not joined a cluster says so in every view', async () => {
  const node = cluster.nodes.find(({id}) => !cluster.processes.has(`controller-${id}`));
  cluster.spawn('waiting', 'kvorumd', 'run', '--node-id', '9', '--data-dir', path.join(cluster.directory, 'waiting'),
                '--client-listener', node.client, '--controller-listener', node.controller, '--http-listener', node.http);
  assert.ok(await waitForHttp(node), 'the controller did not start');
  const shown = await open(node);
  await shown.getByRole('heading', {name: 'This controller has not joined a cluster'}).waitFor();
  await shown.locator('#problems').waitFor();
  await inspect('waiting', shown);
  await shown.goto(`http://${node.http}/#topics`);
  await shown.getByText('This view is available after the controller has joined a cluster.').waitFor();
  await shown.close();
  await cluster.kill('waiting');
});

test('the page turns grey when nobody answers', async () => {
  for (const node of cluster.nodes.filter(({id}) => cluster.processes.has(`controller-${id}`))) {
    await cluster.kill(`controller-${node.id}`);
  }
  await sees('#banner', /^No response from this controller for/, 20_000);
  assert.ok(await page.locator('body.stale').count());
  await inspect('stale');
  assert.deepEqual(strangers.filter((what) => !what.includes('Failed to fetch')), []);
});

test('an exclusive topic shows its owners, loads, standbys and moves', async () => {
  const own = await Cluster.start(programs, 1);
  try {
    await own.ctl('topic', 'create', 'shards', '--exclusive', '--partitions', '3', '--config', 'standby=true');
    await page?.close();
    page = await open(own.nodes[0]);
    await go('topic?name=shards');
    await sees('#partitions tbody', /^0\s+\S+\s+unassigned/);
    await checkUnassignedTopic({sees, go});
    own.spawn('node', 'shard_node', 'localhost:1', own.endpoints);
    await sees('#partitions tbody', /^0\s+\S+\s+open\s+\d{16}\s+\S/);
    own.spawn('loaded', path.join(here, 'loaded_node.py'), '<b>busy</b>', own.endpoints);
    await sees('#owner-moves tbody', /^.+\s\d\s+\S+\s+<b>busy<\/b>\s+(probe|levelling)/, 60_000);
    await sees('#hottest tbody', /^\d\s+[1-9][\d.]*\/s\s+<b>busy<\/b>/, 60_000);
    // Its use, its load, its partition, and the standbys of the two other partitions.
    await sees('#nodes tbody', /<b>busy<\/b>\s+\d+%\s+[1-9][\d.]*\/s\s+1\s+2\s/, 60_000);
    await inspectBothWidths('owners');
    await checkNamedNodes({sees, follow});
  } finally {
    await own.stop();
  }
});

test('the console works with 10,000 topics and 100 brokers', async () => {
  const large = await Cluster.start(programs, 1, {flags: () => ['--broker-session-timeout-ms', '60000']});
  let fleet;
  try {
    await large.ctl('status', '--until-tolerates', '0');
    fleet = new BrokerFleet(large.nodes[0]);
    for (let id = 1; id <= 100; ++id) {
      await fleet.register(id, `rack-${id % 3}`);
    }
    await fleet.start();
    await createTopics(large, fleet);
    fleet.frozenOffsets.set(77, await fleet.endOffset());
    fleet.fenced.add(50);
    await large.ctl('partition', 'reassign', ...Array.from({length: 60}, (_, i) => `${topicName(100 * i)}:1=1,2,9`));
    await page?.close();
    page = await open(large.nodes[0]);
    const sizes = [];
    page.on('response', (response) => sizes.push(Number(response.headers()['content-length'] || 0)));
    await sees('#counts', /100\s+Brokers\s+1\s+Unavailable brokers\s+10,000\s+Topics\s+20,497\s+Partitions\s+1\s+Offline[^]*60\s+Reassigning/);
    await sees('#unhealthy-brokers tbody', /^50\s+fenced[^]*\n77\s+active lagging/, 30_000);
    await inspectBothWidths('large');
    const steps = {sees, follow, go, rowCount, inspectBothWidths, markup: MARKUP};
    await browseManyTopics(page, steps);
    await browseManyBrokers(page, steps);
    await follow('#tabs', 'Reassignments');
    await sees('#reassignments tbody', /^(\s*orders.\d+\s+1\s+1, 2, 9\s+9\s+3\s+2 of 3){50}$/);
    await follow('.pager', 'Next');
    await sees('#reassignments tbody', /^(\s*orders.\d+\s+1\s+1, 2, 9\s+9\s+3\s+2 of 3){10}$/);
    await large.ctl('partition', 'reassign', '--cancel', ...Array.from({length: 60}, (_, i) => `${topicName(100 * i)}:1`));
    await large.ctl('partition', 'reassign', `${topicName(0)}:1=1,2,9`, '--throttle', '1MB/s');
    await large.ctl('balance', 'run', '--by-count');
    await follow('#tabs', 'Reassignments');
    await sees('#balance', /goal rebalance[^]*problem The rebalance waits for broker 50/, 30_000);
    await sees('#reassignments tbody', /2 of 3\s+0\sB\s+follow an operator's assignment$/, 60_000);
    await inspectBothWidths('large-reassignments');
    console.log(`the largest response had ${Math.max(...sizes)} bytes`);
    assert.ok(Math.max(...sizes) <= 200_000);
    assert.deepEqual(strangers, []);
  } finally {
    fleet?.stop();
    await large.stop();
  }
});

// Each of these starts its own cluster. `show(node)` opens and returns the page on which the other functions work.
for (const [name, run] of [
  ['the first page shows the store and the tenants, but no key or value', testTenants],
  ['a tenant is called serving only if a client can use it', testTenantStates],
  ['namespaces, locks and sessions link to each other, and all their texts are searched', testClients],
  ['recent changes count all partitions, and list the limits of entries', testChanges],
  ['a part that could not be read says so', testUnreadViews],
  ['a drained broker is unavailable while an offline partition needs it', testDrainedBroker],
  ['an exclusive topic with an unserved partition is not healthy', testUnservedPartition],
]) {
  const show = async (node) => { await page?.close(); page = await open(node); return page; };
  test(name, () => run(programs, {show, sees, follow, go, request, inspectBothWidths}));
}
