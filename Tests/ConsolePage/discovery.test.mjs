import assert from "node:assert/strict";
import test from "node:test";
import { openPage } from "./support/page.mjs";

const entry = (resource, kind, fields) => (
  { resource, responseKind: { kind }, scope: "Namespaced", verbs: ["list"], ...fields }
);
const group = (name, versions) => ({
  metadata: { name },
  versions: Object.entries(versions).map(([version, resources]) => ({ version, resources })),
});

const core = [group(undefined, {
  v1: [
    entry("pods", "Pod", { shortNames: ["po"], subresources: [{ subresource: "log" }] }),
    entry("nodes", "Node", { scope: "Cluster" }),
    entry("bindings", "Binding", { verbs: ["create"] }),
  ],
})];
const groups = [
  group("acme.dev", { v2: [entry("pods", "Pod")], v1: [entry("pods", "Pod"), entry("anvils", "Anvil")] }),
  group("apps", { v1: [entry("deployments", "Deployment")] }),
  group("unavailable.dev", { v1: undefined }),
];

async function open() {
  const page = openPage();
  const respond = async () => {
    for (const items of [core, groups]) await page.takeRequest().respond({ items });
  };
  return { page, respond, ...await page.import("model/discovery.js") };
}

test("listable resources appear once, in their preferred version, with common groups first", async () => {
  const { resources, respond } = await open();
  const [all] = await Promise.all([resources(), respond()]);
  assert.deepEqual(
    all.map(({ group: name, version, resource }) => `${name}/${version}/${resource}`),
    ["/v1/nodes", "/v1/pods", "apps/v1/deployments", "acme.dev/v1/anvils", "acme.dev/v2/pods"],
  );
  assert.equal(all[0].namespaced, false);
  assert.deepEqual(all[1], {
    group: "", version: "v1", resource: "pods", kind: "Pod", namespaced: true, verbs: ["list"], shortNames: ["po"],
    subresources: ["log"],
  });
});

test("resourceOf matches the group and keeps the requested version", async () => {
  const { resourceOf, respond } = await open();
  const [corePod] = await Promise.all([resourceOf("v1", "Pod"), respond()]);
  const customPod = await resourceOf("acme.dev/v1", "Pod");
  assert.deepEqual([corePod.group, customPod.group, customPod.version], ["", "acme.dev", "v1"]);
  assert.equal(await resourceOf("v1", "Deployment"), undefined);
});

test("discovery is cached until rediscover", async () => {
  const { page, rediscover, resources, respond } = await open();
  await Promise.all([resources(), resources(), respond()]);
  assert.deepEqual(page.requests, []);
  rediscover();
  resources();
  assert.deepEqual(page.requests.map(({ path }) => path), ["/cluster/api", "/cluster/apis"]);
});

test("a failure is not cached", async () => {
  const { page, resources, respond } = await open();
  const failed = resources();
  for (const request of page.requests.splice(0)) request.respondStatus(503);
  await assert.rejects(failed, { code: 503 });
  const [all] = await Promise.all([resources(), respond()]);
  assert.equal(all.length, 5);
});
