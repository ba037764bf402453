// What a drain does to the pods of a node.
import { makerOf } from "./pod.js";

/** @typedef {object} Pod
 * @property {{namespace: string, name: string, uid?: string, annotations?: Record<string, string>}} metadata
 * @property {{volumes?: {emptyDir?: object}[]}} spec
 * @property {{phase?: string}} status */
/** @typedef {{namespace: string, name: string, node?: string, message?: string}} SimulatedPlacement */

/** @param {{namespace: string, name: string}} metadata */
const keyOf = ({ namespace, name }) => `${namespace}/${name}`;

/** The pods that a drain evicts. DaemonSet pods and static pods stay, and finished pods use nothing of the node.
 *
 * @param {Pod[]} pods */
export function evictable(pods) {
  return pods.filter(({ metadata, status }) => !/^(DaemonSet|Node)\//.test(makerOf(metadata))
    && !("kubernetes.io/config.mirror" in (metadata.annotations ?? {}))
    && status.phase !== "Succeeded" && status.phase !== "Failed");
}

/** The keys of the evicted pods that are not recreated, and of those that lose data.
 *
 * @param {Pod[]} evicted */
export function lossesOf(evicted) {
  return {
    unmanaged: evicted.filter(({ metadata }) => !makerOf(metadata)).map(({ metadata }) => keyOf(metadata)),
    withLocalData: evicted.filter(({ spec }) => spec.volumes?.some(({ emptyDir }) => emptyDir))
      .map(({ metadata }) => keyOf(metadata)),
  };
}

/** Where the replacements of evicted pods go. A simulation also lists pods that were pending anyway.
 *
 * @param {Pod[]} evicted
 * @param {SimulatedPlacement[]} placements */
export function replacementsOf(evicted, placements) {
  const recreated = new Set(evicted.filter(({ metadata }) => makerOf(metadata)).map(({ metadata }) => keyOf(metadata)));
  const own = placements.filter((placement) => recreated.has(keyOf(placement)));
  return { scheduled: own.filter(({ node }) => node), pending: own.filter(({ node }) => !node) };
}
