import assert from "node:assert/strict";
import test from "node:test";
import { openPage } from "./support/page.mjs";

async function open(hash = "") {
  const page = openPage({ address: `http://console.test/${hash}` });
  return { page, ...await page.import("lib/router.js") };
}

test("an address without a fragment has no parts", async () => {
  for (const hash of ["", "#", "#/"]) assert.deepEqual((await open(hash)).route(), { parts: [], parameters: {} });
});

test("a link omits parameters without a value", async () => {
  const { link } = await open();
  assert.equal(link(["pod", "shop", "web"]), "#/pod/shop/web");
  assert.equal(link(["nodes"], { order: "full", filter: "", zone: undefined }), "#/nodes?order=full");
});

test("reserved characters survive navigation", async () => {
  const { go, route } = await open();
  const target = { parts: ["object", "system:a/b?c#d%"], parameters: { selector: "app in (a,b)&x=?" } };
  go(target.parts, target.parameters);
  assert.deepEqual(route(), target);
});

test("setParameters merges the changes and notifies the page", async () => {
  const { page, setParameters } = await open("#/nodes?order=full&zone=a");
  setParameters({ zone: "", filter: "gpu" });
  assert.equal(location.hash, "#/nodes?order=full&filter=gpu");
  assert.deepEqual(page.events, ["hashchange"]);
});
