// The nodes as they would be after a simulation.
import { ClusterNode } from "./node.js";
import { isFinished } from "./pod.js";

/** Returns copies of the nodes with the pods where the simulation has them, and the keys of the pods that moved. */
export function nodesAfter(cluster, placements) {
  const nodes = new Map();
  for (const { name, labels, allocatable, taints, problems, isCordoned } of cluster.knownNodes) {
    nodes.set(
      name,
      Object.assign(new ClusterNode(name), { labels, allocatable, taints, problems, isCordoned, isKnown: true }),
    );
  }
  const places = new Map((placements ?? []).map((pod) => [`${pod.namespace}/${pod.name}`, pod]));
  const moved = new Set();
  for (const pod of cluster.pods.values()) {
    if (isFinished(pod)) continue;
    const place = places.get(pod.key);
    const node = place ? place.node ?? "" : pod.node;
    if (place && place.node !== pod.node) moved.add(pod.key);
    nodes.get(node)?.pods.set(pod.key, pod);
  }
  return { nodes: [...nodes.values()], moved };
}
