// Renders the store, namespaces, sessions, locks and subscribers.
import {facts, note, section, summary, table} from './dom.js';
import {NONE, bytes, count, digits, duration, limited, use} from './format.js';
import {emptyText, link, pager, sorter} from './route.js';
import {usageBar} from './status.js';

// A list has its own view for later pages, because a URL holds one cursor.
const more = (view, route, next) => (route.view === view ? pager(route, next) : next && summary(link(view, {from: next, search: route.parameters.search}, `More ${view}`)));

const noMatch = ({parameters}, next, text) => summary(emptyText(next, parameters.search ? 'Nothing matches.' : text));

const entriesText = ({entryCount, maxEntryCount}) => limited(digits, entryCount, maxEntryCount);
const sizeText = ({sizeBytes, maxSizeBytes}) => limited(bytes, sizeBytes, maxSizeBytes);
const usedBar = (part) => usageBar(Math.max(use(part.entryCount, part.maxEntryCount), use(part.sizeBytes, part.maxSizeBytes)));

// `counts` is the response of /api/counts, or empty if there is none.
export function storeSection(counts) {
  return counts.maxEntryCount > 0 && section('store', counts.restricted ? 'Store' : link('clients', {}, 'Store'), facts([
    ['Entries', entriesText(counts)],
    ['Size', sizeText(counts)],
    ['Used', usedBar(counts)],
    ['Sessions', digits(counts.sessionCount)],
  ]));
}

export function namespacesSection(store, route) {
  return section('namespaces', 'Namespaces', summary(`The store holds ${entriesText(store)} entries, and ${sizeText(store)}.`),
      sorter('namespaces', route, [['', 'by name'], ['entries', 'most entries'], ['size', 'largest']], store), table([
    ['Namespace', 'name', ({name}) => name || '(default)'],
    ['Entries', 'wide number', entriesText],
    ['Size', 'wide number', sizeText],
    ['Used', 'number', usedBar],
  ], store.namespaces), more('namespaces', route, store.next));
}

export function sessionsSection(page, route) {
  const {sessions, next} = page;
  const orders = [['', 'by ID'], ['entries', 'most entries'], ['ttl', 'longest TTL']];
  return section('sessions', 'Sessions', sorter('sessions', route, orders, page), table([
    ['Session', 'name', ({sessionId, description}) => [sessionId, note(description)]],
    ['Principal', 'wide', ({principal}) => principal || NONE],
    ['TTL', 'number', ({ttlMs}) => duration(ttlMs)],
    ['Entries', 'number', ({entryCount}) => digits(entryCount)],
    ['Waiting for', 'name', ({awaitedLock}) => awaitedLock || NONE],
  ], sessions) || noMatch(route, next, 'No sessions are open.'), more('sessions', route, next));
}

export function locksSection(page, route) {
  const {locks, next} = page;
  return section('locks', 'Locks', sorter('locks', route, [['', 'by name'], ['newest', 'newest']], page), table([
    ['Lock', 'name', ({namespace, key}) => [key, note(namespace)]],
    ['Holder', 'name', ({sessionId, description}) => [sessionId, note(description)]],
    ['Fencing token', 'wide number', ({token}) => token],
  ], locks) || noMatch(route, next, 'No locks are held.'), more('locks', route, next));
}

export function subscribersSection({subscribers, subscriberCount}) {
  const shown = subscribers.length < subscriberCount ? ` Showing the slowest ${subscribers.length}.` : '';
  return section('subscribers', 'Subscribers', summary(`This controller serves ${count(subscriberCount, 'stream')}.${shown}`), table([
    ['Subscriber', 'name', ({name}) => name || NONE],
    ['Client', 'name', ({owner}) => owner],
    ['Lag', 'number', ({lag}) => count(lag, 'record')],
  ], subscribers));
}
