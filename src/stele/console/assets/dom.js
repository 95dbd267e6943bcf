// Builds elements. Strings only ever become text nodes; the content security policy forbids the
// properties that would parse them as markup.

/** @typedef {Node | string | number | false | null | undefined | Children} Child */
/** @typedef {Child[]} Children */
/** @typedef {Record<string, string | number | boolean | undefined | ((event: never) => unknown)>} Attributes */

/**
 * The type of the element that a selector such as "input.grow" describes.
 * @template {string} S
 * @typedef {S extends `${infer Tag}.${string}` ? ElementOf<Tag>
 *     : S extends keyof HTMLElementTagNameMap ? HTMLElementTagNameMap[S] : HTMLElement} ElementOf
 */

/** @param {string} selector of an element that index.html always has @returns {HTMLElement} */
export const pagePart = (selector) => /** @type {HTMLElement} */ (document.querySelector(selector));

/** @param {Element} parent @param {...Child} children false, null and undefined are left out */
export function fill(parent, ...children) {
  const fragment = document.createDocumentFragment();
  for (const child of /** @type {unknown[]} */ (children).flat(Infinity)) {
    if (child === false || child === null || child === undefined) continue;
    fragment.append(child instanceof Node ? child : String(child));
  }
  parent.replaceChildren(fragment);
}

/**
 * @template {string} S
 * @param {S} selector a tag and its classes, such as "div.row.muted"
 * @param {...(Child | Attributes)} children may begin with an object of attributes and
 *     listeners, such as {href: '#/keys', onclick: listener}
 * @returns {ElementOf<S>}
 */
export function el(selector, ...children) {
  const [tag, ...classes] = selector.split('.');
  const element = document.createElement(tag);
  if (classes.length > 0) element.className = classes.join(' ');
  const attributes = children[0]?.constructor === Object ? /** @type {Attributes} */ (children.shift()) : {};
  for (const [name, value] of Object.entries(attributes)) {
    if (name.startsWith('on')) element.addEventListener(name.slice(2), /** @type {EventListener} */ (value));
    else if (value !== undefined && value !== false) element.setAttribute(name, String(value));
  }
  fill(element, /** @type {Children} */ (children));
  return /** @type {ElementOf<S>} */ (element);
}

const CONTROLS = 'a[href], button, input, [tabindex]';

/** @param {Element} control @returns {string} what tells it from the others, also when it is drawn again */
const identityOf = (control) =>
  control.getAttribute('data-focus') ?? (control.id || control.getAttribute('href') || control.textContent || '');

/**
 * @param {Element} parent
 * @returns {() => void} gives the focus back if its element in `parent` has been replaced. If that
 *     has no successor, the control that is now in its place gets it.
 */
export function rememberFocus(parent) {
  const focused = document.activeElement;
  if (!focused || !parent.contains(focused)) return () => {};
  const controls = () => /** @type {HTMLElement[]} */ ([...parent.querySelectorAll(CONTROLS)]);
  const place = controls().findIndex((control) => control === focused);
  return () => {
    if (focused.isConnected) return;
    const now = controls();
    const same = [now[place], ...now].find((control) => control && identityOf(control) === identityOf(focused));
    (same ?? now[place] ?? now.at(-1))?.focus({preventScroll: true});
  };
}

/** @type {WeakMap<Element, string>} */
const drawn = new WeakMap();

/**
 * Fills `parent` unless it already shows `state`, so that a refresh keeps the selection and the
 * scroll position. The focus stays in any case.
 * @param {Element} parent @param {unknown} state @param {() => Child} draw
 */
export function redraw(parent, state, draw) {
  const text = JSON.stringify(state);
  if (drawn.get(parent) === text) return;
  drawn.set(parent, text);
  const restoreFocus = rememberFocus(parent);
  fill(parent, draw());
  restoreFocus();
}
