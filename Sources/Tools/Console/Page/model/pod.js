// What the page keeps of a pod. There may be 50,000, so it is little.
import { quantity } from "../lib/quantity.js";

export const podFields = "metadata(name,namespace,uid,resourceVersion,creationTimestamp,deletionTimestamp,"
  + "ownerReferences(kind,name,controller)),spec(nodeName,schedulingGates,containers(resources(requests)),"
  + "initContainers(restartPolicy,resources(requests)),resources(requests),overhead),status(phase,reason,"
  + "initContainerStatuses(restartCount,state(waiting(reason),terminated(reason))),"
  + "containerStatuses(ready,restartCount,state(waiting(reason),terminated(reason))))";

// Texts that thousands of pods share are kept once.
const texts = new Map();
const textsMax = 100_000;
function shared(text) {
  const known = texts.get(text);
  if (known !== undefined) return known;
  if (texts.size > textsMax) texts.clear();
  texts.set(text, text);
  return text;
}

/** The sum of what a pod's containers request, as the scheduler counts it. */
export function requests(spec) {
  const sums = {};
  const add = (to, amounts) => {
    for (const [name, text] of Object.entries(amounts ?? {})) to[name] = (to[name] ?? 0) + quantity(text);
  };
  for (const container of spec.containers ?? []) add(sums, container.resources?.requests);
  // Sidecars run beside the containers; other init containers run one by one before them.
  const before = {};
  const sidecars = {};
  for (const container of spec.initContainers ?? []) {
    const own = {};
    add(own, container.resources?.requests);
    if (container.restartPolicy === "Always") {
      add(sidecars, own);
      add(sums, own);
    }
    for (const [name, value] of Object.entries(own)) {
      const beside = container.restartPolicy === "Always" ? 0 : sidecars[name] ?? 0;
      before[name] = Math.max(before[name] ?? 0, value + beside);
    }
  }
  for (const [name, value] of Object.entries(before)) sums[name] = Math.max(sums[name] ?? 0, value);
  for (const [name, text] of Object.entries(spec.resources?.requests ?? {})) sums[name] = quantity(text);
  add(sums, spec.overhead);
  return sums;
}

/** The controller of an object, as "ReplicaSet/web-5d9"; empty without one. */
export function makerOf(metadata) {
  const owner = (metadata.ownerReferences ?? []).find((reference) => reference.controller);
  return owner ? `${owner.kind}/${owner.name}` : "";
}

/** The workload that a pod belongs to: "Deployment/web" for a pod of its ReplicaSet. */
export function ownerOf(metadata) {
  const maker = makerOf(metadata);
  // A pod template hash has no vowels, so that it forms no words.
  const hash = /^ReplicaSet\/(.+)-[bcdfghjklmnpqrstvwxz2456789]{5,10}$/.exec(maker);
  return hash ? `Deployment/${hash[1]}` : maker;
}

export const isFinished = ({ phase }) => phase === "Succeeded" || phase === "Failed";

/** Why a pod does not run as it should; empty if it does. */
export function problemOf({ metadata, spec, status }) {
  if (status.phase === "Failed") return status.reason || "Failed";
  if (status.phase === "Succeeded") return "";
  for (const [prefix, containers] of [["Init:", status.initContainerStatuses], ["", status.containerStatuses]]) {
    for (const container of containers ?? []) {
      const reason = container.state?.waiting?.reason;
      if (reason && !["ContainerCreating", "PodInitializing"].includes(reason)) return prefix + reason;
      const end = container.state?.terminated?.reason;
      if (end && end !== "Completed" && !metadata.deletionTimestamp) return prefix + end;
    }
  }
  if (spec.nodeName || status.phase !== "Pending") return "";
  return spec.schedulingGates?.length ? "SchedulingGated" : "Pending";
}

export function podOf(object) {
  const { metadata, spec, status } = object;
  const containers = status.containerStatuses ?? [];
  const sums = requests(spec);
  return {
    key: `${metadata.namespace}/${metadata.name}`,
    namespace: shared(metadata.namespace),
    name: metadata.name,
    node: shared(spec.nodeName ?? ""),
    owner: shared(ownerOf(metadata)),
    /** The object that made it, as the ReplicaSet of a Deployment. */
    maker: shared(makerOf(metadata)),
    phase: shared(status.phase ?? "Pending"),
    problem: shared(problemOf(object)),
    isEnding: Boolean(metadata.deletionTimestamp),
    // A pod that has ended needs nothing of its node any more.
    requests: isFinished(status) ? none : compact(sums),
    restarts: [...status.initContainerStatuses ?? [], ...containers]
      .reduce((sum, container) => sum + (container.restartCount ?? 0), 0),
    ready: containers.filter((container) => container.ready).length,
    containers: (spec.containers ?? []).length,
    created: metadata.creationTimestamp,
  };
}

const none = Object.freeze({});
const amounts = new Map();

/** One object for all pods with equal requests. */
function compact(sums) {
  const text = JSON.stringify(sums);
  let known = amounts.get(text);
  if (!known) {
    if (amounts.size > textsMax) amounts.clear();
    known = Object.freeze(sums);
    amounts.set(text, known);
  }
  return known;
}
