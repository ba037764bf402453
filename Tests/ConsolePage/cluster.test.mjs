import assert from "node:assert/strict";
import test from "node:test";
import { node, pod } from "./support/objects.mjs";
import { openPage } from "./support/page.mjs";

/** A cluster that has listed these objects, with the sockets of its two watches. */
async function clusterOf(nodes, pods) {
  const page = openPage();
  const cluster = new (await page.import("model/cluster.js")).Cluster();
  cluster.start();
  await page.takeRequest().respondList(nodes);
  assert.equal(cluster.isComplete, false);
  await page.takeRequest().respondList(pods);
  assert.equal(cluster.isComplete, true);
  return { page, cluster, nodeWatch: page.takeSocket(), podWatch: page.takeSocket() };
}

const keys = (map) => [...map.keys()];

test("a pod waits until it is bound, and frees its node when it is deleted", async () => {
  const { cluster, podWatch } = await clusterOf([node("a"), node("b")], [pod("web", { node: "" })]);
  assert.deepEqual([keys(cluster.waiting), cluster.total("cpu")], [["shop/web"], { requested: 0, allocatable: 8 }]);
  podWatch.deliverEvent("MODIFIED", pod("web"));
  assert.deepEqual([keys(cluster.waiting), cluster.total("cpu").requested], [[], 0.5]);
  podWatch.deliverEvent("DELETED", pod("web"));
  assert.deepEqual([keys(cluster.pods), cluster.total("cpu").requested], [[], 0]);
});

test("a finished pod leaves its node, and does not count as pending", async () => {
  const { cluster, podWatch } = await clusterOf([node("a")], [pod("job"), pod("late", { node: "" })]);
  podWatch.deliverEvent("MODIFIED", pod("job", { status: { phase: "Succeeded" } }));
  podWatch.deliverEvent("MODIFIED", pod("late", { node: "", status: { phase: "Failed" } }));
  assert.deepEqual([keys(cluster.nodes.get("a").pods), keys(cluster.waiting), cluster.pods.size], [[], [], 2]);
});

test("a pod that is recreated on another node leaves the first one", async () => {
  const { cluster, podWatch } = await clusterOf([node("a"), node("b")], [pod("db-0")]);
  podWatch.deliverEvent("MODIFIED", pod("db-0", { node: "b" }));
  assert.deepEqual(cluster.knownNodes.map(({ pods }) => keys(pods)), [[], ["shop/db-0"]]);
});

test("a pod may arrive before its node", async () => {
  const { cluster, nodeWatch } = await clusterOf([], [pod("web")]);
  assert.deepEqual([cluster.knownNodes, cluster.total("cpu")], [[], { requested: 0, allocatable: 0 }]);
  nodeWatch.deliverEvent("ADDED", node("a"));
  assert.deepEqual(cluster.total("cpu"), { requested: 0.5, allocatable: 4 });
});

test("a deleted node is hidden at once, and forgotten with its last pod", async () => {
  const { cluster, nodeWatch, podWatch } = await clusterOf([node("a")], [pod("web")]);
  nodeWatch.deliverEvent("DELETED", node("a"));
  assert.deepEqual([cluster.knownNodes, keys(cluster.nodes)], [[], ["a"]]);
  podWatch.deliverEvent("DELETED", pod("web"));
  assert.deepEqual(keys(cluster.nodes), []);
});

test("a new list removes the pods that were deleted in the meantime", async () => {
  const { page, cluster, podWatch } = await clusterOf([node("a")], [pod("old"), pod("kept")]);
  await podWatch.rejectWith(410);
  await page.fireTimer();
  await page.takeRequest().respondList([pod("kept")]);
  assert.deepEqual([keys(cluster.pods), keys(cluster.nodes.get("a").pods)], [["shop/kept"], ["shop/kept"]]);
});

test("the shape changes with labels, not with the status", async () => {
  const { cluster, nodeWatch } = await clusterOf([node("a")], []);
  const { shape } = cluster;
  nodeWatch.deliverEvent("MODIFIED", node("a", { status: { conditions: [] } }));
  assert.equal(cluster.shape, shape);
  nodeWatch.deliverEvent("MODIFIED", node("a", { labels: { pool: "gpu" } }));
  assert.notEqual(cluster.shape, shape);
});

test("listeners are called once per frame, until they unsubscribe", async () => {
  const { page, cluster, podWatch } = await clusterOf([], []);
  page.drawFrame();
  const sizes = [];
  const unsubscribe = cluster.onChange(() => sizes.push(cluster.pods.size));
  for (const name of ["x", "y"]) podWatch.deliverEvent("ADDED", pod(name));
  page.drawFrame();
  unsubscribe();
  podWatch.deliverEvent("ADDED", pod("z"));
  page.drawFrame();
  assert.deepEqual(sizes, [2]);
});

test("devices are the extended resources of all nodes", async () => {
  const having = (name, allocatable) => node(name, { status: { allocatable } });
  const { cluster } = await clusterOf([
    node("a"),
    having("b", { "nvidia.com/gpu": "2", "hugepages-2Mi": "0", "ephemeral-storage": "1Gi" }),
    having("c", { "nvidia.com/gpu": "1", "amd.com/gpu": "1" }),
  ], []);
  assert.deepEqual(cluster.devices, ["amd.com/gpu", "nvidia.com/gpu"]);
});
