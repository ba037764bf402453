// A text area for YAML, with line numbers and colors. The text area is transparent, and covers a colored copy of
// its visible lines.
import { h, render } from "../lib/dom.js";
import { tokensOf } from "../lib/yaml.js";

/** As in the style sheet. */
const lineHeight = 19;

export class CodeArea {
  /** @param {Record<string, unknown>} properties of the text area */
  constructor(properties) {
    /** @type {HTMLTextAreaElement} */
    this.area = h("textarea", { spellcheck: "false", autocapitalize: "off", wrap: "off", ...properties });
    /** @type {HTMLElement} */
    this.numbers = h("pre.code-numbers", { "aria-hidden": "true" });
    /** @type {HTMLElement} */
    this.copy = h("pre.code-copy", { "aria-hidden": "true" });
    this.element = h("div.code", {}, this.copy, this.numbers, this.area);
    this.area.addEventListener("input", () => this.#paint());
    this.area.addEventListener("scroll", () => this.#paint(), { passive: true });
    new ResizeObserver(() => this.#paint()).observe(this.area);
  }

  get text() {
    return this.area.value;
  }

  set text(text) {
    this.area.value = text;
    this.#paint();
  }

  #paint() {
    const { scrollTop, scrollLeft, clientHeight, value } = this.area;
    const first = Math.max(0, Math.floor(scrollTop / lineHeight) - 1);
    const lines = value.split("\n").slice(first, first + Math.ceil(clientHeight / lineHeight) + 2);
    /** @type {(line: string) => {kind: string, text: string}[]} */
    const tokens = tokensOf;
    render(this.copy, lines.map((line) => [tokens(line).map(({ kind, text }) => h("span", { class: kind }, text)), "\n"]));
    render(this.numbers, lines.map((_, index) => first + index + 1).join("\n"));
    const top = first * lineHeight - scrollTop;
    this.copy.style.transform = `translate(${-scrollLeft}px, ${top}px)`;
    this.numbers.style.transform = `translateY(${top}px)`;
  }
}
