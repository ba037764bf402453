import assert from "node:assert/strict";
import test from "node:test";
import { node, pod } from "./support/objects.mjs";
import { load } from "./support/page.mjs";

const { ClusterNode } = await load("model/node.js");
const { podOf } = await load("model/pod.js");

function nodeOf(fields, pods = []) {
  const result = new ClusterNode("a");
  for (const one of pods.map(podOf)) result.pods.set(one.key, one);
  result.read(node("a", fields));
  return result;
}

test("a node has its zone, internal address, version and allocatable resources", () => {
  const { zone, address, kubelet, allocatable } = nodeOf({
    labels: { "topology.kubernetes.io/zone": "north" },
    status: {
      addresses: [{ type: "Hostname", address: "a" }, { type: "InternalIP", address: "192.0.2.1" }],
      nodeInfo: { kubeletVersion: "v1.33.0" },
    },
  });
  assert.deepEqual([zone, address, kubelet], ["north", "192.0.2.1", "v1.33.0"]);
  assert.deepEqual(allocatable, { cpu: 4, memory: 2 ** 33, pods: 110 });
});

test("a node is NotReady unless its Ready condition is True", () => {
  const problems = (conditions) => nodeOf({ status: { conditions } }).problems;
  assert.deepEqual(problems([{ type: "Ready", status: "True" }, { type: "DiskPressure", status: "False" }]), []);
  assert.deepEqual(problems(undefined), ["NotReady"]);
  assert.deepEqual(
    problems([{ type: "MemoryPressure", status: "True" }, { type: "Ready", status: "Unknown" }]),
    ["NotReady", "MemoryPressure"],
  );
});

test("taints that repeat a condition or a cordon are hidden", () => {
  const role = { key: "node-role.kubernetes.io/control-plane", effect: "NoSchedule" };
  const cordon = { key: "node.kubernetes.io/unschedulable", effect: "NoSchedule" };
  const { taints, isCordoned } = nodeOf({ spec: { unschedulable: true, taints: [cordon, role] } });
  assert.deepEqual([taints, isCordoned], [[role], true]);
});

test("fullness is requested divided by allocatable", () => {
  const full = nodeOf({}, [pod("x", { cpu: "1" }), pod("y", { cpu: "5" })]);
  assert.deepEqual([full.requested("cpu"), full.requested("memory"), full.requested("pods")], [6, 0, 2]);
  assert.deepEqual([full.fullness("cpu"), full.fullness("nvidia.com/gpu")], [1.5, 0]);
});

test("finished pods do not count toward the node's pod limit", () => {
  const pods = ["Pending", "Running", "Succeeded", "Failed"].map((phase) => pod(phase, { status: { phase } }));
  assert.equal(nodeOf({}, pods).requested("pods"), 2);
});
