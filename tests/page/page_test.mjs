#!/usr/bin/env node
// The page of a controller in a real browser, over three controllers and two brokers.
//
// Usage: page_test.mjs BIN_DIR WORK_DIR     WORK_DIR keeps npm's packages, and gets the screenshots
// Needs Debian's chromium, or CHROMIUM, and npm's registry the first time; else it is skipped (77).
import assert from 'node:assert/strict';
import {spawnSync} from 'node:child_process';
import fs from 'node:fs';
import http from 'node:http';
import {createRequire} from 'node:module';
import path from 'node:path';
import {after, before, test} from 'node:test';
import {fileURLToPath} from 'node:url';

import {Cluster} from './cluster.mjs';

const SKIPPED = 77;
const FIRST_NODE = 20;  // that playwright-core runs on
const MARKUP = '<img src="http://192.0.2.1/x" onerror="alert(1)"><script>alert(2)</script>';
const FLAGS = ['--disable-quic', '--no-first-run', '--disable-background-networking', '--disable-component-update',
               '--disable-sync'];

const [programs, work] = process.argv.slice(2);
const here = path.dirname(fileURLToPath(import.meta.url));

function skip(why) {
  console.log(`skipped: ${why}`);
  process.exit(SKIPPED);
}

function findChromium() {
  const folders = (process.env.PATH || '').split(':');
  const found = [process.env.CHROMIUM, ...folders.map((folder) => path.join(folder, 'chromium'))]
      .find((file) => file && fs.existsSync(file));
  return found || skip('there is no chromium');
}

// Does nothing the second time.
function loadPackages() {
  fs.mkdirSync(work, {recursive: true});
  for (const file of ['package.json', 'package-lock.json']) {
    fs.copyFileSync(path.join(here, file), path.join(work, file));
  }
  const require = createRequire(path.join(path.resolve(work), 'package.json'));
  const load = () => ({axe: require('axe-core'), chromium: require('playwright-core').chromium});
  try {
    return load();
  } catch {
    const done = spawnSync('npm', ['ci', '--no-audit', '--no-fund'], {cwd: work, encoding: 'utf8'});
    return done.status === 0 ? load() : skip(`npm cannot install its packages: ${done.error || done.stderr.slice(-300)}`);
  }
}

if (Number(process.versions.node.split('.')[0]) < FIRST_NODE) {
  skip(`node ${process.versions.node} is older than ${FIRST_NODE}`);
}
const executablePath = findChromium();
const {axe, chromium} = loadPackages();
let browser;
let cluster;
let page;
const strangers = [];  // whatever the page does beside showing text

before(async () => {
  cluster = await Cluster.start(programs, 3);
  cluster.ctl('status', '--until-tolerates', '1');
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
    assert.fail(`${selector} never says ${pattern}, but: ${await page.innerText(selector)} (${error.name})`);
  }
}

const rowOf = (nodeId) => `#controllers tbody tr:nth-child(${nodeId})`;

// Keeps a picture of the page, which must fit its window and break none of axe-core's accessibility rules.
async function inspect(name, shown = page) {
  await shown.screenshot({path: path.join(work, `page-${name}.png`), fullPage: true});
  assert.ok(await shown.evaluate(() => document.documentElement.scrollWidth <= window.innerWidth), `${name} is too wide`);
  await shown.evaluate(axe.source);  // the page's content security policy would refuse a script element
  const {violations} = await shown.evaluate(() => window.axe.run({resultTypes: ['violations']}));
  assert.deepEqual(violations.map(({id, nodes: [first]}) => `${name}: ${id} at ${first.target}: ${first.failureSummary}`), []);
}

function request(node, options) {
  return new Promise((done, fail) => {
    http.request(`http://${node.http}`, options, (answer) => {
      let body = '';
      answer.on('data', (part) => { body += part; });
      answer.on('end', () => done({status: answer.statusCode, headers: answer.headers, body}));
    }).on('error', fail).end();
  });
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
  await sees('#verdict', /^Writes work; 1 more controller may fail$/);
  await sees('#controllers .answer', new RegExp(`^Node ${leader.id} leads. All others keep up.$`));
  await sees('#brokers .answer', /^All 2 serve.$/);
  cluster.ctl('topic', 'create', 'orders', '--partitions', '3', '--replication-factor', '2');
  await sees('#partitions .answer', /^All 3 have a leader and all replicas.$/);
  await sees('#changes', /made topic orders/);
  const release = cluster.run('kvorumd', '--version').trim().split(' ')[1];
  for (const {id} of cluster.nodes) {
    await sees(rowOf(id), new RegExp(`sound\\s+[\\d.]+\\s[KMGT]iB free \\(\\d+%\\)\\s+${release}\\s`));
  }
  await inspect('healthy');
});

test('each row has the free disk and the release of its own controller', async () => {
  const whole = JSON.parse((await request(cluster.nodes[0], {path: '/api/overview'})).body);
  const {blocks, bsize} = fs.statfsSync(cluster.directory);
  assert.equal(Number(whole.controllers[0].diskSizeBytes), blocks * bsize);
  // Node 2 runs a release that tells neither.
  whole.controllers = [{nodeId: 3, release: '7.0.0', diskSizeBytes: '1000'},
                       {nodeId: 1, release: '8.0.0', diskSizeBytes: String(6 * 2 ** 30), diskFreeBytes: String(1.5 * 2 ** 30)}];
  await page.route('**/api/overview', (route) => route.fulfill({json: whole}));
  await sees(rowOf(1), /1\.5\sGiB free \(25%\)\s+8\.0\.0/);
  await sees(rowOf(2), /sound\s+–/);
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
  ]) {
    assert.equal((await request(node, {path: path_, headers: {host}})).status, status, `${path_} of ${host}`);
  }
  assert.equal((await request(node, {path: '/api/overview', method: 'POST'})).status, 405);
});

test('whatever people write is shown as text', async () => {
  cluster.ctl('entry', 'put', MARKUP, 'not to be seen', '--reason', MARKUP);
  await sees('#changes', /set entry .*<script>alert\(2\)<.script>[^]*“<img src=/);
  const {body} = await request(cluster.nodes[0], {path: '/api/overview'});
  assert.ok(!body.includes('not to be seen'));

  // The same with markup in place of every text that the page gets.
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
  whole.brokers[0].lastRejection = 'rejected';
  whole.partitions = [{topic: 'orders', leader: -1, missing: [2]}];
  for (const change of whole.commits.flatMap((commit) => commit.changes || [])) {
    Object.assign(change, {state: 's', setting: 's', namespace: 'n'});
  }
  await page.route('**/api/overview', (route) => route.fulfill({json: spoil(whole)}));
  await sees('#brokers', /cannot apply: <img src=/);
  await sees('#partitions', /<img src=/);
  await sees('#cluster', /<img src=/);
  assert.equal(await page.locator('img, body script, iframe, a').count(), 0);
  await page.unroute('**/api/overview');
  await sees('#cluster', /^Kvorum cluster page$/);
  assert.deepEqual(strangers, []);
});

test('the files have no way in for markup', () => {
  const folder = path.join(here, '../../server/admin/files');
  for (const file of fs.readdirSync(folder)) {
    assert.doesNotMatch(fs.readFileSync(path.join(folder, file), 'utf8'),
                        /innerHTML|outerHTML|insertAdjacentHTML|document\.write|\beval\b|new Function|\son\w+=|style=|https?:/,
                        file);
  }
});

test('the sentence changes when the leader dies', async () => {
  const leader = await findLeader();
  await openFollower(leader);
  await sees('#verdict h1', /^Writes work; 1 more/);
  const died = Date.now();
  await cluster.kill(`controller-${leader.id}`);
  await sees('#verdict h1', /^(?!Writes work; 1 more)/, 5_000);
  console.log(`the page told it after ${Date.now() - died} ms`);
  await sees('#verdict', new RegExp(`^Writes work; 0 more controllers may fail\\s+Node ${leader.id} has been silent`));
  assert.doesNotMatch(await page.innerText(rowOf(leader.id)), /free/);
  await cluster.kill('broker-2');
  await sees('#brokers .answer', /^1 of 2 brokers does not serve.$/, 25_000);
  await sees('#partitions .answer', /3 of 3 partitions lack replicas/);
  await inspect('degraded');
  await page.setViewportSize({width: 390, height: 800});
  await page.emulateMedia({colorScheme: 'dark'});
  await inspect('degraded-phone');
  await page.emulateMedia({colorScheme: 'light'});
  await page.setViewportSize({width: 1100, height: 800});
});

test('without a leader a controller shows what it knows', async () => {
  const shown = new URL(page.url()).host;
  const other = cluster.nodes.find((node) => node.http !== shown && cluster.processes.has(`controller-${node.id}`));
  await cluster.kill(`controller-${other.id}`);
  await sees('#verdict', /^Writes stopped: 1 of 3 controllers is there, 2 are needed\s+Node \d at .*start it/);
  await sees('#view', /^No leader answers. What follows is what node \d knows by itself/);
  await inspect('leaderless');
});

test('where rights count there is a page only if the settings say so', async () => {
  const secured = await Cluster.start(programs, 3, {isSecure: true, flags: ({id}) => (id === 1 ? [] : ['--http-page=true'])});
  try {
    secured.ctl('status', '--until-tolerates', '1');
    secured.ctl('entry', 'put', 'greeting', 'hello', '--reason', 'ticket 4711');
    const [closed, ...open_] = secured.nodes;
    assert.equal((await request(closed, {path: '/'})).status, 404);
    assert.equal((await request(closed, {path: '/api/overview'})).status, 404);
    assert.equal((await request(closed, {path: '/livez'})).status, 200);
    for (const node of open_) {  // one of them follows
      const {quorum, commits} = JSON.parse((await request(node, {path: '/api/overview'})).body);
      assert.equal(quorum.header.nodeId, quorum.header.leaderId);
      assert.ok(commits.some((commit) => commit.principal === 'User:admin' && commit.reason === 'ticket 4711'));
    }
    const shown = await open(open_[0]);
    await shown.getByText('User:admin').waitFor();
    await inspect('secured', shown);
    await shown.close();
  } finally {
    await secured.stop();
  }
});

test('the page turns grey when nobody answers', async () => {
  for (const node of cluster.nodes.filter(({id}) => cluster.processes.has(`controller-${id}`))) {
    await cluster.kill(`controller-${node.id}`);
  }
  await sees('#verdict', /^No answer from this controller for/, 20_000);
  assert.ok(await page.locator('body.stale').count());
  await inspect('stale');
  assert.deepEqual(strangers.filter((what) => !what.includes('Failed to fetch')), []);
});
