// What workloads use, as metrics.k8s.io reports it, with the last hour for as long as the page is open.
import { get, pathOf } from "../lib/api.js";
import { quantity } from "../lib/quantity.js";
import { isFinished } from "./pod.js";

const interval = 30_000;
/** As in plans. */
const ageMax = 300_000;
const pointsMax = 120;
/** With more pods, the reports would take too much of the server. */
const podsMax = 5000;

class Usage {
  constructor() {
    this.series = new Map();
    this.pods = new Map();
    this.nodes = new Map();
    this.error = null;
    this.listeners = new Set();
  }

  /** Begins to collect, and goes on for as long as the page is open. */
  start(cluster, { readsNodes = false } = {}) {
    if (readsNodes && !this.readsNodes) {
      this.readsNodes = true;
      if (this.cluster) this.collect();
    }
    if (this.cluster) return;
    this.cluster = cluster;
    this.collect();
    setInterval(() => this.collect(), interval);
  }

  async collect() {
    if (this.readsNodes) await this.collectNodes();
    if (this.cluster.pods.size <= podsMax) await this.collectPods();
    for (const listener of this.listeners) listener();
  }

  async collectPods() {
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
  }

  /** Reads the nodes' own samples. After a failure, no node is measured. */
  async collectNodes() {
    try {
      const { items } = await get(pathOf({ group: "metrics.k8s.io", version: "v1beta1", resource: "nodes" }));
      this.nodes = new Map(items.filter(({ timestamp }) => !(Date.now() - Date.parse(timestamp) > ageMax))
        .map(({ metadata, usage: { cpu, memory } }) => [metadata.name, { cpu: quantity(cpu), memory: quantity(memory) }]));
    } catch (error) {
      this.error = error;
      this.nodes = new Map();
    }
  }

  /** The part of a node's resource that it uses; undefined if that is not measured.
   *
   * @param forecast the node after some pods have moved */
  shareOf(node, resource, forecast = node) {
    const surplus = (one, other) => [...one.pods.values()].filter((pod) => !other.pods.has(pod.key) && !isFinished(pod))
      .reduce((sum, { key }) => sum + this.pods.get(key)?.[resource], 0);
    const used = this.nodes.get(node.name)?.[resource] + surplus(forecast, node) - surplus(node, forecast);
    const share = Math.max(0, used) / node.allocatable[resource];
    return Number.isFinite(share) ? share : undefined;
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
