import assert from "node:assert/strict";
import test from "node:test";
import { openPage } from "./support/page.mjs";

const object = (name, resourceVersion = "1") => ({ metadata: { namespace: "shop", name, resourceVersion } });

async function followPods(options, callbacks = {}) {
  const page = openPage();
  const { Collection, follow, setHome } = await page.import("lib/follow.js");
  const { connection } = await page.import("lib/connection.js");
  const pods = Object.assign(new Collection(() => {}), callbacks);
  setHome("shop");
  const stop = follow("/api/v1/pods", pods, options);
  return { page, pods, stop, connection, keys: () => [...pods.items.keys()] };
}

/** Follows pods up to the watch, after a list with the pods a and b at resourceVersion 10. */
async function watchPods() {
  const followed = await followPods();
  await followed.page.takeRequest().respondList([object("a"), object("b")]);
  return { ...followed, socket: followed.page.takeSocket() };
}

test("a list is read in pages, and the watch starts at its resourceVersion", async () => {
  const progress = [];
  const { page, pods, keys, connection } = await followPods({}, { progress: (part) => progress.push(part) });
  await page.takeRequest().respondList([object("a")], { continue: "next", remainingItemCount: 1 });
  assert.deepEqual([pods.isComplete, connection().state], [false, "loading"]);
  const second = page.takeRequest();
  assert.deepEqual(second.query, { limit: "2000", continue: "next" });
  await second.respondList([object("b")]);
  assert.deepEqual(keys(), ["shop/a", "shop/b"]);
  assert.deepEqual(progress, [0.5, 1]);
  assert.deepEqual([pods.isComplete, connection().state], [true, "live"]);
  assert.deepEqual(page.takeSocket().query, { watch: "true", allowWatchBookmarks: "true", resourceVersion: "10" });
});

test("the list and the watch have the same selector and fields", async () => {
  const { page } = await followPods({ fields: "metadata(name)", query: { labelSelector: "app in (a)" } });
  const request = page.takeRequest();
  assert.match(request.address, /app%20in%20/);
  await request.respondList([]);
  for (const { query } of [request, page.takeSocket()]) {
    assert.deepEqual([query.labelSelector, query["console-fields"]], ["app in (a)", "metadata(name)"]);
  }
});

test("events add, modify and delete objects", async () => {
  const { socket, pods } = await watchPods();
  socket.deliverEvent("ADDED", object("c", "11"));
  socket.deliverEvent("MODIFIED", object("b", "12"));
  socket.deliverEvent("DELETED", object("a", "13"));
  assert.deepEqual([...pods.items.values()], [object("b", "12"), object("c", "11")]);
});

test("a watch resumes from the last bookmark without a new list", async () => {
  const { page, socket, keys } = await watchPods();
  socket.deliverEvent("BOOKMARK", { metadata: { resourceVersion: "20" } });
  await socket.end();
  assert.equal(await page.fireTimer(), 0);
  assert.equal(page.takeSocket().query.resourceVersion, "20");
  assert.deepEqual(page.requests, []);
  assert.deepEqual(keys(), ["shop/a", "shop/b"]);
});

test("a watch that ends without events resumes after a delay", async () => {
  const { page, socket } = await watchPods();
  await socket.end();
  assert.equal(await page.fireTimer(), 1000);
});

for (const [name, expire] of Object.entries({
  "an ERROR event": (socket) => {
    socket.deliverEvent("ERROR", { kind: "Status", code: 410 });
    return socket.end();
  },
  "a rejected watch": (socket) => socket.rejectWith(410),
})) {
  test(`410 Gone in ${name} causes a new list, which removes deleted objects`, async () => {
    const { page, socket, keys } = await watchPods();
    await expire(socket);
    await page.fireTimer();
    assert.deepEqual(keys(), ["shop/a", "shop/b"]);
    await page.takeRequest().respondList([object("b")], { resourceVersion: "30" });
    assert.deepEqual(keys(), ["shop/b"]);
    assert.equal(page.takeSocket().query.resourceVersion, "30");
  });
}

test("a list that fails on a later page starts again", async () => {
  const { page, keys } = await followPods();
  await page.takeRequest().respondList([object("a")], { continue: "next" });
  await page.takeRequest().disconnect();
  await page.fireTimer();
  const request = page.takeRequest();
  assert.equal(request.query.continue, undefined);
  await request.respondList([object("b")]);
  assert.deepEqual(keys(), ["shop/b"]);
});

test("reconnects back off up to 5 seconds, until a watch is accepted", async () => {
  let { page, socket, connection } = await watchPods();
  const delays = [];
  for (let attempt = 0; attempt < 6; attempt += 1) {
    await socket.end(1006);
    delays.push(await page.fireTimer());
    socket = page.takeSocket();
  }
  assert.deepEqual(delays, [500, 1000, 2000, 4000, 5000, 5000]);
  assert.equal(connection().state, "lost");
  socket.deliver("");
  assert.equal(connection().state, "live");
  await socket.end(1006);
  assert.equal(await page.fireTimer(), 500);
});

test("a forbidden list of all namespaces falls back to the kubeconfig's namespace", async () => {
  const refusals = [];
  const { page, connection } = await followPods({ isEverywhere: true }, { refused: ({ code }) => refusals.push(code) });
  await page.takeRequest().respondStatus(403);
  assert.deepEqual([connection().limit, refusals], ["shop", []]);
  const request = page.takeRequest();
  assert.equal(request.path, "/cluster/api/v1/namespaces/shop/pods");
  await request.respondStatus(403, "pods is forbidden");
  assert.deepEqual([connection().state, refusals], ["live", [403]]);
  assert.equal(await page.fireTimer(), 5000);
});

test("a collection has an error until its list is permitted", async () => {
  const { page, pods } = await followPods();
  await page.takeRequest().respondStatus(403, "pods is forbidden");
  assert.equal(pods.error.message, "pods is forbidden");
  await page.fireTimer();
  await page.takeRequest().respondList([]);
  assert.equal(pods.error, null);
});

test("a resource that is not served is retried, and the connection stays live", async () => {
  const missing = [];
  const { page, connection, keys } = await followPods({}, { missing: ({ code }) => missing.push(code) });
  await page.takeRequest().respondStatus(404);
  await page.fireTimer();
  assert.deepEqual([connection().state, missing], ["live", [404]]);
  await page.takeRequest().respondList([object("a")]);
  assert.deepEqual(keys(), ["shop/a"]);
});

test("a list that reaches max ends without a watch", async () => {
  const { page, pods } = await followPods({ max: 1 });
  await page.takeRequest().respondList([object("a")], { continue: "next" });
  assert.deepEqual([pods.hasMore, page.requests, page.sockets], [true, [], []]);
});

test("the rows of a Table become objects", async () => {
  const columns = [];
  const { page, pods } = await followPods({ isTable: true }, { columns: (all) => columns.push(...all) });
  const table = (cell) => ({ metadata: { resourceVersion: "10" }, rows: [{ cells: [cell], object: object("a") }] });
  const request = page.takeRequest();
  assert.match(request.headers.accept, /^application\/json;as=Table;v=v1;g=meta\.k8s\.io/);
  await request.respond({ ...table("Pending"), columnDefinitions: [{ name: "Status" }] });
  assert.deepEqual(columns, [{ name: "Status" }]);
  const socket = page.takeSocket();
  assert.equal(socket.query["console-accept"], request.headers.accept);
  socket.deliverEvent("MODIFIED", table("Running"));
  assert.deepEqual([...pods.items.values()], [{ ...object("a"), cells: ["Running"] }]);
});

test("stopping ends a list, a watch or a pending retry", async () => {
  const listing = await followPods();
  listing.stop();
  await listing.page.takeRequest().respondList([object("a")]);
  assert.deepEqual([listing.keys(), listing.page.sockets, listing.page.timers.size], [[], [], 0]);

  const watching = await watchPods();
  watching.stop();
  assert.equal(watching.socket.isClosed, true);

  const retrying = await watchPods();
  await retrying.socket.end(1006);
  retrying.stop();
  assert.deepEqual([retrying.page.timers.size, retrying.connection().state], [0, "live"]);
});

test("a collection converts objects, and keys cluster-scoped ones by name", async () => {
  const { Collection } = await openPage().import("lib/follow.js");
  let changes = 0;
  const nodes = new Collection(() => { changes += 1; }, ({ spec }) => spec);
  nodes.put({ metadata: { name: "a" }, spec: "converted" });
  assert.deepEqual([[...nodes.items], changes], [[["a", "converted"]], 1]);
});
