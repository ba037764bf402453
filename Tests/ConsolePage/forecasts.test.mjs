import assert from "node:assert/strict";
import test from "node:test";
import { node, pod } from "./support/objects.mjs";
import { openPage } from "./support/page.mjs";

const inputs = (maxEvictions) => ({ strategy: "bin-packing", consolidate: { maxEvictions } });

async function open() {
  const page = openPage();
  const { podOf } = await page.import("model/pod.js");
  const cluster = new (await page.import("model/cluster.js")).Cluster();
  for (const name of ["a", "b"]) cluster.putNode(node(name));
  cluster.putPod(podOf(pod("web")));
  const forecasts = new (await page.import("model/forecasts.js")).Forecasts(cluster, () => {});
  return { page, cluster, forecasts, podOf };
}

test("a forecast has the nodes after the plan's moves, and is stale when a pod arrives", async () => {
  const { page, cluster, forecasts, podOf } = await open();
  forecasts.compute(inputs(5));
  await page.takeRequest().respond({ status: { moves: [{ namespace: "shop", name: "web", from: "a", to: "b" }] } });
  await page.takeRequest().respond({ status: {} });
  assert.deepEqual(forecasts.of("bin-packing").plan.nodes.map(({ isInUse }) => isInUse), [false, true]);
  cluster.putNode(node("a"));
  cluster.putPod(podOf(pod("web", { status: { containerStatuses: [{ ready: true }] } })));
  assert.equal(forecasts.isStale("bin-packing"), false);
  cluster.putPod(podOf(pod("new")));
  assert.equal(forecasts.isStale("bin-packing"), true);
});

test("a late result for earlier inputs is dropped", async () => {
  const { page, forecasts } = await open();
  forecasts.compute(inputs(5));
  forecasts.compute(inputs(9));
  for (const request of page.requests.reverse()) await request.respond({ status: request.json.spec });
  assert.deepEqual([forecasts.has(inputs(5)), forecasts.has(inputs(9))], [false, true]);
  assert.deepEqual(forecasts.of("bin-packing").plan.outcome, inputs(9));
});

test("a plan can be reviewed while it is refreshed, but not for other inputs", async () => {
  const { page, forecasts } = await open();
  forecasts.compute(inputs(5));
  for (const request of page.requests) await request.respond({ status: request.json.spec });
  forecasts.compute(inputs(5));
  assert.deepEqual(forecasts.planFor(inputs(5)), inputs(5));
  forecasts.compute(inputs(9));
  assert.equal(forecasts.planFor(inputs(9)), undefined);
});
