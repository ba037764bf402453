import assert from "node:assert/strict";
import test from "node:test";
import { container, metadataOf, pod } from "./support/objects.mjs";
import { load } from "./support/page.mjs";

const { makerOf, ownerOf, podOf, problemOf, requests } = await load("model/pod.js");

const sidecar = (cpu) => container({ cpu }, { restartPolicy: "Always" });
const withState = (state, fields) => pod("web", { status: { containerStatuses: [{ state }] }, ...fields });

test("the requests of containers add up", () => {
  const containers = [container({ cpu: "250m", memory: "1Ki" }), container({ cpu: "1" }), {}];
  assert.deepEqual(requests({ containers }), { cpu: 1.25, memory: 1024 });
});

test("the largest init container counts if it exceeds the containers, for each resource", () => {
  const containers = [container({ cpu: "1", memory: "500" })];
  const initContainers = [container({ cpu: "3", memory: "100" }), container({ cpu: "2" })];
  assert.deepEqual(requests({ containers, initContainers }), { cpu: 3, memory: 500 });
});

test("a sidecar adds to the containers and to the init containers after it", () => {
  const cpuWith = (...initContainers) => requests({ containers: [container({ cpu: "1" })], initContainers }).cpu;
  assert.equal(cpuWith(sidecar("2"), sidecar("1")), 4);
  assert.equal(cpuWith(sidecar("2"), container({ cpu: "5" })), 7);
  assert.equal(cpuWith(container({ cpu: "5" }), sidecar("2")), 5);
});

test("pod-level requests replace those of the containers, and overhead is added", () => {
  const containers = [container({ cpu: "1", memory: "100" })];
  const spec = { containers, resources: { requests: { cpu: "2" } }, overhead: { cpu: "250m", memory: "20" } };
  assert.deepEqual(requests(spec), { cpu: 2.25, memory: 120 });
});

test("only the controller reference is an owner", () => {
  const other = { kind: "ConfigMap", name: "settings" };
  assert.equal(makerOf({ ownerReferences: [other, { kind: "Job", name: "sync", controller: true }] }), "Job/sync");
  assert.equal(makerOf({ ownerReferences: [other] }), "");
  assert.equal(makerOf({}), "");
});

test("a ReplicaSet with a pod template hash belongs to its Deployment", () => {
  assert.equal(ownerOf(metadataOf("p", { owner: "ReplicaSet/my-web-5d9c7b6f48" })), "Deployment/my-web");
  assert.equal(ownerOf(metadataOf("p", { owner: "ReplicaSet/web" })), "ReplicaSet/web");
  assert.equal(ownerOf(metadataOf("p", { owner: "Job/sync-28475924" })), "Job/sync-28475924");
});

test("a problem has the reason that kubectl shows as the status", () => {
  assert.equal(problemOf(withState({ waiting: { reason: "CrashLoopBackOff" } })), "CrashLoopBackOff");
  assert.equal(problemOf(withState({ terminated: { reason: "OOMKilled" } })), "OOMKilled");
  assert.equal(problemOf(pod("web", { status: { phase: "Failed", reason: "Evicted" } })), "Evicted");
  assert.equal(problemOf(pod("web", { status: { phase: "Failed" } })), "Failed");
});

test("a failing init container and a scheduling gate are problems", () => {
  const initContainerStatuses = [{ state: { waiting: { reason: "CrashLoopBackOff" } } }];
  assert.equal(problemOf(pod("web", { status: { phase: "Pending", initContainerStatuses } })), "Init:CrashLoopBackOff");
  const gated = pod("web", { node: "" });
  gated.spec.schedulingGates = [{ name: "quota" }];
  assert.equal(problemOf(gated), "SchedulingGated");
});

test("starting, completing and terminating are not problems", () => {
  assert.equal(problemOf(withState({ waiting: { reason: "ContainerCreating" } })), "");
  assert.equal(problemOf(withState({ waiting: { reason: "PodInitializing" } })), "");
  assert.equal(problemOf(withState({ terminated: { reason: "Completed" } })), "");
  assert.equal(problemOf(withState({ terminated: { reason: "Error" } }, { deletionTimestamp: "2026-01-01" })), "");
});

test("a pending pod has a problem only until it is scheduled", () => {
  assert.notEqual(problemOf(pod("web", { node: "" })), "");
  assert.equal(problemOf(pod("web", { status: { phase: "Pending" } })), "");
});

test("podOf summarizes a pod", () => {
  const containerStatuses = [{ ready: true, restartCount: 2 }, { ready: false, restartCount: 1 }];
  const owner = "ReplicaSet/web-5d9c7b6f48";
  const object = pod("web-1", { owner, creationTimestamp: "2026-01-01", status: { containerStatuses } });
  object.spec.containers.push({});
  assert.deepEqual(podOf(object), {
    key: "shop/web-1", namespace: "shop", name: "web-1", node: "a", owner: "Deployment/web", maker: owner,
    phase: "Running", problem: "", isEnding: false, requests: { cpu: 0.5 }, restarts: 3, ready: 1, containers: 2,
    created: "2026-01-01",
  });
});

test("a finished pod requests nothing, and a terminating pod still does", () => {
  for (const phase of ["Succeeded", "Failed"]) assert.deepEqual(podOf(pod("p", { status: { phase } })).requests, {});
  const terminating = podOf(pod("p", { deletionTimestamp: "2026-01-01" }));
  assert.deepEqual([terminating.isEnding, terminating.requests], [true, { cpu: 0.5 }]);
});

test("pods with equal requests share one frozen object", () => {
  const { requests: shared } = podOf(pod("a", { cpu: "500m" }));
  assert.equal(podOf(pod("b", { cpu: "0.5" })).requests, shared);
  assert.ok(Object.isFrozen(shared));
});

test("a word at the end of a ReplicaSet's name is not a pod template hash", () => {
  assert.equal(ownerOf(metadataOf("p", { owner: "ReplicaSet/web-canary" })), "ReplicaSet/web-canary");
});
