// Consolidation plans: what to ask the scheduler, and what its result means.
import { count } from "../lib/format.js";

/** @typedef {{namespace: string, name: string, from: string, to: string, phase?: string,
 *   surge?: boolean, balances?: string}} Move */
/** @typedef {{survives: boolean, survivesBefore: boolean, message?: string}} LossCheck */
/** @typedef {{risks?: {reason: string, workload: string, message: string}[], nodeLoss?: LossCheck,
 *   zoneLoss?: LossCheck}} Assessment */
/** @typedef {{nodes: number, nodesInUse: number, cpuUtilization: number, gpus?: number, gpusOfNodesInUse?: number,
 *   cost?: string}} Use */
/** @typedef {{namespace: string, kind: string, name: string, replicas: number, topology: string, domain: string}} Loss */
/** The status of a SchedulingSimulation. `isLocal` says that the console has computed it.
 * @typedef {{moves?: Move[], freedNodes?: string[], keptNodes?: {name: string, reason: string, message: string}[],
 *   lostRedundancy?: Loss[], pods?: {namespace: string, name: string, node?: string}[], isLocal?: boolean,
 *   openedNodes?: string[], imbalances?: {subject: string, message: string, obstacle?: string}[],
 *   summary: {moved: number, unschedulable: number, minNodes?: number, before: Use, after: Use}} & Assessment} Outcome */
/** @typedef {{phase?: string, message?: string, plannedMoves?: number, completedMoves?: number, moves?: Move[],
 *   evictions?: number, freedNodes?: number, evictionsLastHour?: number,
 *   skipped?: {message: string}[]} & Assessment} Progress */
/** @typedef {{spec?: {rebalance?: {mode?: string, maxEvictionsPerHour?: number, maxEvictionsPerNode?: number,
 *   plan?: object}}, status?: {rebalance?: Progress}}} Policy */
/** @typedef {{value: string, label: string, tone: "good" | "bad" | "", title?: string}} Figure */

/** The default of spec.rebalance.maxEvictionsPerHour. */
const evictionsPerHourDefault = 60;
const imbalancesMax = 3;

/** @param {Policy | undefined} policy */
export const hourlyLimitOf = (policy) => policy?.spec?.rebalance?.maxEvictionsPerHour ?? evictionsPerHourDefault;

/** The spec.consolidate that yields the moves which the rebalancer would make now.
 *
 * @param {Policy | undefined} policy
 * @param {number} hourlyLimit
 * @param {import("./plan-options.js").Options} [options] */
export function consolidationOf(policy, hourlyLimit, options) {
  return {
    maxEvictions: Math.max(0, hourlyLimit - (policy?.status?.rebalance?.evictionsLastHour ?? 0)),
    maxEvictionsPerNode: policy?.spec?.rebalance?.maxEvictionsPerNode,
    options,
  };
}

/** Where the pods are after a simulation: the pending ones that it schedules, and those that it moves.
 *
 * @param {Outcome} outcome */
export function placementsOf({ pods = [], moves = [] }) {
  return [...pods, ...moves.map(({ namespace, name, to }) => ({ namespace, name, node: to }))];
}

/** @param {Outcome} a
 * @param {Outcome} b */
export function haveSameMoves(a, b) {
  /** @param {Outcome} outcome */
  const text = ({ moves = [] }) => moves.map(({ namespace, name, from, to }) => `${namespace}/${name} ${from} ${to}`).sort().join();
  return text(a) === text(b);
}

/** What is left of a plan without some moves. A goal needs all its moves.
 *
 * @param {Outcome} plan
 * @param {Set<Move>} leftOut */
export function without(plan, leftOut) {
  const kept = new Set([...leftOut].map(({ from }) => from));
  const moves = (plan.moves ?? []).filter((move) => !leftOut.has(move));
  return {
    ...plan,
    moves,
    freedNodes: plan.freedNodes?.filter((node) => !kept.has(node)),
    openedNodes: plan.openedNodes?.filter((node) => moves.some(({ to }) => to === node)),
  };
}

/** The moves in their order, grouped by what they achieve.
 *
 * @param {Outcome} outcome */
export function stepsOf({ moves = [] }) {
  /** @type {Map<string, Move[]>} */
  const steps = new Map();
  for (const move of moves) {
    const goal = goalOf(move);
    if (!steps.get(goal)?.push(move)) steps.set(goal, [move]);
  }
  return [...steps];
}

/** @param {Move} move */
function goalOf({ balances, from }) {
  if (balances) return balances === "Usage" ? `Relieve ${from}` : "Spread replicas evenly";
  return `Free ${from}`;
}

/** What a plan achieves, in a few sentences.
 *
 * @param {Outcome} plan */
export function effectOf({ moves = [], freedNodes = [], openedNodes = [], keptNodes = [], imbalances = [], summary }) {
  if (imbalances.length) return [
    moves.length ? `${count(moves.length, "move")} for a better balance.` : "No move helps.",
    ...imbalances.slice(0, imbalancesMax).map(({ subject, message, obstacle }) =>
      `${subject}: ${message}${obstacle ? `; this remains: ${obstacle}` : ""}.`),
    imbalances.length > imbalancesMax && `And ${imbalances.length - imbalancesMax} more.`,
  ].filter(Boolean).join(" ");
  const { before, minNodes } = summary;
  const freed = freedNodes.length ? `${freedNodes.length} of ${count(before.nodesInUse, "node")}` : "no node";
  const goals = `${moves.length === 1 ? "frees" : "free"} ${freed}`;
  const isLimited = keptNodes.some(({ reason }) => reason === "EvictionLimit");
  return [
    moves.length ? `${count(moves.length, "move")} ${goals}.` : "The plan moves no pod.",
    openedNodes.length > 0 && `The plan starts to use ${count(openedNodes.length, "empty node")}.`,
    isLimited && "A higher limit on moves may free more.",
    minNodes && `The pods' requests need at least ${count(minNodes, "node")}.`,
  ].filter(Boolean).join(" ");
}

/** The numbers of a strategy's card.
 *
 * @param {Outcome} outcome
 * @param {boolean} isPlan whether pods are evicted, and not replaced over time
 * @returns {Figure[]} */
export function figuresOf({ summary, lostRedundancy = [] }, isPlan) {
  const { before, after, moved, unschedulable } = summary;
  const losers = new Set(lostRedundancy.map(({ namespace, kind, name }) => `${namespace}/${kind}/${name}`));
  /** @type {(Figure | false)[]} */
  const figures = [
    change(before.nodesInUse, after.nodesInUse, "nodes", "Nodes in use"),
    Boolean(before.gpus) && change(before.gpusOfNodesInUse ?? 0, after.gpusOfNodesInUse ?? 0, "GPUs", "GPUs of the nodes in use"),
    before.cost !== undefined && change(Number(before.cost), Number(after.cost ?? 0), "cost", "Price of the nodes in use"),
    isPlan
      ? { value: moved.toLocaleString("en"), label: moved === 1 ? "move" : "moves", tone: "" }
      : { value: `${after.cpuUtilization}\u00a0%`, label: "CPU", tone: "", title: "Requested CPU of the nodes in use" },
    {
      value: losers.size.toLocaleString("en"),
      label: "lose redundancy",
      tone: losers.size ? "bad" : "",
      title: lostRedundancy.map(lossText).join("\n") || "No workload ends up on one node or in one zone.",
    },
    unschedulable > 0 && {
      value: unschedulable.toLocaleString("en"),
      label: "pending",
      tone: "bad",
      title: "Pods that fit on no node, including those that are already pending",
    },
  ];
  return figures.flatMap((figure) => figure || []);
}

/** @param {Loss} loss */
export function lossText({ namespace, kind, name, replicas, topology, domain }) {
  return `${kind} ${namespace}/${name}: all ${count(replicas, "replica")} ${topology === "Zone" ? "in" : "on"} ${domain}`;
}

/** A figure for which less is better.
 *
 * @param {number} before
 * @param {number} after
 * @param {string} label
 * @param {string} title
 * @returns {Figure} */
function change(before, after, label, title) {
  const [old, next] = [before, after].map((number) => number.toLocaleString("en", { maximumFractionDigits: 2 }));
  return { value: old === next ? old : `${old} → ${next}`, label, title, tone: after < before ? "good" : "" };
}
