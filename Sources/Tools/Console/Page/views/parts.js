// Parts that several views have.
import { h } from "../lib/dom.js";
import { percent, sentence } from "../lib/format.js";

/** A bar that is full to a part from 0 to 1.
 *
 * @param kind "progress" if full is good; otherwise it is a warning */
export function meter(part, label, kind = "use") {
  const level = kind === "progress" ? (part >= 1 ? "done" : "") : part > 0.9 ? "high" : part > 0.75 ? "raised" : "";
  return h("span.meter", { role: "img", "aria-label": label ?? percent(part) },
    h("span.meter-fill", { class: level, style: { width: `${Math.min(100, part * 100)}%` } }));
}

export const chip = (text, kind = "") => h("span.chip", { class: kind }, text);

export const busy = (text) => h("p.busy", { role: "status" }, text);

/** What went wrong, and what helps. */
export function failed(error, action = "") {
  const missing = error.code === 403 && error.reason !== "Console" ? " Ask a cluster administrator for this permission." : "";
  return h("p.failed", { role: "alert" }, action && `${action}: `, missing ? sentence(error.message) : error.message, missing);
}

/** Names and values, as a list that screen readers know. Values that are missing are left out. */
export function facts(pairs) {
  return h("dl.facts", {}, pairs.filter(([, value]) => value !== "" && value !== null && value !== undefined)
    .map(([name, value]) => [h("dt", {}, name), h("dd", {}, value)]));
}

/** A table with a caption for screen readers.
 *
 * @param titles of the columns, as text or elements th; none for a table without a head */
export function table(caption, titles, rows) {
  const head = titles.map((title) => (typeof title === "string" ? h("th", { scope: "col" }, title) : title));
  return h("div.scroll", {}, h("table", {},
    h("caption.hidden-text", {}, caption), head.length > 0 && h("thead", {}, h("tr", {}, head)), h("tbody", {}, rows)));
}

export function select(label, options, value, change) {
  return h("label.field", {}, h("span", {}, label),
    h("select", { onchange: (event) => change(event.target.value) },
      options.map(([key, text]) => h("option", { value: key, selected: key === value }, text))));
}

/** A field for words to search for.
 *
 * @param events such as `oninput` for each key, or `onchange` when the words are complete */
export function search(label, value, events) {
  return h("label.field", {}, h("span", {}, label), h("input", { type: "search", value: value ?? "", ...events }));
}

/** Opens a dialog, and resolves to what `act` returns; to undefined if the dialog is closed without it.
 *
 * @param action the text of the button that confirms; null for a dialog that only informs
 * @param act does the work while the dialog waits; the dialog shows its errors, and stays */
export function ask(title, content, { action = "OK", kind = "primary", act = async () => true } = {}) {
  return new Promise((resolve) => {
    const problem = h("div");
    const confirm = h("button", { type: "submit", class: kind }, action);
    const dialog = h("dialog", { "aria-labelledby": "dialog-title" },
      h("form", {
        method: "dialog",
        onsubmit: async (event) => {
          event.preventDefault();
          confirm.disabled = true;
          problem.replaceChildren();
          try {
            const result = await act(new FormData(event.target));
            resolve(result);
            dialog.close();
          } catch (error) {
            problem.replaceChildren(failed(error));
            confirm.disabled = false;
          }
        },
      },
      h("h2", { id: "dialog-title" }, title), content, problem,
      h("div.buttons", {}, h("button", { type: "button", onclick: () => dialog.close() }, action ? "Cancel" : "Close"), action && confirm)));
    dialog.addEventListener("close", () => {
      dialog.remove();
      resolve(undefined);
    });
    document.getElementById("layer").append(dialog);
    dialog.showModal();
  });
}

/** Resolves to whether the user agrees to lose their edits. */
export const confirmDiscard = () => ask(
  "Discard your changes?",
  h("p", {}, "Your edits have not been applied."),
  { action: "Discard", kind: "danger" },
);

/** Says for a few seconds what was done, with a way back if there is one. */
export function say(text, undo) {
  const note = h("div.note", { role: "status" }, text,
    undo && h("button.quiet", { onclick: () => { note.remove(); undo(); } }, "Undo"));
  for (const old of document.querySelectorAll(".note")) old.remove();
  document.getElementById("layer").append(note);
  setTimeout(() => note.remove(), undo ? 12_000 : 5_000);
}
