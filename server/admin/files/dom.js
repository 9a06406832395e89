// Builds and updates elements. Data from the server is untrusted, so strings become text nodes only.

function fill(element, attributes, children) {
  for (const [name, value] of Object.entries(attributes)) {
    if (value) {
      element.setAttribute(name, value);
    }
  }
  element.append(...children.flat(Infinity).filter((child) => child || child === 0));
  return element;
}

// These create an element. Children may be nested arrays. Empty children and attributes are skipped.
export const el = (tag, attributes, ...children) => fill(document.createElement(tag), attributes, children);
export const svg = (tag, attributes, ...children) =>
  fill(document.createElementNS('http://www.w3.org/2000/svg', tag), attributes, children);

function patchAttributes(current, wanted) {
  for (const name of new Set([...current.getAttributeNames(), ...wanted.getAttributeNames()])) {
    if (!wanted.hasAttribute(name)) {
      current.removeAttribute(name);
    } else if (current.getAttribute(name) !== wanted.getAttribute(name)) {
      current.setAttribute(name, wanted.getAttribute(name));
    }
  }
}

// Replaces the content of `parent`. Existing nodes are reused, so a refresh keeps focus and selected text.
export function patch(parent, ...children) {
  const nodes = [...el('div', {}, children).childNodes];
  nodes.forEach((wanted, i) => {
    const current = parent.childNodes[i];
    if (!current) {
      parent.append(wanted);
    } else if (current.isEqualNode(wanted)) {
      return;
    } else if (current instanceof Element && current.nodeName === wanted.nodeName) {
      patchAttributes(current, wanted);
      patch(current, [...wanted.childNodes]);
    } else {
      current.replaceWith(wanted);
    }
  });
  while (parent.childNodes.length > nodes.length) {
    parent.lastChild.remove();
  }
}

export const section = (id, title, ...children) => el('section', {id}, el('h2', {}, title), children);
export const summary = (...children) => el('p', {class: 'summary'}, children);
export const note = (text) => text && el('small', {}, text);
export const styled = (style, ...children) => el('span', {class: style}, children);
export const badge = (style, text) => styled(`badge ${style}`, text);
export const notice = (...children) => el('p', {class: 'notice', role: 'status'}, children);
// `thresholds` can have the attributes `low`, `high` and `optimum`, by which the browser colors the bar.
export const bar = (value, max, text, thresholds = {}) =>
  [el('meter', {value: String(value), max: String(Math.max(max, 1)), ...thresholds, class: 'wide', 'aria-hidden': 'true'}), ' ', text];
export const separated = (items, separator) => items.filter(Boolean).map((item, i) => [i > 0 && separator, item]);

// Returns a list of [label, value] pairs, without those whose value is missing.
export function facts(pairs) {
  return el('dl', {}, pairs.filter(([, value]) => value || value === 0)
      .map(([label, value]) => el('div', {}, el('dt', {}, label), el('dd', {}, value))));
}

// Returns a table, or null if there are no items. A column is [title, CSS classes, item => content].
export function table(columns, items) {
  if (items.length === 0) {
    return null;
  }
  const head = columns.map(([title, style]) => el('th', {scope: 'col', class: style}, title));
  const row = (item) => el('tr', {}, columns.map(([, style, cell]) => el('td', {class: style}, cell(item))));
  return el('table', {}, el('thead', {}, el('tr', {}, head)), el('tbody', {}, items.map(row)));
}
