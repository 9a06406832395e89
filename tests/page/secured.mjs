// Checks the views of a cluster with TLS and authorization. It uses page_test.mjs's browser.
import assert from 'node:assert/strict';

// Starts on the overview. The cluster has the tenant `shop`, and no etcd listener.
export async function checkRestrictedViews(cluster, page) {
  const open = (fragment) => page.evaluate((hash) => { location.hash = hash; }, fragment);
  await cluster.ctl('entry', 'limit', '--namespace', 'app', '--max-entries', '5');
  await page.getByRole('row', {name: /set limits of namespace app.*User:admin/}).waitFor();
  await open('tenants?search=no etcd listener');
  await page.locator('#tenants').getByRole('heading', {name: 'Tenants', exact: true}).waitFor();
  assert.match(await page.innerText('#tenants tbody'), /^shop\s+no etcd listener/);
  for (const fragment of ['namespace', 'lock?key=a', 'session?id=a']) {
    await open('brokers?sort=lag');
    await page.getByText('No brokers are registered.').waitFor();
    await open(fragment);
    await page.getByText('does not list clients when authorization is on').waitFor();
  }
}
