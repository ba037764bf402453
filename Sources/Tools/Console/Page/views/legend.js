// Which color the pods of a picture have, and the legend that names the colors.
import { h } from "../lib/dom.js";
import { isFinished } from "../model/pod.js";
import { Palette } from "../picture/colors.js";

/** @typedef {{namespace: string, owner: string, phase: string}} Pod */
/** @typedef {"namespace" | "owner"} Kind */

/** More keys would fill the page with elements that nobody can tell apart by color. */
const keysMax = 200;
const palettes = { namespace: new Palette(), owner: new Palette() };

/** The colors of a cluster's pods. */
export class Coloring {
  /** @param {Iterable<Pod>} pods
   * @param {string} [kind] by default "namespace" if there are several, otherwise "owner" */
  constructor(pods, kind) {
    const shown = [...pods].filter((pod) => !isFinished(pod));
    const hasNamespaces = shown.some(({ namespace }) => namespace !== shown[0].namespace);
    /** @type {Kind} */
    this.kind = kind === "namespace" || kind === "owner" ? kind : hasNamespaces ? "namespace" : "owner";
    /** @type {Map<string, number>} */
    this.sizes = new Map();
    for (const name of shown.map((pod) => this.#nameOf(pod))) this.sizes.set(name, (this.sizes.get(name) ?? 0) + 1);
    palettes[this.kind].learn([...this.sizes.keys()].sort());
  }

  /** @param {Pod} pod */
  #nameOf({ namespace, owner }) {
    return this.kind === "namespace" ? namespace : `${namespace}/${owner}`;
  }

  /** @param {Pod} pod
   * @returns {string} */
  of(pod) {
    return palettes[this.kind].of(this.#nameOf(pod));
  }

  /** The keys of the legend, those with the most pods first.
   *
   * @param {string | undefined} selected
   * @param {(name: string) => void} select gets an empty name when the selected key is clicked again */
  keys(selected, select) {
    const names = [...this.sizes].sort((a, b) => b[1] - a[1]);
    return [
      names.slice(0, keysMax).map(([name, size]) => h(
        "button.key",
        { "data-key": name, "aria-pressed": String(selected === name), onclick: () => select(selected === name ? "" : name) },
        h("i", { style: { background: palettes[this.kind].of(name) } }),
        name.endsWith("/") ? `${name}no controller` : name,
        h("small", {}, size.toLocaleString("en")),
      )),
      names.length > keysMax && h("small", {}, `and ${names.length - keysMax} more`),
    ];
  }

  /** Returns whether a pod matches a key of the legend, or else a part of a name.
   *
   * @param {string} find
   * @returns {(pod: Pod & {key: string}) => boolean} */
  matcher(find) {
    if (this.sizes.has(find)) return (pod) => this.#nameOf(pod) === find;
    const text = find.toLowerCase();
    return (pod) => pod.key.toLowerCase().includes(text) || `${pod.namespace}/${pod.owner}`.toLowerCase().includes(text);
  }
}
