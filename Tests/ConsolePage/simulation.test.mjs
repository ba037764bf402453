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

for (const code of [403, 404]) {
  test(`after ${code}, the console computes the result`, async () => {
    const page = openPage();
    const { explain } = await page.import("model/simulation.js");
    const result = explain({ namespace: "shop", name: "web" });
    await page.takeRequest().respondStatus(code);
    const request = page.takeRequest();
    assert.deepEqual([request.path, request.query], ["/local/podplacements", { namespace: "shop", name: "web" }]);
    await request.respond({ status: { node: "a" }, unreadable: [] });
    assert.deepEqual(await result, { node: "a", unreadable: [], isLocal: true });
  });
}

test("other errors are the result", async () => {
  const page = openPage();
  const result = (await page.import("model/simulation.js")).simulate({ strategy: "unknown" });
  page.takeRequest().respondStatus(422);
  await assert.rejects(result, { code: 422 });
  assert.deepEqual(page.requests, []);
});
