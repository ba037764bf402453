// The summary of any object: the columns of `kubectl get -o wide`, its owners, labels and conditions.
import { get } from "../lib/api.js";
import { h } from "../lib/dom.js";
import { age } from "../lib/format.js";
import { toneOf } from "../model/cells.js";
import { chip, facts, table } from "./parts.js";

/** @typedef {{type: string, status: string, reason?: string, message?: string, lastTransitionTime?: string}} Condition */
/** @typedef {object} Table
 * @property {{name: string}[]} columnDefinitions
 * @property {{cells: unknown[], object: {status?: {conditions?: unknown}, metadata: {creationTimestamp?: string,
 *   labels?: Record<string, string>, ownerReferences?: {kind: string, name: string}[]}}}[]} rows */

const accept = "application/json;as=Table;v=v1;g=meta.k8s.io,application/json";

/** @param {string} path of the object */
export async function summaryOf(path) {
  /** @type {Partial<Table>} */
  const { columnDefinitions = [], rows = [] } = await get(`${path}?includeObject=Object`, { accept });
  // An extension API server may not make tables.
  if (!rows.length) return null;
  const [{ cells, object: { metadata, status } }] = rows;
  const columns = columnDefinitions.map(({ name }, index) => ({ name, text: String(cells[index] ?? "") }))
    .filter(({ name, text }) => !["Name", "Age", "Created At"].includes(name) && text !== "<none>");
  const labels = Object.entries(metadata.labels ?? {});
  const conditions = status?.conditions;
  return [
    facts([
      ...columns.map(({ name, text }) => [name, text && h("span", { class: toneOf(name, text) }, text)]),
      ["Age", metadata.creationTimestamp && age(metadata.creationTimestamp)],
      ["Owners", (metadata.ownerReferences ?? []).map(({ kind, name }) => `${kind}/${name}`).join(", ")],
      ["Labels", labels.length ? labels.map(([key, value]) => chip(`${key}=${value}`)) : ""],
    ]),
    Array.isArray(conditions) && conditions.length > 0
      && table("Conditions", ["Condition", "Status", "Reason", "Age", "Message"], conditions.map(conditionRow)),
  ];
}

/** @param {Condition} condition */
function conditionRow({ type, status, reason, message, lastTransitionTime }) {
  const words = [type, status, reason, lastTransitionTime && age(lastTransitionTime)];
  return h("tr", {}, words.map((word) => h("td.word", {}, word)), h("td", {}, message));
}
