import assert from "node:assert/strict";
import test from "node:test";
import { installDocument } from "./support/document.mjs";
import { load } from "./support/page.mjs";

installDocument();
const { h, render, svg } = await load("lib/dom.js");

test("h sets classes and attributes, and omits absent ones", () => {
  const element = h("button.a.b", { class: "c ", disabled: true, hidden: false, title: null, tabindex: 0 }, "Save");
  assert.equal(`${element}`, '<button class="a b c" disabled="" tabindex="0">Save</button>');
  assert.equal(`${h(".box")}`, '<div class="box"></div>');
});

test("handlers, values and styles are properties, as the Content Security Policy requires", () => {
  const onclick = () => {};
  const element = h("input", { onclick, value: "text", style: { width: "5%" } });
  assert.deepEqual([element.onclick, element.value, element.style.cssText], [onclick, "text", "width: 5%;"]);
  assert.deepEqual(element.attributes, []);
});

test("children are flattened, and strings are never HTML", () => {
  const children = [["<b>", [null, 0]], false, undefined];
  assert.equal(`${h("p", {}, children)}`, "<p>&lt;b>0</p>");
  const parent = h("p");
  render(parent, children);
  assert.equal(`${parent}`, "<p>&lt;b>0</p>");
});

test("svg uses the SVG namespace", () => {
  const element = svg("g", { fill: "red" }, svg("path"));
  assert.equal(element.namespaceURI, "http://www.w3.org/2000/svg");
  assert.equal(`${element}`, '<g fill="red"><path></path></g>');
});

test("render updates an element in place", () => {
  const link = h("a", { href: "#old", title: "old", onclick: () => "old" }, "old");
  const parent = h("div", {}, link);
  render(parent, h("a", { href: "#new", onclick: () => "new", style: { color: "red" } }, "new"));
  assert.equal(parent.firstChild, link);
  assert.equal(`${parent}`, '<div><a href="#new">new</a></div>');
  assert.deepEqual([link.onclick(), link.style.cssText], ["new", "color: red;"]);
});

test("render replaces an element with another tag, and removes surplus children", () => {
  const parent = h("div", {}, h("p"), h("p"), "text");
  render(parent, h("h1"));
  assert.equal(`${parent}`, "<div><h1></h1></div>");
});

test("keyed children keep their identity when they move", () => {
  const items = (keys) => [...keys].map((key) => h("li", { "data-key": key }, key));
  const [a, b, c] = items("abc");
  const list = h("ul", {}, a, b, c);
  render(list, items("cxa"));
  assert.deepEqual(list.childNodes.map((item) => item.firstChild.data), ["c", "x", "a"]);
  assert.equal(list.childNodes[0], c);
  assert.equal(list.childNodes[2], a);
  assert.equal(b.parentNode, null);
});

test("the focused field keeps what the user typed", () => {
  const focused = h("input", { value: "typed" });
  const other = h("input", { value: "old" });
  document.activeElement = focused;
  render(h("form", {}, focused, other), h("input", { value: "new" }), h("input", { value: "new" }));
  assert.deepEqual([focused.value, other.value], ["typed", "new"]);
});

test("an element with data-own is never merged with another one", () => {
  const terminal = h("div", { "data-own": "true" }, "output");
  const parent = h("main", {}, h("div"));
  render(parent, terminal);
  render(parent, terminal);
  assert.equal(parent.firstChild, terminal);
  render(parent, h("div", {}, "other"));
  assert.equal(`${parent}`, "<main><div>other</div></main>");
  assert.equal(terminal.firstChild.data, "output");
});
