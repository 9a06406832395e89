// Fills and browses a cluster of 100 brokers. It uses page_test.mjs's browser.
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';

export const topicName = (i) => `${['orders', 'payments', 'clicks', 'audit'][i % 4]}.${String(i).padStart(5, '0')}`;

// Creates 10,000 topics. Topic i has two partitions on three consecutive brokers, starting with i % 100 + 1.
export async function createTopics(large, fleet) {
  const assignments = (count, first) => Array.from({length: count}, (_, partitionIndex) =>
    ({partitionIndex, replicas: [0, 1, 2].map((k) => (first(partitionIndex) + k) % 100 + 1)}));
  const topics = Array.from({length: 9998}, (_, i) => ({name: topicName(i), assignments: assignments(2, () => i)}));
  topics.push({name: 'wide', assignments: assignments(500, (index) => index)},
              {name: `z${'_long'.repeat(49)}`, assignments: [{replicas: [50]}]});
  const file = path.join(large.directory, 'topics.json');
  while (topics.length > 0) {
    fs.writeFileSync(file, JSON.stringify({operations: [{createTopics: {topics: topics.splice(0, 1000)}}]}));
    await large.ctl('commit', '--file', file);
    await fleet.heartbeat();
  }
}

export async function browseManyTopics(page, {sees, follow, go, rowCount, inspectBothWidths, markup}) {
  await follow('#tabs', 'Topics');
  await sees('#topics tbody', /^audit.00003/);
  assert.equal(await rowCount('#topics'), 50);
  await inspectBothWidths('large-topics');
  await follow('.pager', 'Next');
  await sees('#topics tbody', /^audit.00203/);
  await page.keyboard.press('Enter');  // the focus is still on Next
  await sees('#topics tbody', /^audit.00403/);
  await follow('.pager', 'Previous');
  await sees('#topics tbody', /^audit.00203/);
  await page.getByRole('searchbox').pressSequentially('MENTS.0999');
  await sees('#topics tbody', /^payments.09993\s[^\n]*\npayments.09997\s[^\n]*$/);
  await page.waitForResponse(/api\/topics/);  // the next poll
  assert.equal(await page.evaluate(() => document.activeElement.value), 'MENTS.0999');
  await page.getByRole('searchbox').fill(markup);
  await sees('#topics', /No topics match/);
  await page.locator('#counts').getByText('Offline partitions').click();
  await sees('#topics tbody', /^z(_long)+\s[^\n]*1 offline[^\n]*$/);
  await inspectBothWidths('large-offline');
  await follow('.filters', 'under-replicated');
  await sees('#topics tbody', /^audit[^\n]*under-replicated/);  // until then, the links have the old filter
  await follow('#topics', 'most partitions');
  await sees('#topics tbody', /^wide\s+500\s[^\n]*15 under-replicated\n[^\n]*under-replicated/);
  await sees('#topics', /Showing only the first 50 in this order/);
  await go('topic?name=wide');
  await sees('#partitions tbody', /^0\s+1\s+0\s+1, 2, 3\s+1, 2, 3\s+healthy/);
  assert.equal(await rowCount('#partitions'), 50);
  await follow('.filters', 'under-replicated');
  await sees('#partitions tbody', /^47\s+48\s+\d\s+48, 49, 50\s+48, 49\s+under-replicated/);
  assert.equal(await rowCount('#partitions'), 15);
  await inspectBothWidths('large-topic');
}

export async function browseManyBrokers(page, {sees, follow, rowCount, inspectBothWidths}) {
  await follow('#tabs', 'Brokers');
  await sees('#brokers tbody', /\n50\s+fenced/);
  assert.equal(await rowCount('#brokers'), 50);
  await follow('.pager', 'Next');
  await sees('#brokers tbody', /^51\s[^]*\n77\s+active lagging[^]*\n100\s/);
  assert.equal(await page.locator('#brokers tbody tr:has(.badge)').count(), 1);
  await follow('#brokers', 'most lag');
  await sees('#brokers tbody', /^77\s+active lagging( stalled)?\s+\d+\s+[1-9][\d,]* records\s/);
  await follow('#brokers', 'most out of sync');
  await sees('#brokers tbody', /^50\s+fenced/);
  await follow('#brokers', 'by ID');
  await page.getByRole('searchbox').fill('lagging');
  await sees('#brokers tbody', /^77\s[^\n]*$/);
  await page.getByRole('searchbox').fill('broker-7');
  await sees('#brokers tbody', /^7\s[^]*\n79\s[^\n]*$/);
  await inspectBothWidths('large-brokers');
  await follow('#brokers', '77');
  await sees('#broker', /active lagging[^]*rack-2[^]*PLAINTEXT broker-77.example:9092/);
  await sees('#topics tbody', /^audit.00075/);
  await inspectBothWidths('large-broker');
}
