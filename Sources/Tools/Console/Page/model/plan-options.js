// The scope and the margin of plans, and the times at which they may run.
import { parseSelector, selectorText } from "../lib/selector.js";

/** @typedef {import("../lib/selector.js").Selector} Selector */
/** @typedef {{nodeSelector?: Selector, namespaceSelector?: Selector, podSelector?: Selector, minAge?: string,
 *   headroomPercent?: number, surviveNodeLoss?: boolean, allow?: string[], balance?: boolean,
 *   maxUsagePercent?: number}} Options */
/** @typedef {{schedule?: string, duration?: string, timeZone?: string}} TimeWindow */
/** Two fields of spec.rebalance.
 * @typedef {{options?: Options, windows?: TimeWindow[]}} Scope */

export const selectors = /** @type {const} */ ([
  ["nodeSelector", "Nodes"], ["namespaceSelector", "Namespaces"], ["podSelector", "Pods"],
]);

/** The values of options.allow. */
export const allowances = {
  SingleReplicas: "Single replicas that cannot surge: they are down during the move",
  Jobs: "Pods of Jobs: they start from the beginning",
  EmptyDir: "Pods with an emptyDir: its data is lost",
  CriticalPods: "System-critical pods",
  SoftRules: "Moves against a pod's preferred affinity or topology spread",
};

/** Reads the form of the options dialog. Empty fields are undefined, so that JSON omits them.
 *
 * @param {FormData} form
 * @returns {Scope} */
export function scopeOf(form) {
  const text = (/** @type {string} */ name, row = 0) => String(form.getAll(name)[row] ?? "").trim() || undefined;
  const allow = form.getAll("allow").map(String);
  const options = {
    ...Object.fromEntries(selectors.map(([name]) => [name, parseSelector(text(name) ?? "")])),
    minAge: text("minAge"),
    headroomPercent: Number(text("headroomPercent")) || undefined,
    maxUsagePercent: Number(text("maxUsagePercent")) || undefined,
    balance: form.has("balance") || undefined,
    // The default is the opposite of balance.
    surviveNodeLoss: form.has("surviveNodeLoss") === form.has("balance") ? form.has("surviveNodeLoss") : undefined,
    allow: allow.length ? allow : undefined,
  };
  const windows = form.getAll("schedule").map((_, row) => (
    { schedule: text("schedule", row), duration: text("duration", row), timeZone: text("timeZone", row) }
  )).filter(hasValues);
  if (windows.some(({ schedule, duration }) => !schedule || !duration)) {
    throw new Error("A time window needs a schedule and a duration.");
  }
  return { options: hasValues(options) ? options : undefined, windows: windows.length ? windows : undefined };
}

/** @param {object} fields */
const hasValues = (fields) => Object.values(fields).some((value) => value !== undefined);

/** A short text for each option that is set.
 *
 * @param {Scope} scope */
export function summaryOf({ options = {}, windows = [] }) {
  return [
    options.balance && "Balances instead of freeing nodes",
    ...selectors.map(([name, title]) => selectorText(options[name]) && `${title}: ${selectorText(options[name])}`),
    options.minAge && `Minimum age: ${options.minAge}`,
    options.headroomPercent && `Headroom: ${options.headroomPercent}\u00a0%`,
    options.maxUsagePercent && `Usage limit: ${options.maxUsagePercent}\u00a0%`,
    options.surviveNodeLoss && "Survives a node loss",
    options.surviveNodeLoss === false && "Keeps no room for a node loss",
    options.allow?.length && `Allowed: ${options.allow.join(", ")}`,
    ...windows.map(({ schedule, duration, timeZone = "UTC" }) => `Window: ${schedule} ${timeZone}, for ${duration}`),
  ].flatMap((text) => text || []);
}
