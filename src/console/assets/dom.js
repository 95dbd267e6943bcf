// Builds elements. Strings only ever become text nodes; the content security policy forbids the
// properties that would parse them as markup.

/** @typedef {Node | string | number | false | null | undefined | Child[]} Child */

/** @param {Element} parent @param {...Child} children false, null and undefined are left out */
export function fill(parent, ...children) {
  const fragment = document.createDocumentFragment();
  for (const child of children.flat(Infinity)) {
    if (child !== false && child !== null && child !== undefined) fragment.append(child);
  }
  parent.replaceChildren(fragment);
}

/**
 * @param {string} selector a tag and its classes, such as "div.row.muted"
 * @param {...(Child | Record<string, any>)} children may begin with an object of attributes and
 *     listeners, such as {href: '#/keys', onclick: listener}
 * @returns {HTMLElement}
 */
export function el(selector, ...children) {
  const [tag, ...classes] = selector.split('.');
  const element = document.createElement(tag);
  if (classes.length > 0) element.className = classes.join(' ');
  const attributes = children[0]?.constructor === Object ? children.shift() : {};
  for (const [name, value] of Object.entries(attributes)) {
    if (name.startsWith('on')) element.addEventListener(name.slice(2), value);
    else if (value !== undefined && value !== false) element.setAttribute(name, value);
  }
  fill(element, children);
  return element;
}

/** @type {WeakMap<Element, string>} */
const drawn = new WeakMap();

/**
 * Fills `parent` unless it already shows `state`, so that a refresh keeps the focus, the selection
 * and the scroll position.
 * @param {Element} parent @param {any} state @param {() => Child} draw
 */
export function redraw(parent, state, draw) {
  const text = JSON.stringify(state);
  if (drawn.get(parent) === text) return;
  drawn.set(parent, text);
  fill(parent, draw());
}
