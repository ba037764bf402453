import assert from "node:assert/strict";
import test from "node:test";
import { pod } from "./support/objects.mjs";
import { openPage } from "./support/page.mjs";

const metrics = (name, ...cpus) => ({
  metadata: { namespace: "shop", name },
  containers: cpus.map((cpu) => ({ usage: { cpu, memory: "1Ki" } })),
});

async function start(pods) {
  const page = openPage();
  const { usage } = await page.import("model/usage.js");
  const { podOf } = await page.import("model/pod.js");
  const cluster = { pods: new Map(pods.map(podOf).map((one) => [one.key, one])) };
  usage.start(cluster);
  return { page, usage, cluster };
}

test("usage is summed for each pod and each workload", async () => {
  const owner = "StatefulSet/db";
  const { page, usage } = await start([pod("db-0", { owner }), pod("db-1", { owner }), pod("debug")]);
  const request = page.takeRequest();
  assert.equal(request.path, "/cluster/apis/metrics.k8s.io/v1beta1/pods");
  await request.respondList([metrics("db-0", "1", "250m"), metrics("db-1", "1"), metrics("debug", "0"), metrics("x")]);
  assert.deepEqual(usage.pods.get("shop/db-0"), { cpu: 1.25, memory: 2048 });
  assert.deepEqual(Object.fromEntries(usage.series), {
    "shop/StatefulSet/db": [{ cpu: 2.25, memory: 3072 }],
    "shop/Pod/debug": [{ cpu: 0, memory: 1024 }],
  });
});

test("a series covers the last hour, and ends with its workload", async () => {
  const { page, usage } = await start([pod("web")]);
  let interval;
  for (let cpu = 1; cpu <= 125; cpu += 1) {
    await page.takeRequest().respondList([metrics("web", `${cpu}`)]);
    interval = await page.fireTimer();
  }
  const points = usage.series.get("shop/Pod/web");
  assert.deepEqual([points.length * interval, points.at(-1).cpu], [3_600_000, 125]);
  await page.takeRequest().respondList([]);
  assert.deepEqual([usage.series.size, usage.pods.size], [0, 0]);
});

test("listeners see an error until the metrics API responds", async () => {
  const { page, usage } = await start([]);
  const codes = [];
  usage.listeners.add(() => codes.push(usage.error?.code));
  await page.takeRequest().respondStatus(404);
  await page.fireTimer();
  await page.takeRequest().respondList([]);
  assert.deepEqual(codes, [404, undefined]);
});

test("a second start does not poll twice", async () => {
  const { page, usage, cluster } = await start([]);
  usage.start(cluster);
  assert.deepEqual([page.requests.length, page.timers.size], [1, 1]);
});

test("a cluster with more than 5000 pods is not polled", async () => {
  const { page } = await start(Array.from({ length: 5001 }, (_, number) => pod(`web-${number}`)));
  assert.deepEqual(page.requests, []);
});
