// Checks the views of the exclusive topic `shards` while it has no node. It uses page_test.mjs's browser.

export async function checkUnassignedTopic({sees, go}) {
  await sees('#counts', /3\s+Offline partitions\s+0\s+Under-replicated/);
  await go('overview');
  await sees('#unhealthy tbody', /^shards\s+0\s+none\s+–\s/);
  await go('topics');
  await sees('#topics tbody', /\s3 offline$/);
  await go('topic?name=shards');
}
