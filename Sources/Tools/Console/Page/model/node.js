// What the page keeps of a node, with its pods.
import { quantity } from "../lib/quantity.js";

export const nodeFields = "metadata(name,labels,resourceVersion,creationTimestamp),spec(unschedulable,taints),"
  + "status(allocatable,conditions(type,status,reason,message),nodeInfo(kubeletVersion),addresses)";

const pressures = ["MemoryPressure", "DiskPressure", "PIDPressure", "NetworkUnavailable"];
const zoneLabel = "topology.kubernetes.io/zone";

export class ClusterNode {
  constructor(name) {
    this.name = name;
    /** Pods by key. They may be known before their node. */
    this.pods = new Map();
    this.isKnown = false;
    this.labels = {};
    this.allocatable = {};
    this.taints = [];
    this.problems = [];
    this.isCordoned = false;
    /** Changes with the node or its pods, for what is computed from them. */
    this.version = 0;
    this.sums = null;
  }

  read({ metadata, spec, status }) {
    const conditions = status.conditions ?? [];
    const ready = conditions.find((condition) => condition.type === "Ready");
    this.isKnown = true;
    this.labels = metadata.labels ?? {};
    this.created = metadata.creationTimestamp;
    this.allocatable = Object.fromEntries(Object.entries(status.allocatable ?? {}).map(([name, text]) => [name, quantity(text)]));
    this.isCordoned = spec.unschedulable ?? false;
    // The taints of a cordon and of a lost node say what the marks say already.
    this.taints = (spec.taints ?? []).filter(({ key }) => !key.startsWith("node.kubernetes.io/"));
    this.problems = conditions.filter(({ type, status: value }) => pressures.includes(type) && value === "True")
      .map(({ type }) => type);
    if (ready?.status !== "True") this.problems.unshift("NotReady");
    this.conditions = conditions;
    this.kubelet = status.nodeInfo?.kubeletVersion ?? "";
    this.address = (status.addresses ?? []).find(({ type }) => type === "InternalIP")?.address ?? "";
    this.changed();
  }

  changed() {
    this.version += 1;
    this.sums = null;
  }

  get zone() {
    return this.labels[zoneLabel] ?? "";
  }

  /** Whether it has a pod other than those that belong to the node: of a DaemonSet, or static. */
  get isInUse() {
    for (const { owner } of this.pods.values()) if (!/^(DaemonSet|Node)\//.test(owner)) return true;
    return false;
  }

  /** The sum of the pods' requests of a resource. */
  requested(resource) {
    if (!this.sums) {
      this.sums = { pods: 0 };
      for (const pod of this.pods.values()) {
        if (!["Succeeded", "Failed"].includes(pod.phase)) this.sums.pods += 1;
        for (const [name, value] of Object.entries(pod.requests)) this.sums[name] = (this.sums[name] ?? 0) + value;
      }
    }
    return this.sums[resource] ?? 0;
  }

  /** The requested part of a resource, from 0 to 1, or more if the node has shrunk. */
  fullness(resource) {
    const all = this.allocatable[resource] ?? 0;
    return all > 0 ? this.requested(resource) / all : 0;
  }
}
