import assert from "node:assert/strict";
import test from "node:test";
import { node, pod } from "./support/objects.mjs";
import { load } from "./support/page.mjs";

const { nodesAfter } = await load("model/after.js");
const { Cluster } = await load("model/cluster.js");
const { podOf } = await load("model/pod.js");

const cluster = new Cluster();
for (const name of ["a", "b"]) cluster.putNode(node(name));
for (const object of [pod("x"), pod("y"), pod("waiting", { node: "" })]) cluster.putPod(podOf(object));

const podNames = (nodes) => nodes.map(({ pods }) => [...pods.values()].map(({ name }) => name));
const placement = (name, node) => ({ namespace: "shop", name, node });

test("pods are on their simulated nodes, and the cluster is unchanged", () => {
  const { nodes, moved } = nodesAfter(cluster, [placement("x", "b"), placement("y", "a"), placement("waiting", "b")]);
  assert.deepEqual(podNames(nodes), [["y"], ["x", "waiting"]]);
  assert.deepEqual(nodes.map((one) => one.fullness("cpu")), [0.125, 0.25]);
  assert.deepEqual([...moved], ["shop/x", "shop/waiting"]);
  assert.deepEqual(podNames(cluster.knownNodes), [["x", "y"], []]);
});

test("a pod that would be unschedulable is on no node", () => {
  assert.deepEqual(podNames(nodesAfter(cluster, [placement("x")]).nodes), [["y"], []]);
});

test("nothing moves without placements", () => {
  const { nodes, moved } = nodesAfter(cluster, undefined);
  assert.deepEqual([podNames(nodes), moved.size], [[["x", "y"], []], 0]);
});
