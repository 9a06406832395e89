// Renders the store, namespaces, sessions, locks and subscribers.
import {badge, facts, note, section, summary, table} from './dom.js';
import {NONE, bytes, count, digits, duration, limited, use} from './format.js';
import {emptyText, link, lockLink, namespaceLink, pager, sessionLink, sorter} from './route.js';
import {usageBar} from './status.js';

// A list has its own view for later pages, because a URL holds one cursor.
const more = (view, route, next) => (route.view === view ? pager(route, next) : next && summary(link(view, {from: next, search: route.parameters.search}, `More ${view}`)));

const noMatch = ({parameters}, next, text) => summary(emptyText(next, parameters.search ? 'Nothing matches.' : text));

const entriesText = ({entryCount, maxEntryCount}) => limited(digits, entryCount, maxEntryCount);
const sizeText = ({sizeBytes, maxSizeBytes}) => limited(bytes, sizeBytes, maxSizeBytes);
const usedBar = (part) => usageBar(Math.max(use(part.entryCount, part.maxEntryCount), use(part.sizeBytes, part.maxSizeBytes)));

// `counts` is the response of /api/counts, or has `error` if that has failed.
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
    ['Namespace', 'name', ({name}) => namespaceLink(name)],
    ['Entries', 'wide number', entriesText],
    ['Size', 'wide number', sizeText],
    ['Used', 'number', usedBar],
  ], store.namespaces), more('namespaces', route, store.next));
}

const sessionCell = ({sessionId, description}) => [sessionLink(sessionId), note(description)];
const awaitedCell = ({awaitedNamespace, awaitedLock}) =>
  awaitedLock && [lockLink(awaitedNamespace, awaitedLock), note(awaitedNamespace)];

const SESSION_COLUMNS = [
  ['Session', 'name', sessionCell],
  ['Principal', 'wide', ({principal}) => principal || NONE],
  ['TTL', 'number', ({ttlMs}) => duration(ttlMs)],
  ['Entries', 'number', ({entryCount}) => digits(entryCount)],
];
const LOCK_COLUMN = ['Lock', 'name', ({namespace, key}) => lockLink(namespace, key)];
const NAMESPACE_COLUMN = ['Namespace', 'name', ({namespace}) => namespaceLink(namespace)];
const HOLDER_COLUMN = ['Holder', 'name', sessionCell];
const TOKEN_COLUMN = ['Fencing token', 'wide number', ({token}) => token];

export function sessionsSection(page, route) {
  const {sessions, next} = page;
  const orders = [['', 'by ID'], ['entries', 'most entries'], ['ttl', 'longest TTL']];
  return section('sessions', 'Sessions', sorter('sessions', route, orders, page),
      table([...SESSION_COLUMNS, ['Waiting for', 'name', (session) => awaitedCell(session) || NONE]], sessions) ||
          noMatch(route, next, 'No sessions are open.'),
      more('sessions', route, next));
}

export function locksSection(page, route) {
  const {locks, next} = page;
  return section('locks', 'Locks', sorter('locks', route, [['', 'by name'], ['newest', 'newest']], page),
      table([LOCK_COLUMN, NAMESPACE_COLUMN, HOLDER_COLUMN, TOKEN_COLUMN], locks) || noMatch(route, next, 'No locks are held.'),
      more('locks', route, next));
}

const heldLocksSection = (columns, {locks, next}, route) => section('locks', 'Locks',
    table([LOCK_COLUMN, ...columns, TOKEN_COLUMN], locks) || noMatch(route, next, 'No locks are held.'), pager(route, next));

export const namespaceSections = (namespace, route) => [
  section('namespace', `Namespace ${namespace.name || '(default)'}`,
      facts([['Entries', entriesText(namespace)], ['Size', sizeText(namespace)], ['Used', usedBar(namespace)]])),
  heldLocksSection([HOLDER_COLUMN], namespace, route),
];

export const sessionSections = (session, route) => [
  section('session', `Session ${session.sessionId}`, facts([
    ['Description', session.description],
    ['Principal', session.principal],
    ['TTL', duration(session.ttlMs)],
    ['Entries', digits(session.entryCount)],
    ['Waiting for', awaitedCell(session)],
  ])),
  heldLocksSection([NAMESPACE_COLUMN], session, route),
  session.namespaceCount > 0 && section('namespaces', 'Namespaces of its entries',
      session.namespaces.length < session.namespaceCount &&
          summary(`Showing the first ${session.namespaces.length} of ${count(session.namespaceCount, 'namespace')}.`),
      table([['Namespace', 'name', ({name}) => namespaceLink(name)], ['Entries', 'number', ({entryCount}) => digits(entryCount)]],
          session.namespaces)),
];

export const lockSections = (lock, route) => [
  section('lock', `Lock ${lock.key}`, facts([
    ['Namespace', namespaceLink(lock.namespace)],
    ['Holder', lock.sessionId ? sessionCell(lock) : badge('warn', 'none')],
    ['Fencing token', lock.token],
  ])),
  section('waiters', 'Waiting sessions, in order',
      table(SESSION_COLUMNS, lock.waiters) || noMatch(route, lock.next, 'No session is waiting.'), pager(route, lock.next)),
];

export function subscribersSection({subscribers, subscriberCount}) {
  const shown = subscribers.length < subscriberCount ? ` Showing the slowest ${subscribers.length}.` : '';
  return section('subscribers', 'Subscribers', summary(`This controller serves ${count(subscriberCount, 'stream')}.${shown}`), table([
    ['Subscriber', 'name', ({name}) => name || NONE],
    ['Client', 'name', ({owner}) => owner],
    ['Lag', 'number', ({lag}) => count(lag, 'record')],
  ], subscribers));
}
