// Keeps the current view and its parameters in the URL fragment, such as #topic?name=orders.
import {el} from './dom.js';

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

// Returns links to the neighboring pages. `next` is the server's cursor, which is absent on the last page.
export function pager({view, parameters}, next) {
  const page = (from) => ({...parameters, from});
  if (next) {
    previousCursors.set(href(view, page(next)), parameters.from || '');
  }
  const previous = previousCursors.get(href(view, parameters));
  return (parameters.from || next) && el('nav', {class: 'pager', 'aria-label': 'Pages'},
      parameters.from && link(view, page(''), 'First'),
      previous !== undefined && link(view, page(previous), 'Previous'),
      next && link(view, page(next), 'Next'));
}

// Returns the text for a page without rows. It has a cursor if the server reached its work limit.
export const emptyText = (next, text) => (next ? 'No matches so far. Select Next to continue the search.' : text);
