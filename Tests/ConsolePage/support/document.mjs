// The part of the DOM that lib/dom.js uses. It has no innerHTML.

class FakeNode {
  static TEXT_NODE = 3;
  parentNode = null;
  childNodes = [];

  get firstChild() {
    return this.childNodes[0] ?? null;
  }

  get nextSibling() {
    const siblings = this.parentNode?.childNodes ?? [];
    return siblings[siblings.indexOf(this) + 1] ?? null;
  }

  remove() {
    this.parentNode?.childNodes.splice(this.parentNode.childNodes.indexOf(this), 1);
    this.parentNode = null;
  }

  insertBefore(child, next) {
    child.remove();
    this.childNodes.splice(next ? this.childNodes.indexOf(next) : this.childNodes.length, 0, child);
    child.parentNode = this;
  }

  append(...children) {
    for (const child of children) this.insertBefore(child instanceof FakeNode ? child : new FakeText(child), null);
  }
}

class FakeText extends FakeNode {
  nodeType = FakeNode.TEXT_NODE;
  nodeName = "#text";

  constructor(data) {
    super();
    this.data = String(data);
  }

  toString() {
    return this.data.replaceAll("<", "&lt;");
  }
}

class FakeElement extends FakeNode {
  #attributes = new Map();
  style = { cssText: "", setProperty(name, value) { this.cssText += `${name}: ${value};`; } };
  classList = { add: (...names) => { this.className = [this.getAttribute("class") ?? [], names].flat().join(" "); } };

  constructor(tag, namespaceURI) {
    super();
    this.nodeName = tag.toUpperCase();
    this.namespaceURI = namespaceURI;
  }

  set className(names) { this.setAttribute("class", names); }
  get dataset() { return { key: this.#attributes.get("data-key"), own: this.#attributes.get("data-own") }; }
  get attributes() { return [...this.#attributes].map(([name, value]) => ({ name, value })); }
  hasAttribute(name) { return this.#attributes.has(name); }
  getAttribute(name) { return this.#attributes.get(name) ?? null; }
  setAttribute(name, value) { this.#attributes.set(name, String(value)); }
  removeAttribute(name) { this.#attributes.delete(name); }

  /** The element as HTML. */
  toString() {
    const tag = this.nodeName.toLowerCase();
    const attributes = this.attributes.map(({ name, value }) => ` ${name}="${value}"`).join("");
    return `<${tag}${attributes}>${this.childNodes.join("")}</${tag}>`;
  }
}

export function installDocument() {
  globalThis.Node = FakeNode;
  globalThis.document = {
    activeElement: null,
    createElement: (tag) => new FakeElement(tag),
    createElementNS: (namespace, tag) => new FakeElement(tag, namespace),
    createTextNode: (data) => new FakeText(data),
  };
}
