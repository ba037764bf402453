// The strategies that come with Martlet, with their weights and defaults as in docs/strategies.md.

export const builtIn = {
  spread: {
    about: "Prefers nodes with free resources, and replicas on different nodes.",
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
    about: "Fills nodes before it uses the next one, so that nodes can be given up.",
    weights: { fullness: 20, shape: 3, replicas: 6, nodeAffinity: 20, taintToleration: 30 },
  },
  affinity: {
    about: "Places pods near those that they work with.",
    weights: { sameOwner: 3, sameGroup: 3, sameZone: 4, leastAllocated: 1, nodeAffinity: 20, taintToleration: 30 },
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
