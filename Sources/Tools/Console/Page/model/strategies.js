// The strategies that come with Martlet, with their weights and defaults as in docs/strategies.md.
// Those with usageWeights have the setting byUsage, which these weights need.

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
    usageWeights: {},
  },
  "bin-packing": {
    about: "Prefers full nodes, so that other nodes stay empty.",
    weights: { fullness: 20, shape: 3, replicas: 6, podTopologySpread: 60, interPodAffinity: 60, nodeAffinity: 60, taintToleration: 90 },
    usageWeights: { targetUtilization: 70 },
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

/** The defaults of the weights that a strategy has with this configuration. */
export const weightsOf = (name, config) => ({ ...builtIn[name]?.weights, ...config?.byUsage && builtIn[name]?.usageWeights });

/** A strategy's settings that have an effect and differ from its defaults; undefined without any. */
export function configOf(name, settings) {
  const defaults = { byUsage: false, ...weightsOf(name, settings) };
  const changed = Object.entries(settings ?? {}).filter(([key, value]) => value !== defaults[key]
    && (settings.byUsage || !(key in (builtIn[name]?.usageWeights ?? {}))));
  return changed.length ? Object.fromEntries(changed) : undefined;
}
