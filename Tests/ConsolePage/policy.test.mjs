import assert from "node:assert/strict";
import test from "node:test";
import { openPage } from "./support/page.mjs";

const collection = "/cluster/apis/scheduling.martlet.dev/v1/schedulingpolicies";
const spread = { spec: { strategy: "spread", config: { leastAllocated: 5 } } };
const packing = { spec: { strategy: "bin-packing", config: { fullness: 30 } } };

async function open() {
  const page = openPage();
  return { page, ...await page.import("model/policy.js") };
}

/** A page on which the user has changed the policy from `from` to `to`, with the request that did so. */
async function afterChoice(from, to) {
  const opened = await open();
  const done = opened.choose(from, to.spec);
  const request = opened.page.takeRequest();
  await Promise.all([done, request.respond(to)]);
  return { ...opened, request };
}

test("choosing a strategy removes the weights of the previous one", async () => {
  const { request } = await afterChoice(spread, packing);
  assert.deepEqual([request.method, request.path], ["PATCH", `${collection}/default`]);
  assert.deepEqual(request.json.spec, { strategy: "bin-packing", config: { leastAllocated: null, fullness: 30 } });
});

test("choosing the shadow strategy ends the comparison", async () => {
  const { request } = await afterChoice({ spec: { shadow: "affinity" } }, { spec: { strategy: "affinity" } });
  assert.deepEqual(request.json.spec, { strategy: "affinity", config: null, shadow: null, shadowConfig: null, promoteAfter: null });
});

test("a missing policy is created", async () => {
  const { page, choose, former } = await open();
  const done = choose(undefined, packing.spec);
  await page.takeRequest().respondStatus(404);
  const request = page.takeRequest();
  assert.deepEqual([request.method, request.path], ["POST", collection]);
  assert.deepEqual(
    request.json,
    { apiVersion: "scheduling.martlet.dev/v1", kind: "SchedulingPolicy", metadata: { name: "default" }, ...packing },
  );
  await Promise.all([done, request.respond(packing)]);
  assert.deepEqual(former(packing), { strategy: "", config: null });
});

test("a rejected choice leaves nothing to undo", async () => {
  const { page, choose, former } = await open();
  const done = choose(spread, packing.spec);
  page.takeRequest().respondStatus(403);
  await assert.rejects(done, { code: 403 });
  assert.deepEqual([page.requests, former(packing)], [[], null]);
});

test("undo restores the previous strategy once", async () => {
  const { page, former, undo } = await afterChoice(spread, packing);
  const done = undo(packing);
  const request = page.takeRequest();
  assert.deepEqual(request.json.spec, { strategy: "spread", config: { fullness: null, leastAllocated: 5 } });
  await Promise.all([done, request.respond(spread)]);
  assert.equal(former(packing), null);
});

test("undo does not overwrite another user's change", async () => {
  const { page, undo } = await afterChoice(spread, packing);
  await assert.rejects(undo({ spec: { strategy: "bin-packing", config: { fullness: 31 } } }));
  assert.deepEqual(page.requests, []);
});

test("a shadow strategy is never promoted automatically", async () => {
  const { page, shadow } = await open();
  shadow(spread, { strategy: "affinity" });
  assert.deepEqual(page.takeRequest().json, { spec: { shadow: "affinity", shadowConfig: null, promoteAfter: null } });
});

test("a shadow gets its own config, and none of its predecessor's", async () => {
  const { page, shadow } = await open();
  const policy = { spec: { shadow: "bin-packing", shadowConfig: { shape: 1 } } };
  shadow(policy, { strategy: "spread", config: { byUsage: true } });
  assert.deepEqual(page.takeRequest().json.spec.shadowConfig, { shape: null, byUsage: true });
  shadow(policy, null);
  assert.deepEqual(page.takeRequest().json, { spec: { shadow: null, shadowConfig: null, promoteAfter: null } });
});

test("a plan starts with its strategy and its limit in one write", async () => {
  const { page, startRebalancing } = await open();
  const moves = [{ name: "web" }];
  startRebalancing(spread, { strategy: "bin-packing" }, { maxEvictionsPerHour: 20 }, moves);
  const rebalance = { mode: "Apply", maxEvictionsPerHour: 20, options: null, windows: null, plan: { moves } };
  assert.deepEqual(page.takeRequest().json.spec, { strategy: "bin-packing", config: null, rebalance });
});

test("continuous rebalancing removes the reviewed plan, and replaces nested options", async () => {
  const { page, startRebalancing } = await open();
  const old = { spec: { rebalance: { options: { allow: ["Jobs"], podSelector: { matchLabels: { a: "b" } } } } } };
  startRebalancing(old, packing.spec, { options: { podSelector: { matchLabels: { c: "" } } } });
  const { options, plan } = page.takeRequest().json.spec.rebalance;
  assert.deepEqual([options, plan], [{ allow: null, podSelector: { matchLabels: { a: null, c: "" } } }, null]);
});
