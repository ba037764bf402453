import assert from "node:assert/strict";
import test from "node:test";
import { load } from "./support/page.mjs";

const { builtIn, configOf, strategyOf } = await load("model/strategies.js");

test("the default strategy is spread", () => {
  assert.deepEqual([undefined, {}, { strategy: "" }].map(strategyOf), ["spread", "spread", "spread"]);
  assert.equal(strategyOf({ strategy: "affinity" }), "affinity");
});

test("the config has only the weights that differ from the defaults", () => {
  const { weights } = builtIn.spread;
  assert.equal(configOf("spread", weights), undefined);
  assert.equal(configOf("spread", undefined), undefined);
  assert.deepEqual(configOf("spread", { ...weights, leastAllocated: 0 }), { leastAllocated: 0 });
});

test("a plugin's strategy has no defaults", () => {
  assert.deepEqual(configOf("custom", { leastAllocated: 1 }), { leastAllocated: 1 });
});

test("the target utilization is sent only with byUsage", () => {
  assert.equal(configOf("bin-packing", { byUsage: false, targetUtilization: 50 }), undefined);
  assert.deepEqual(configOf("bin-packing", { byUsage: true, targetUtilization: 70 }), { byUsage: true });
  assert.deepEqual(configOf("bin-packing", { byUsage: true, targetUtilization: 50 }), { byUsage: true, targetUtilization: 50 });
});
