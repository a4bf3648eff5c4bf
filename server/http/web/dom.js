// Builds elements. Text never becomes markup: it goes only into text nodes and attributes.

const svgNames = new Set(['svg', 'circle', 'line', 'text', 'rect', 'title']);

export const find = (selector) => document.querySelector(selector);

export function make(name, attributes = {}, ...children) {
  const element = svgNames.has(name) ? document.createElementNS('http://www.w3.org/2000/svg', name) : document.createElement(name);
  for (const [key, value] of Object.entries(attributes)) element.setAttribute(key, value);
  element.append(...children);
  return element;
}

export const badge = (tone, text) => make('span', {}, make('span', { class: `badge ${tone}` }, text), ' ');
export const soft = (text) => make('span', { class: 'soft' }, text);
export const small = (text) => make('small', {}, text);

// Replaces only the children that differ. So a selection and the focus stay, and a screen reader repeats nothing.
export function show(parent, children) {
  children.forEach((child, at) => {
    const old = parent.childNodes[at];
    if (!old) parent.append(child);
    else if (!old.isEqualNode(child)) old.replaceWith(child);
  });
  while (parent.childNodes.length > children.length) parent.lastChild.remove();
}

// A row is a list of cells. A cell is a text, an element or a list of them.
export function showRows(selector, rows) {
  const table = find(`${selector} table`);
  const headings = table.tHead.rows[0].cells;
  const cell = (content, at) => make('td', { class: headings[at].className, 'data-heading': headings[at].textContent },
    make('div', {}, ...[content].flat().filter(Boolean)));
  show(table.tBodies[0], rows.map((row) => make('tr', {}, ...row.map(cell))));
}

export function showNote(selector, text) {
  show(find(`${selector} .note`), [new Text(text)]);
}
