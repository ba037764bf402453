// The nodes and pods of the cluster, as two watches show them.
import { follow } from "../lib/follow.js";
import { ClusterNode, nodeFields } from "./node.js";
import { isFinished, podFields, podOf } from "./pod.js";

export class Cluster {
  constructor() {
    this.nodes = new Map();
    this.pods = new Map();
    /** Pods that have no node yet, by key. */
    this.waiting = new Map();
    this.hasNodes = false;
    this.hasPods = false;
    /** Why the user may not list "nodes" or "pods". */
    this.refusals = {};
    /** The only namespace whose pods are known; empty if those of all are. */
    this.onlyNamespace = "";
    /** The part of the first list that has been read. */
    this.part = 0;
    this.version = 0;
    /** Changes when nodes come, go or get other labels. */
    this.shape = 0;
    /** Changes when pods come, go or move, and when nodes change what they accept. Forecasts depend on it. */
    this.epoch = 0;
    this.listeners = new Set();
    this.isAnnounced = false;
  }

  start() {
    follow("/api/v1/nodes", this.#sink(
      "nodes", (object) => object.metadata.name, (object) => this.putNode(object), (name) => this.removeNode(name),
      () => { this.hasNodes = true; }), { fields: nodeFields });
    follow("/api/v1/pods", this.#sink(
      "pods", ({ metadata }) => `${metadata.namespace}/${metadata.name}`, (object) => this.putPod(podOf(object)),
      (key) => this.removePod(key), () => { this.hasPods = true; }), { fields: podFields, isEverywhere: true });
  }

  #sink(resource, keyOf, put, remove, complete) {
    const items = this[resource];
    let seen = null;
    return {
      begin() { seen = new Set(); },
      refused: (error) => { this.refusals[resource] = error; this.changed(); },
      limited: (namespace) => { this.onlyNamespace = namespace; },
      progress: (part) => { this.part = part; },
      put: (object) => {
        seen?.add(keyOf(object));
        put(object);
        this.changed();
      },
      remove: (object) => {
        remove(keyOf(object));
        this.changed();
      },
      end: () => {
        for (const key of [...items.keys()]) if (!seen.has(key)) remove(key);
        seen = null;
        delete this.refusals[resource];
        complete();
        this.changed();
      },
    };
  }

  node(name) {
    let node = this.nodes.get(name);
    if (!node) {
      node = new ClusterNode(name);
      this.nodes.set(name, node);
    }
    return node;
  }

  putNode(object) {
    const node = this.node(object.metadata.name);
    const [{ isKnown }, labels] = [node, JSON.stringify(node.labels)];
    const offer = () => JSON.stringify([node.labels, node.allocatable, node.taints, node.problems, node.isCordoned]);
    const offered = offer();
    node.read(object);
    if (offered !== offer()) this.epoch += 1;
    if (!isKnown || labels !== JSON.stringify(node.labels)) this.shape += 1;
  }

  removeNode(name) {
    const node = this.nodes.get(name);
    if (!node) return;
    this.shape += 1;
    this.epoch += 1;
    if (node.pods.size) node.isKnown = false;
    else this.nodes.delete(name);
    node.changed();
  }

  putPod(pod) {
    const old = this.pods.get(pod.key);
    if (old && old.node !== pod.node) this.#leave(old);
    if (["node", "phase", "isEnding", "requests"].some((field) => old?.[field] !== pod[field])) this.epoch += 1;
    this.pods.set(pod.key, pod);
    // A pod that has finished uses nothing of its node, and waits for none.
    if (isFinished(pod)) {
      this.#leave(pod);
      return;
    }
    if (!pod.node) {
      this.waiting.set(pod.key, pod);
      return;
    }
    const node = this.node(pod.node);
    node.pods.set(pod.key, pod);
    node.changed();
  }

  removePod(key) {
    const pod = this.pods.get(key);
    if (!pod) return;
    this.pods.delete(key);
    this.epoch += 1;
    this.#leave(pod);
  }

  #leave(pod) {
    this.waiting.delete(pod.key);
    const node = this.nodes.get(pod.node);
    if (!node) return;
    node.pods.delete(pod.key);
    node.changed();
    if (!node.pods.size && !node.isKnown) this.nodes.delete(node.name);
  }

  /** The nodes that exist, and not only pods that name them. */
  get knownNodes() {
    return [...this.nodes.values()].filter((node) => node.isKnown);
  }

  get isComplete() {
    return this.hasNodes && this.hasPods;
  }

  /** Calls the listeners at the next frame, once for any number of changes. */
  changed() {
    this.version += 1;
    if (this.isAnnounced) return;
    this.isAnnounced = true;
    requestAnimationFrame(() => {
      this.isAnnounced = false;
      for (const listener of this.listeners) listener();
    });
  }

  /** @returns a function that ends the calls */
  onChange(listener) {
    this.listeners.add(listener);
    return () => this.listeners.delete(listener);
  }

  /** The requested and allocatable sums of a resource over all nodes. */
  total(resource) {
    let [requested, allocatable] = [0, 0];
    for (const node of this.knownNodes) {
      requested += node.requested(resource);
      allocatable += node.allocatable[resource] ?? 0;
    }
    return { requested, allocatable };
  }

  /** Resources that nodes have, beside CPU and memory, and pods request. */
  get devices() {
    const names = new Set();
    for (const node of this.knownNodes) {
      for (const name of Object.keys(node.allocatable)) {
        if (![
          "cpu",
          "memory",
          "pods",
          "ephemeral-storage",
        ].includes(name) && !name.startsWith("hugepages-")) names.add(name);
      }
    }
    return [...names].sort();
  }
}
