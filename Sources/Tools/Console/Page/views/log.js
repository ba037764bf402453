// The log of a container, as it is written.
import { h, render } from "../lib/dom.js";
import { openLines } from "../lib/stream.js";
import { failed } from "./parts.js";

const linesMax = 5000;

export class Log {
  constructor(path, container) {
    Object.assign(this, { path, container, lines: [], filter: "", isPrevious: false });
    this.view = h("pre.log", { tabindex: "0", "aria-label": "Log" });
    this.note = h("p.hint", { role: "status" });
    this.element = h("div.log-frame", { "data-own": "true" }, h("div.controls", {},
      h(
        "label.field",
        {},
        h("span", {}, "Filter"),
        h(
          "input",
          { type: "search", oninput: (event) => { this.filter = event.target.value.toLowerCase(); this.#fill(); } },
        ),
      ),
      h(
        "label.field",
        {},
        h(
          "input",
          { type: "checkbox", onchange: (event) => { this.isPrevious = event.target.checked; this.start(); } },
        ),
        h("span", {}, "Previous container"),
      ),
      h(
        "label.field",
        {},
        h(
          "input",
          { type: "checkbox", onchange: (event) => this.view.classList.toggle("wrapped", event.target.checked) },
        ),
        h("span", {}, "Wrap lines"),
      )),
    this.note, this.view);
    this.start();
  }

  start() {
    this.close();
    this.lines = [];
    this.view.replaceChildren();
    const query = new URLSearchParams({
      container: this.container,
      tailLines: 1000,
      ...(this.isPrevious ? { previous: true } : { follow: true })
    });
    render(this.note, "Loading the log…");
    this.end = openLines(`${this.path}/log?${query}`, (lines) => this.#add(lines), (error) => {
      this.end = null;
      render(this.note, error ? failed(error) : this.lines.length ? "End of the log." : "The log is empty.");
    });
  }

  #add(lines) {
    if (!this.lines.length) render(this.note, this.isPrevious ? "" : "Following the log.");
    this.lines.push(...lines);
    const surplus = this.lines.length - linesMax;
    if (surplus > 0) this.lines.splice(0, surplus);
    const isAtEnd = this.view.scrollTop + this.view.clientHeight > this.view.scrollHeight - 40;
    this.view.append(...lines.filter((line) => this.#isShown(line)).map((line) => h("div", {}, line || " ")));
    while (this.view.childElementCount > linesMax) this.view.firstElementChild.remove();
    if (isAtEnd) this.view.scrollTop = this.view.scrollHeight;
  }

  #isShown(line) {
    return !this.filter || line.toLowerCase().includes(this.filter);
  }

  #fill() {
    this.view.replaceChildren(...this.lines.filter((line) => this.#isShown(line)).map((line) => h("div", {}, line || " ")));
    this.view.scrollTop = this.view.scrollHeight;
  }

  close() {
    this.end?.();
  }
}
