// Checks that the lists agree with the health report. It uses page_test.mjs's browser.
import assert from 'node:assert/strict';
import path from 'node:path';

import {BrokerFleet} from './broker_fleet.mjs';
import {Cluster} from './cluster.mjs';

export function testDrainedBroker(programs, {show, sees, follow, inspectBothWidths}) {
  return Cluster.run(programs, 1, {flags: () => ['--broker-session-timeout-ms', '60000']}, async (cluster) => {
    await cluster.ctl('status', '--until-tolerates', '0');
    const fleet = new BrokerFleet(cluster.nodes[0]);
    try {
      await fleet.register(1, 'a');
      await fleet.start();
      await cluster.ctl('topic', 'create', 'orders', '--partitions', '1', '--replication-factor', '1');
      await fleet.register(2, 'b');
      await cluster.ctl('broker', 'drain', '1', '2');
      fleet.fenced.add(1).add(2);
      await show(cluster.nodes[0]);
      await sees('#counts', /2\s+Brokers\s+1\s+Unavailable brokers[^]*1\s+Offline partitions/);
      await sees('#unhealthy-brokers tbody', /^1\s+fenced drained\s[^\n]*$/);
      await follow('#tabs', 'Brokers');
      await sees('#brokers tbody', /\n2\s+drained stopped\s/);
      await inspectBothWidths('drained');
      await cluster.ctl('topic', 'delete', 'orders');
      await sees('#counts', /0\s+Unavailable brokers/);
      await sees('#brokers tbody', /^1\s+drained stopped\s/);
    } finally {
      fleet.stop();
    }
  });
}

export function testUnservedPartition(programs, {show, sees, follow, request, inspectBothWidths}) {
  return Cluster.run(programs, 3, {}, async (cluster) => {
    await cluster.ctl('topic', 'create', 'shards', '--exclusive', '--partitions', '2');
    cluster.spawn('stuck', path.join(import.meta.dirname, 'stuck_node.py'), cluster.endpoints);
    const {leaderId} = JSON.parse((await request(cluster.nodes[0], {path: '/api/overview'})).body).quorum.header;
    const page = await show(cluster.nodes.find(({id}) => id !== leaderId));  // only the leader gets the node's reports
    await sees('#problems', /1 of 2 partitions is not served/, 60_000);
    await sees('#unserved tbody', /^shards\s+1\s+stuck\s+\d+ s$/);
    await inspectBothWidths('unserved');
    await page.locator('#counts').getByText('Not served').click();
    await sees('#topics tbody', /^shards\s[^\n]*\s1 not served$/);
    await follow('#topics', 'shards');
    await sees('#topic', /Status\s+1 not served/);
    await sees('#partitions tbody', /\n1\s+stuck\s+\w+ not served/);
    assert.equal(await page.locator('#partitions .badge.bad').count(), 1);
  });
}
