// Why a pod is where it is, and what rules out other nodes: in the panel, and on the boxes of the picture.
import { get, pathOf } from "../lib/api.js";
import { h } from "../lib/dom.js";
import { amount, count } from "../lib/format.js";
import { link } from "../lib/router.js";
import { bestNodes, decidingParts } from "../model/scores.js";
import { explain } from "../model/simulation.js";
import { feasibleNodes, obstacleOf, scorerOf, verdict } from "../model/verdict.js";
import { Palette } from "../picture/colors.js";
import { busy, chip, facts, failed } from "./parts.js";

/** The reason why a pod is pending can change without a change of the pod. */
const refreshMilliseconds = 5000;
const partColors = new Palette();

export class Placement {
  constructor(changed) {
    this.changed = changed;
    this.forget();
  }

  forget() {
    Object.assign(this, { pod: null, object: null, status: null, error: null, marks: null });
    clearTimeout(this.timer);
    this.abort?.abort();
  }

  close() {
    this.forget();
  }

  /** Explains a pod from now on, or nothing. Asks again when the pod gets another node or phase. */
  select(pod) {
    if (["key", "node", "phase"].every((field) => pod?.[field] === this.pod?.[field])) return;
    this.forget();
    if (!pod) return;
    this.pod = pod;
    this.abort = new AbortController();
    this.#load(this.abort.signal);
  }

  async #load(signal) {
    const { namespace, name, phase } = this.pod;
    const explained = Promise.allSettled([explain(this.pod, signal)]);
    const [object] = await Promise.allSettled([get(pathOf({ resource: "pods", namespace, name }), { signal })]);
    if (signal.aborted) return;
    // The pod is shown first, because an explanation may have to list the whole cluster.
    this.object = object.value ?? null;
    this.changed();
    const [placement] = await explained;
    if (signal.aborted) return;
    this.status = placement.value ?? null;
    this.error = object.reason ?? placement.reason ?? null;
    this.marks = this.status && marksOf(this.status);
    if (phase === "Pending") this.timer = setTimeout(() => this.#load(signal), refreshMilliseconds);
    this.changed();
  }

  /** The sentence about the pod. It needs only the pod if there is no PodPlacement. */
  answer() {
    if (this.object) return h("p.answer", {}, verdict(this.object, this.status));
    return this.error ? failed(this.error) : busy("Loading…");
  }

  /** The scores of the best nodes, and the reasons against the others. */
  details() {
    const { object, status, error } = this;
    if (!object) return null;
    if (!status) return error ? h("p.hint", {}, `No details for each node: ${error.message}`) : busy("Checking each node…");
    const feasible = feasibleNodes(status);
    const rejected = (status.nodes ?? []).filter((node) => node.score === undefined);
    return [
      status.expectedUsage && h("p", {}, `It is expected to use ${usageText(status.expectedUsage)}.`),
      feasible.length > 0 && scores(feasible, status),
      rejected.length > 0 && [h("h3", {}, `It does not fit on ${count(rejected.length, "node")}`), reasons(rejected)],
      status.isLocal && h("p.hint", {}, `Computed by the console with the strategy ${scorerOf(status)}. `,
        "The cluster's scheduler may be configured differently.",
        status.unreadable?.length > 0 && ` It ignores what you may not list: ${status.unreadable.join(", ")}.`),
    ];
  }

  panel({ cluster }) {
    const { pod } = this;
    const now = cluster.pods.get(pod.key) ?? pod;
    return [
      h("h2", {}, pod.name),
      h(
        "p",
        {},
        chip(pod.namespace),
        now.owner && h(
          "a.chip",
          { href: link(["workloads"], { namespace: pod.namespace, find: pod.owner.split("/")[1] }) },
          now.owner,
        ),
        chip(now.problem || now.phase, now.problem ? "bad" : "")),
      this.answer(),
      this.details(),
      facts(Object.entries(now.requests).map(([name, value]) => [
        `Requested ${name}`,
        amount(name, value),
      ]).concat([["Restarts", now.restarts || ""]])),
      h("p.buttons", {}, h("a.button", { href: link(["pod", pod.namespace, pod.name]) }, "Details and logs"),
        now.node && h("a.button", { href: link(["nodes"], { node: now.node }) }, now.node)),
    ];
  }
}

/** What is written on the boxes: the score of each node, or that the pod doesn't fit. Only the best get a frame. */
function marksOf(status) {
  const best = new Set(bestNodes(feasibleNodes(status), status.node).map(({ name }) => name));
  return new Map((status.nodes ?? []).map(({ name, score }) => [name, score === undefined
    ? { text: "✕", isRejected: true }
    : { text: String(score), isBest: best.has(name) }]));
}

/** The best nodes and the pod's own. The bars show only the parts of the scores that differ. */
function scores(feasible, status) {
  const { node } = status;
  const shown = bestNodes(feasible, node);
  // If the best nodes are tied, the bars show their lead over the others.
  const isTied = decidingParts(shown).size === 0;
  const floors = decidingParts(isTied ? feasible : shown);
  const leadOf = (one) => [...floors].map(([part, floor]) => [part, (one.scores?.[part] ?? 0) - floor]);
  const most = Math.max(1, ...shown.map((one) => leadOf(one).reduce((sum, [, lead]) => sum + lead, 0)));
  partColors.learn(floors.keys());
  return [
    h("table.scores", {},
      h("caption", {}, "Scores of the best nodes", obstacleOf(status) && ", once that is resolved"),
      h("tbody", {}, shown.map((one) => scoreRow(one, one.name === node, leadOf(one), most)))),
    floors.size > 0 && h("p.parts", {}, "Lead in",
      [...floors.keys()].map((part) => h("span", {}, h("i", { style: { background: partColors.of(part) } }), part))),
  ];
}

const usageText = ({ cpu, memory }) => `${cpu} CPU and ${memory} of memory`;

function scoreRow({ name, score, scores: parts = {}, usage }, isOwn, leads, most) {
  const title = Object.entries(parts).map(([part, value]) => `${part} ${value}`)
    .concat(usage ? `Uses ${usageText(usage)}` : []).join("\n");
  return h("tr", { class: isOwn ? "own" : "", title },
    h("th", { scope: "row" }, h("a", { href: link(["nodes"], { node: name }) }, name)),
    h("td", {}, leads.length > 0 && h("span.stack", {},
      leads.map(([part, lead]) => h("i", { style: { width: `${(100 * lead) / most}%`, background: partColors.of(part) } })))),
    h("td.number", {}, String(score)));
}

/** Nodes by the reason against them, the most common first. */
function reasons(rejected) {
  const groups = new Map();
  for (const node of rejected) {
    const text = (node.failed ?? []).map(({ reason }) => reason).join(", ") || "unknown reason";
    if (!groups.has(text)) groups.set(text, []);
    groups.get(text).push(node);
  }
  return h("ul.reasons", {}, [...groups].sort((a, b) => b[1].length - a[1].length).map(([text, nodes]) => h("li", {},
    h("strong", {}, text),
    h("span", {}, nodes.length > 3 ? count(nodes.length, "node") : nodes.map(({ name }) => name).join(", ")),
    nodes[0].change && h("small", {}, `It would fit on ${nodes[0].name} with: ${nodes[0].change}`))));
}
