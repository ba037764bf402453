import assert from "node:assert/strict";
import test from "node:test";
import { openPage } from "./support/page.mjs";

const kind = { group: "", version: "v1", kind: "Pod" };
const reference = (name) => ({ $ref: `#/components/schemas/${name}` });
const schemas = {
  Pod: {
    "x-kubernetes-group-version-kind": [kind],
    properties: { spec: { allOf: [reference("PodSpec")], description: "The desired state." } },
  },
  PodSpec: {
    type: "object",
    description: "A description of the type, not of the field.",
    properties: {
      containers: { type: "array", items: { allOf: [reference("Container")] }, description: "The containers." },
      byName: { type: "object", additionalProperties: reference("Container") },
    },
  },
  Container: { type: "object", properties: { args: { type: "array", items: { type: "string" } } } },
};

async function open() {
  const page = openPage();
  const respond = () => page.takeRequest().respond({ components: { schemas } });
  return { page, respond, ...await page.import("model/openapi.js") };
}

async function fields(...path) {
  const { fieldsAt, respond } = await open();
  const [found] = await Promise.all([fieldsAt(kind, path), respond()]);
  return found;
}

test("a field has the type of its reference and its own description", async () => {
  assert.deepEqual(await fields(), [{ name: "spec", type: "object", description: "The desired state." }]);
  assert.deepEqual(
    (await fields("spec"))[0],
    { name: "containers", type: "list of object", description: "The containers." },
  );
});

test("a path leads through lists and maps", async () => {
  const expected = [{ name: "args", type: "list of string", description: "" }];
  assert.deepEqual(await fields("spec", "containers"), expected);
  assert.deepEqual(await fields("spec", "byName", "any"), expected);
});

test("a scalar or an unknown path has no fields", async () => {
  assert.deepEqual(await fields("spec", "containers", "args"), []);
  assert.deepEqual(await fields("unknown", "deeper"), []);
});

test("each group version is fetched once", async () => {
  const { page, fieldsAt } = await open();
  for (const one of [kind, kind, { group: "apps", version: "v1", kind: "Deployment" }]) fieldsAt(one, []);
  assert.deepEqual(
    page.requests.map(({ path }) => path),
    ["/cluster/openapi/v3/api/v1", "/cluster/openapi/v3/apis/apps/v1"],
  );
});

test("a failure is not cached", async () => {
  const { page, fieldsAt, respond } = await open();
  const failed = fieldsAt(kind, []);
  page.takeRequest().respondStatus(503);
  await assert.rejects(failed, { code: 503 });
  const [found] = await Promise.all([fieldsAt(kind, []), respond()]);
  assert.deepEqual(found.map(({ name }) => name), ["spec"]);
});
