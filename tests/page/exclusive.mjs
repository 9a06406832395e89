// Checks the views of the exclusive topic `shards`. It uses page_test.mjs's browser.
import os from 'node:os';

// The topic must have no node.
export async function checkUnassignedTopic({sees, go}) {
  await sees('#counts', /3\s+Offline partitions\s+0\s+Under-replicated/);
  await go('overview');
  await sees('#unhealthy tbody', /^shards\s+0\s+none\s+–\s/);
  await go('topics');
  await sees('#topics tbody', /\s3 offline$/);
  await go('topic?name=shards');
}

// Starts on the topic's page. One node has the host's name, and a later one is called <b>busy</b>.
export async function checkNamedNodes({sees, follow}) {
  await follow('#partitions', os.hostname());
  await sees('#broker h2', /^Broker 1\d{9}$/);
  await follow('#tabs', 'Brokers');
  await follow('#brokers', 'by name');
  await sees('#brokers [aria-current]', /^by name$/);
  await sees('#brokers tbody', /^\d+\s+<b>busy<\/b>\s/);
}
