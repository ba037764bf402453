// Why a pod is pending, or why it is on its node, in one or two sentences.
import { count, sentence } from "../lib/format.js";

/** @typedef {{name: string, score?: number}} NodeResult */
/** The status of a PodPlacement. `isLocal` says that the console has computed it, without the resources in `unreadable`.
 * @typedef {{strategy?: string, message?: string, totalNodes: number, smallestChange?: string, nodes?: NodeResult[],
 *   isLocal?: boolean, unreadable?: string[]}} Placement */
/** @typedef {{state?: {waiting?: {reason?: string, message?: string}}}} ContainerStatus */
/** @typedef {object} Pod
 * @property {{deletionTimestamp?: string}} metadata
 * @property {{nodeName?: string, schedulerName?: string, schedulingGates?: {name: string}[]}} spec
 * @property {{phase?: string, nominatedNodeName?: string, conditions?: {type: string, status: string, message?: string}[],
 *   initContainerStatuses?: ContainerStatus[], containerStatuses?: ContainerStatus[]}} status */

/** @param {Pod} pod
 * @param {Placement | null} placement null if the cluster or the user's permissions provide none
 * @returns {string} */
export function verdict(pod, placement) {
  return pod.spec.nodeName ? scheduled(pod, placement) : pending(pod, placement);
}

/** The nodes that the pod fits on, best first.
 *
 * @param {Placement | null} placement */
export const feasibleNodes = (placement) => (placement?.nodes ?? []).filter(({ score }) => score !== undefined);

/** Why the pod cannot be scheduled on any node. A claim that the user may not list would be reported as missing.
 *
 * @param {Placement | null} placement */
export const obstacleOf = (placement) => (placement?.unreadable?.length ? undefined : placement?.message);

/** The strategy that computed the scores. Without a policy, the console uses the built-in copy of spread.
 *
 * @param {Placement} placement */
export const scorerOf = ({ strategy, isLocal }) => (isLocal && strategy === "built-in" ? "spread" : strategy);

/** @param {Pod} pod */
const customScheduler = ({ spec: { schedulerName = "" } }) => (schedulerName === "default-scheduler" ? "" : schedulerName);

/** @param {Pod} pod
 * @param {Placement | null} placement */
function pending(pod, placement) {
  const { metadata, spec, status } = pod;
  if (metadata.deletionTimestamp) return "It is being deleted, and will not be scheduled.";
  if (status.phase === "Failed" || status.phase === "Succeeded") return "It finished before it was scheduled.";
  const gates = (spec.schedulingGates ?? []).map(({ name }) => name);
  if (gates.length) return `It is not scheduled until its scheduling gates are removed: ${gates.join(", ")}.`;
  const failure = status.conditions?.find(({ type, status: value }) => type === "PodScheduled" && value === "False")?.message;
  const scheduler = customScheduler(pod);
  if (scheduler) {
    return failure
      ? `Its scheduler, ${scheduler}, reports: ${sentence(failure)}`
      : `Its schedulerName is ${scheduler}, and no scheduler has handled it. Check that a scheduler with this name is running.`;
  }
  const remedy = placement?.smallestChange ? ` Smallest change that would help: ${placement.smallestChange}.` : "";
  // The cluster's scheduler may have plugins and settings that the console does not know.
  if (failure && placement?.isLocal) return `The scheduler reports: ${sentence(failure)}${remedy}`;
  if (obstacleOf(placement)) return `It cannot be scheduled: ${obstacleOf(placement)}.`;
  if (status.nominatedNodeName) return `It is nominated for ${status.nominatedNodeName}, and waits until there is room.`;
  const feasible = feasibleNodes(placement);
  if (placement && !feasible.length) {
    if (!placement.totalNodes) return "The cluster has no nodes.";
    return `It fits on no node.${remedy}`;
  }
  const fits = feasible.length ? ` It passes the filters on ${count(feasible.length, "node")}.` : "";
  if (failure) return `The last scheduling attempt failed: ${sentence(failure)}${fits}`;
  return `The scheduler has not handled it yet.${fits}`;
}

/** @param {Pod} pod
 * @param {Placement | null} placement */
function scheduled(pod, placement) {
  const { spec: { nodeName }, status } = pod;
  if (status.phase === "Failed" || status.phase === "Succeeded") return `It ran on ${nodeName}, and has finished.`;
  if (status.phase === "Pending") return `It is scheduled to ${nodeName}, but has not started${waitingReason(pod)}`;
  const runs = `It runs on ${nodeName}`;
  if (customScheduler(pod)) return `${runs}. Its scheduler is ${customScheduler(pod)}.`;
  if (!placement) return `${runs}.`;
  if (obstacleOf(placement)) return `${runs}. A replacement could not be scheduled: ${obstacleOf(placement)}.`;
  const feasible = feasibleNodes(placement);
  const own = feasible.find(({ name }) => name === nodeName);
  if (!own) return `${runs}. It would not be scheduled there now.`;
  if (feasible.length === 1) return `${runs}, the only node that it fits on.`;
  const [best] = feasible;
  if (own.score !== best.score) return `${runs}. If it were scheduled now, ${scorerOf(placement)} would prefer ${best.name}.`;
  const ties = feasible.filter(({ score }) => score === own.score).length - 1;
  const tied = ties ? `, tied with ${count(ties, "other")}` : "";
  return `${runs}, the best of ${feasible.length} nodes for the strategy ${scorerOf(placement)}${tied}.`;
}

/** The end of a sentence, with the reason of the first container that waits.
 *
 * @param {Pod} pod */
function waitingReason({ status }) {
  const containers = [...status.initContainerStatuses ?? [], ...status.containerStatuses ?? []];
  const waiting = containers.map(({ state }) => state?.waiting).filter((state) => state?.reason);
  const { reason, message } = waiting.find((state) => state?.message) ?? waiting[0] ?? {};
  if (!reason) return ".";
  return message ? `: ${reason}. ${sentence(message)}` : `: ${reason}.`;
}
