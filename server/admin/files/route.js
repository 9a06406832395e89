// Keeps the current view and its parameters in the URL fragment, such as #topic?name=orders.
import {el, summary} from './dom.js';

const previousCursors = new Map();  // from the URL of a page to the cursor of the page before it

export function currentRoute() {
  const [, view, query] = location.hash.match(/^#?([^?]*)\??(.*)$/);
  return {view: view || 'overview', parameters: Object.fromEntries(new URLSearchParams(query))};
}

// Appends the parameters that are not empty to `path`.
export function withQuery(path, parameters) {
  const query = new URLSearchParams(Object.entries(parameters).filter(([, value]) => value || value === 0).sort());
  return String(query) ? `${path}?${query}` : path;
}

export const href = (view, parameters = {}) => withQuery(`#${view}`, parameters);
export const link = (view, parameters, ...children) => el('a', {href: href(view, parameters)}, children);
export const topicLink = (name) => link('topic', {name}, name);
export const brokerLink = (id) => link('broker', {id}, String(id));
export const sessionLink = (id) => link('session', {id}, id);
export const lockLink = (namespace, key) => link('lock', {namespace, key}, key);
export const namespaceLink = (name) => link('namespace', {name}, name || '(default)');

// Returns links to the neighboring pages. `next` is the server's cursor, which is absent on the last page.
export function pager({view, parameters}, next) {
  const page = (from) => ({...parameters, from});
  if (next) {
    previousCursors.set(href(view, page(next)), parameters.from || '');
  }
  const previous = previousCursors.get(href(view, parameters));
  // Disabled links keep their place, so that the keyboard focus stays on the same one from page to page.
  const step = (label, isEnabled, from) => el('a', {href: isEnabled && href(view, page(from))}, label);
  return (parameters.from || next) && el('nav', {class: 'pager', 'aria-label': 'Pages'},
      step('First', parameters.from, ''), step('Previous', previous !== undefined, previous), step('Next', next, next));
}

// Returns links that sort a list. An order is [the value of the `sort` parameter, its label].
export function sorter(view, route, orders, {isCut}, name = view) {
  const {sort, ...others} = route.parameters;
  const choice = ([order, label]) => el('a', {
    href: href(view, {...others, sort: order, from: ''}),
    'aria-current': order === (sort || '') && 'true',
  }, label);
  return [el('nav', {class: 'filters', 'aria-label': `Order of ${name}`}, orders.map(choice)),
          isCut && summary('Showing only the first 50 in this order.')];
}

// Returns the text for a page without rows. It has a cursor if the server reached its work limit.
export const emptyText = (next, text) => (next ? 'No matches so far. Select Next to continue the search.' : text);
