import assert from "node:assert/strict";
import test from "node:test";
import { load } from "./support/page.mjs";

test("the worst state of all watches is shown", async () => {
  const { connection, forget, report } = await load("lib/connection.js");
  const error = new Error("gone");
  report("nodes", "live");
  report("pods", "loading");
  assert.equal(connection().state, "loading");
  report("events", "lost", error);
  assert.deepEqual(connection(), { state: "lost", error, limit: "" });
  forget("events");
  report("pods", "live");
  assert.deepEqual(connection(), { state: "live", error: null, limit: "" });
});

test("a forbidden watch leaves the connection live", async () => {
  const { connection, report } = await load("lib/connection.js");
  for (const id of [1, 2]) report(id, "refused", new Error("nodes is forbidden"));
  assert.deepEqual(connection(), { state: "live", error: null, limit: "" });
});

test("listeners see every change", async () => {
  const { connection, forget, limitTo, onConnection, report } = await load("lib/connection.js");
  const seen = [];
  onConnection(() => seen.push([connection().state, connection().limit]));
  report(1, "loading");
  limitTo(1, "shop");
  forget(1);
  assert.deepEqual(seen, [["loading", ""], ["loading", "shop"], ["live", ""]]);
});
