// Elements from descriptions. Text is always text: nothing here reads HTML.

/** Makes an element: h("button.primary", {onclick: save, disabled: true}, "Save"). Arrays of children are flattened, and
 * null, undefined and false are left out. Properties whose names begin with "on" are handlers. */
export function h(description, properties, ...children) {
  const [tag, ...classes] = description.split(".");
  const element = document.createElement(tag || "div");
  if (classes.length) element.className = classes.join(" ");
  for (const [name, value] of Object.entries(properties ?? {})) {
    if (value === undefined || value === null || value === false) continue;
    if (name.startsWith("on")) element[name] = value;
    else if (name === "value") element.value = value;
    else if (name === "style") for (const [rule, text] of Object.entries(value)) element.style.setProperty(rule, text);
    else if (name === "class") element.classList.add(...value.split(" ").filter(Boolean));
    else element.setAttribute(name, value === true ? "" : value);
  }
  element.append(...children.flat(Infinity).filter((child) => child !== null && child !== undefined && child !== false));
  return element;
}

/** The same for SVG. */
export function svg(tag, attributes, ...children) {
  const element = document.createElementNS("http://www.w3.org/2000/svg", tag);
  for (const [name, value] of Object.entries(attributes ?? {})) element.setAttribute(name, value);
  element.append(...children);
  return element;
}

const handlers = [
  "onclick",
  "oninput",
  "onchange",
  "onkeydown",
  "onsubmit",
  "onpointerenter",
  "onpointerleave",
  "onfocus",
];

/** Makes the children of an element equal to new ones, and keeps those that are alike, with their focus, selection and
 * scroll position. An element's attribute data-key says which one it is among its siblings. */
export function render(parent, ...children) {
  const wanted = children.flat(Infinity).filter((child) => child !== null && child !== undefined && child !== false)
    .map((child) => (child instanceof Node ? child : document.createTextNode(child)));
  const keyed = new Map();
  for (const child of parent.childNodes) if (child.dataset?.key) keyed.set(child.dataset.key, child);
  let place = parent.firstChild;
  for (const next of wanted) {
    const key = next.dataset?.key;
    const old = key ? keyed.get(key) : place?.dataset?.key ? null : place;
    if (old && alike(old, next)) {
      if (old === place) place = place.nextSibling;
      else parent.insertBefore(old, place);
      if (old !== next) update(old, next);
    } else {
      parent.insertBefore(next, place);
    }
  }
  while (place) {
    const rest = place.nextSibling;
    place.remove();
    place = rest;
  }
}

function alike(old, next) {
  return old === next || (old.nodeName === next.nodeName && !old.dataset?.own && !next.dataset?.own);
}

function update(old, next) {
  if (old.nodeType === Node.TEXT_NODE) {
    if (old.data !== next.data) old.data = next.data;
    return;
  }
  // The user opens and closes these.
  if (old.nodeName === "DETAILS") next.open = old.open;
  for (const { name } of [...old.attributes]) if (!next.hasAttribute(name)) old.removeAttribute(name);
  for (const { name, value } of next.attributes) {
    if (name === "style") continue;
    if (old.getAttribute(name) !== value) old.setAttribute(name, value);
  }
  // The policy of the page permits styles that scripts set by rules, and no attribute with them.
  if (next.style?.cssText !== old.style?.cssText) old.style.cssText = next.style.cssText;
  for (const name of handlers) old[name] = next[name];
  if ("checked" in next && old.checked !== next.checked) old.checked = next.checked;
  const isField = ["INPUT", "TEXTAREA"].includes(next.nodeName);
  if (isField && old !== document.activeElement && old.value !== next.value) old.value = next.value;
  if (next.nodeName !== "TEXTAREA") render(old, ...next.childNodes);
  if (next.nodeName === "SELECT" && old.value !== next.value) old.value = next.value;
}

/** Tells screen readers what has changed. */
export function announce(text) {
  document.getElementById("announcer").textContent = text;
}
