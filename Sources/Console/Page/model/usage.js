// What workloads use, as metrics.k8s.io reports it, with the last hour for as long as the page is open.
import { get, pathOf } from "../lib/api.js";
import { quantity } from "../lib/quantity.js";

const interval = 30_000;
const pointsMax = 120;
/** With more pods, the reports would take too much of the server. */
const podsMax = 5000;

class Usage {
  constructor() {
    this.series = new Map();
    this.pods = new Map();
    this.error = null;
    this.listeners = new Set();
  }

  /** Begins to collect, and goes on for as long as the page is open. */
  start(cluster) {
    if (this.cluster) return;
    this.cluster = cluster;
    this.collect();
    setInterval(() => this.collect(), interval);
  }

  async collect() {
    if (this.cluster.pods.size > podsMax) return;
    try {
      const { items } = await get(
        pathOf({ group: "metrics.k8s.io", version: "v1beta1", resource: "pods", namespace: this.cluster.onlyNamespace }),
      );
      this.error = null;
      this.add(items);
    } catch (error) {
      // A cluster may have no such reports. Nothing else depends on them.
      this.error = error;
    }
    for (const listener of this.listeners) listener();
  }

  add(items) {
    const sums = new Map();
    this.pods.clear();
    for (const { metadata, containers } of items) {
      const key = `${metadata.namespace}/${metadata.name}`;
      const use = { cpu: 0, memory: 0 };
      for (const { usage } of containers) {
        use.cpu += quantity(usage.cpu);
        use.memory += quantity(usage.memory);
      }
      this.pods.set(key, use);
      const pod = this.cluster.pods.get(key);
      if (!pod) continue;
      const owner = `${pod.namespace}/${pod.owner || `Pod/${pod.name}`}`;
      const sum = sums.get(owner) ?? { cpu: 0, memory: 0 };
      sum.cpu += use.cpu;
      sum.memory += use.memory;
      sums.set(owner, sum);
    }
    for (const key of this.series.keys()) if (!sums.has(key)) this.series.delete(key);
    for (const [key, sum] of sums) {
      const points = this.series.get(key) ?? [];
      points.push(sum);
      if (points.length > pointsMax) points.shift();
      this.series.set(key, points);
    }
  }
}

export const usage = new Usage();
