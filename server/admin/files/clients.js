// Renders namespaces, sessions, locks and subscribers.
import {note, section, summary, table} from './dom.js';
import {NONE, bytes, count, digits, duration} from './format.js';
import {emptyText, link, pager} from './route.js';

// A list has its own view for later pages, because a URL holds one cursor.
const more = (view, route, next) => (route.view === view ? pager(route, next) : next && summary(link(view, {from: next}, `More ${view}`)));

const entriesText = ({entryCount, maxEntryCount}) => `${digits(entryCount)} of ${digits(maxEntryCount)}`;
const sizeText = ({sizeBytes, maxSizeBytes}) => `${bytes(sizeBytes)} of ${bytes(maxSizeBytes)}`;
const usedText = (use) => `${Math.floor(100 * Math.max(use.entryCount / use.maxEntryCount, use.sizeBytes / use.maxSizeBytes))}%`;

export function namespacesSection(store, route) {
  return section('namespaces', 'Namespaces', summary(`The store holds ${entriesText(store)} entries, and ${sizeText(store)}.`), table([
    ['Namespace', 'name', ({name}) => name || '(default)'],
    ['Entries', 'wide number', entriesText],
    ['Size', 'wide number', sizeText],
    ['Used', 'number', usedText],
  ], store.namespaces), more('namespaces', route, store.next));
}

export function sessionsSection({sessions, next}, route) {
  return section('sessions', 'Sessions', table([
    ['Session', 'name', ({sessionId, description}) => [sessionId, note(description)]],
    ['Principal', 'wide', ({principal}) => principal || NONE],
    ['TTL', 'number', ({ttlMs}) => duration(ttlMs)],
    ['Entries', 'number', ({entryCount}) => digits(entryCount)],
    ['Waiting for', 'name', ({awaitedLock}) => awaitedLock || NONE],
  ], sessions) || summary('No sessions are open.'), more('sessions', route, next));
}

export function locksSection({locks, next}, route) {
  return section('locks', 'Locks', table([
    ['Lock', 'name', ({namespace, key}) => [key, note(namespace)]],
    ['Holder', 'name', ({sessionId, description}) => [sessionId, note(description)]],
    ['Fencing token', 'wide number', ({token}) => token],
  ], locks) || summary(emptyText(next, 'No locks are held.')), more('locks', route, next));
}

export function subscribersSection({subscribers, subscriberCount}) {
  const shown = subscribers.length < subscriberCount ? ` Showing the slowest ${subscribers.length}.` : '';
  return section('subscribers', 'Subscribers', summary(`This controller serves ${count(subscriberCount, 'stream')}.${shown}`), table([
    ['Subscriber', 'name', ({name}) => name || NONE],
    ['Client', 'name', ({owner}) => owner],
    ['Lag', 'number', ({lag}) => count(lag, 'record')],
  ], subscribers));
}
