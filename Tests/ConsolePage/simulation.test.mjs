import assert from "node:assert/strict";
import test from "node:test";
import { openPage } from "./support/page.mjs";

test("simulate creates a SchedulingSimulation and returns its status", async () => {
  const page = openPage();
  const { simulate } = await page.import("model/simulation.js");
  const spec = { strategy: "affinity" };
  const result = simulate(spec);
  const request = page.takeRequest();
  assert.equal(request.method, "POST");
  assert.equal(request.path, "/cluster/apis/scheduling.martlet.dev/v1/schedulingsimulations");
  assert.deepEqual(request.json, { apiVersion: "scheduling.martlet.dev/v1", kind: "SchedulingSimulation", spec });
  await request.respond({ spec, status: { summary: { moved: 2 } } });
  assert.deepEqual(await result, { summary: { moved: 2 } });
});
