import assert from "node:assert/strict";
import test from "node:test";
import { openPage } from "./support/page.mjs";

const page = openPage();
const api = await page.import("lib/api.js");

test("paths follow the layout of the Kubernetes API", () => {
  assert.equal(api.pathOf({ resource: "nodes" }), "/api/v1/nodes");
  assert.equal(api.pathOf({ resource: "namespaces", name: "shop" }), "/api/v1/namespaces/shop");
  assert.equal(
    api.pathOf({ group: "apps", resource: "deployments", namespace: "shop", name: "web", subresource: "scale" }),
    "/apis/apps/v1/namespaces/shop/deployments/web/scale",
  );
  assert.equal(api.pathOf({ group: "a.dev", version: "v2", resource: "b", name: "c/d?" }), "/apis/a.dev/v2/b/c%2Fd%3F");
});

test("get sends the key and no body", async () => {
  const result = api.get("/version");
  const request = page.takeRequest();
  assert.deepEqual([request.method, request.path, request.body], ["GET", "/cluster/version", undefined]);
  assert.deepEqual(request.headers, { "x-martlet-key": "secret", accept: "application/json" });
  await request.respond({ major: "1" });
  assert.deepEqual(await result, { major: "1" });
});

test("each write has its method and content type", () => {
  const sent = () => {
    const { method, headers, body } = page.takeRequest();
    return [method, headers["content-type"], body];
  };
  api.create("/a", { b: 1 });
  assert.deepEqual(sent(), ["POST", "application/json", '{"b":1}']);
  api.merge("/a", { b: null });
  assert.deepEqual(sent(), ["PATCH", "application/merge-patch+json", '{"b":null}']);
  api.remove("/a");
  assert.deepEqual(sent(), ["DELETE", "application/json", "{}"]);
  api.send("PUT", "/cluster/a", { body: "b: 1\n", type: "application/yaml" });
  assert.deepEqual(sent(), ["PUT", "application/yaml", "b: 1\n"]);
});

test("an error response rejects with its Status", async () => {
  const result = api.get("/a");
  const status = { code: 404, reason: "NotFound", message: 'pods "web" not found', details: { name: "web" } };
  page.takeRequest().respond(status, 404);
  await assert.rejects(result, { ...status, isLost: false });
});

test("a network failure is a lost connection", async () => {
  const result = api.get("/a");
  page.takeRequest().disconnect();
  await assert.rejects(result, { code: 0, isLost: true });
});

test("an aborted request is not a lost connection", async () => {
  const abort = new AbortController();
  const result = api.get("/a", { signal: abort.signal });
  page.takeRequest();
  abort.abort();
  await assert.rejects(result, { name: "AbortError" });
});

test("the console's own errors are lost connections, and the API server's are not", () => {
  assert.equal(new api.ApiError(502, "", "NoConnection").isLost, true);
  assert.equal(new api.ApiError(401, "", "Console").isLost, true);
  assert.equal(new api.ApiError(403, "", "Console").isLost, false);
  assert.equal(new api.ApiError(401, "", "Unauthorized").isLost, false);
});

test("an invalid object is described by its causes, if it has any", () => {
  const causes = [{ field: "spec.replicas", message: "negative" }, { field: "metadata.name", message: "Required" }];
  const message = (details) => api.failure(422, JSON.stringify({ reason: "Invalid", message: "bad", details })).message;
  assert.equal(message({ causes }), "spec.replicas: negative; metadata.name: Required");
  assert.equal(message(undefined), "bad");
});

test("the message of a YAML Status is unfolded and unquoted", () => {
  const error = api.failure(409, "kind: Status\nmessage: 'conflict: it''s\n  modified'\nreason: Conflict\n");
  assert.deepEqual([error.code, error.message], [409, "conflict: it's modified"]);
});

test("any other response is its own message, up to 1000 characters", () => {
  assert.equal(api.failure(502, "Bad Gateway").message, "Bad Gateway");
  assert.equal(api.failure(502, "x".repeat(5000)).message.length, 1000);
  assert.equal(api.failure(503, "").message, "HTTP 503");
});
