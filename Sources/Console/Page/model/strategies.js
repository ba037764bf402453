// The strategies that come with Martlet, with their weights and defaults as in docs/strategies.md.

export const builtIn = {
  spread: {
    about: "Prefers nodes with free resources, like kube-scheduler.",
    weights: {
      leastAllocated: 1,
      balancedAllocation: 1,
      podTopologySpread: 2,
      interPodAffinity: 2,
      nodeAffinity: 2,
      taintToleration: 3,
    },
  },
  "bin-packing": {
    about: "Prefers full nodes, so that other nodes stay empty.",
    weights: { fullness: 20, shape: 3, replicas: 6, podTopologySpread: 60, interPodAffinity: 60, nodeAffinity: 60, taintToleration: 90 },
  },
  affinity: {
    about: "Co-locates the pods of an application.",
    // sameOwner and sameGroup have no slider: any explicit value also makes them apply to replicas.
    weights: {
      sameApplication: 10,
      sameZone: 4,
      replicas: 1,
      leastAllocated: 1,
      podTopologySpread: 30,
      interPodAffinity: 30,
      nodeAffinity: 30,
      taintToleration: 45,
    },
  },
};

/** What a strategy's name means in the policy: nothing is spread. */
export const strategyOf = (spec) => spec?.strategy || "spread";

/** A strategy's weights that differ from its defaults; undefined without any. */
export function configOf(name, weights) {
  const defaults = builtIn[name]?.weights ?? {};
  const changed = Object.entries(weights ?? {}).filter(([key, value]) => value !== defaults[key]);
  return changed.length ? Object.fromEntries(changed) : undefined;
}
