// Edits an object as YAML: a dry run of the server shows what would change, before it does.
import { send } from "../lib/api.js";
import { diff, hunks } from "../lib/diff.js";
import { h, render } from "../lib/dom.js";
import { placeAt, withoutManagedFields } from "../lib/yaml.js";
import { fieldsAt } from "../model/openapi.js";
import { CodeArea } from "./code-area.js";
import { busy, confirmDiscard, failed } from "./parts.js";

const yaml = "application/yaml";
const fieldsMax = 40;

export class Editor {
  /** @param kind {group, version, kind}
   * @param target {path, method: "PUT" or "POST"}
   * @param saved called after a change */
  constructor(kind, target, { isReadOnly, saved }) {
    Object.assign(this, { kind, target, isReadOnly, saved });
    this.original = "";
    /** The text that the displayed difference belongs to; null if none is displayed. */
    this.reviewed = null;
    this.code = new CodeArea({
      "aria-label": "YAML", readonly: isReadOnly,
      oninput: () => this.#edited(), onclick: () => this.hint(), onkeydown: (event) => this.#key(event),
    });
    this.area = this.code.area;
    this.area.onkeyup = (event) => { if (event.key.startsWith("Arrow")) this.hint(); };
    this.reviewing = h("button.primary", { disabled: true, onclick: () => this.review() }, "Review changes");
    this.fields = h("aside.fields", { "aria-label": "Fields at the cursor" });
    this.result = h("div.result");
    this.element = h("div.editor", { "data-own": "true" },
      !isReadOnly && h("div.buttons", {}, this.reviewing,
        target.method === "PUT" && h("button", { onclick: () => this.#reload() }, "Reload")),
      this.result, h("div.editing", {}, this.code.element, !isReadOnly && this.fields));
  }

  get hasUnsavedChanges() {
    return this.code.text !== this.original;
  }

  async #read() {
    const response = await send("GET", `/cluster${this.target.path}`, { accept: yaml });
    return withoutManagedFields(await response.text());
  }

  /** Shows the object as the server has it. */
  async load() {
    render(this.result, busy("Loading…"));
    try {
      this.begin(await this.#read());
      render(this.result);
    } catch (error) {
      render(this.result, failed(error));
    }
  }

  async #reload() {
    if (!this.hasUnsavedChanges || await confirmDiscard()) await this.load();
  }

  /** Begins with a text in place of an object. */
  begin(text) {
    this.code.text = text;
    this.original = this.code.text;
    this.reviewed = null;
    this.reviewing.disabled = false;
  }

  #edited() {
    this.#withdrawStaleReview();
    this.hint();
  }

  /** @returns whether the text has changed since its review */
  #withdrawStaleReview() {
    if (this.reviewed === null || this.reviewed === this.code.text) return false;
    this.reviewed = null;
    render(this.result, h("p.hint", { role: "status" }, "The text has changed. Review it again."));
    return true;
  }

  async #write(body, query) {
    const { method, path } = this.target;
    const response = await send(
      method,
      `/cluster${path}?fieldManager=martlet-console&fieldValidation=Strict${query}`,
      { body, type: yaml, accept: yaml },
    );
    return withoutManagedFields(await response.text());
  }

  /** Asks the server what the object would become. */
  async review() {
    const { text } = this.code;
    const isUpdate = this.target.method === "PUT";
    this.reviewed = text;
    render(this.result, busy("Running a server-side dry run…"));
    try {
      const before = isUpdate ? await this.#read() : "";
      const after = await this.#write(text, "&dryRun=All");
      if (this.reviewed !== text) return;
      // Without a resourceVersion, an update would also overwrite changes made after the review. The result has one.
      const body = isUpdate && !/^ {2}resourceVersion: "?\d/m.test(text) ? after : text;
      const lines = hunks(diff(before, after).filter((line) => !/^ {2}(resourceVersion|generation):/.test(line.text)));
      render(this.result, lines.length ? this.#difference(lines, body) : h("p.hint", {}, "Nothing would change."));
    } catch (error) {
      if (this.reviewed === text) this.#fail(error);
    }
  }

  #difference(lines, body) {
    return [
      h("pre.diff", { "aria-label": "Changes" }, lines.map((line) => (line
        ? h("span", { class: line.kind }, `${{ same: " ", old: "-", new: "+" }[line.kind]} ${line.text}\n`)
        : h("span.gap", {}, "…\n")))),
      h("div.buttons", {},
        h("button.primary", { onclick: () => this.#apply(body) }, "Apply"),
        h("button", { onclick: () => { this.reviewed = null; render(this.result); } }, "Keep editing")),
    ];
  }

  async #apply(body) {
    if (this.#withdrawStaleReview()) return;
    const { text } = this.code;
    this.reviewed = null;
    render(this.result, busy("Applying…"));
    // The text is replaced afterwards, so edits in the meantime would be lost.
    this.area.readOnly = true;
    try {
      await this.#write(body, "");
      this.original = text;
      render(this.result);
      await this.saved();
    } catch (error) {
      this.#fail(error);
    }
    this.area.readOnly = false;
  }

  /** The error stays while the user corrects the text. */
  #fail(error) {
    this.reviewed = null;
    const isConflict = error.code === 409 && this.target.method === "PUT";
    render(this.result, failed(error),
      isConflict && h("p.hint", {}, "The object has changed since you opened it. Reload it, and make your change again."));
  }

  /** Shows the fields that can stand at the cursor. */
  async hint() {
    if (this.isReadOnly) return;
    const place = placeAt(this.area.value, this.area.selectionStart);
    if (!place) return;
    try {
      const word = place.word.toLowerCase();
      const fields = (await fieldsAt(this.kind, place.path)).filter(({ name }) => name.toLowerCase().startsWith(word));
      this.completions = fields.map((field) => () => this.#insert(field, place.word));
      render(this.fields, h("h3", {}, place.path.join(".") || this.kind.kind), h("small", {}, "Ctrl+Space completes"),
        fields.slice(0, fieldsMax).map((field, index) => h("button.quiet", { "data-key": field.name, onclick: this.completions[index] },
          h("b", {}, field.name), ` ${field.type}`, h("small", {}, field.description.split(/(?<=\.) /)[0]))));
    } catch (error) {
      render(this.fields, h("p.hint", {}, `Field help is unavailable: ${error.message}`));
    }
  }

  #insert({ name, type }, word) {
    const { area } = this;
    area.focus();
    area.setRangeText(
      `${name}:${["object", "array"].includes(type) || type.startsWith("list") ? "" : " "}`,
      area.selectionStart - word.length,
      area.selectionStart,
      "end",
    );
    area.dispatchEvent(new Event("input"));
  }

  #key(event) {
    if (event.key !== " " || !event.ctrlKey || !this.completions?.length) return;
    event.preventDefault();
    if (this.completions.length === 1) this.completions[0]();
    else this.fields.querySelector("button")?.focus();
  }
}
