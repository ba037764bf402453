import assert from "node:assert/strict";
import test from "node:test";
import { openPage } from "./support/page.mjs";

const keyAt = async (address, storage) => (await openPage({ address, storage }).import("lib/key.js")).key;

test("the key is removed from the address", async () => {
  assert.equal(await keyAt("http://console.test/?key=abc&other=1#/nodes"), "abc");
  assert.equal(location.href, "http://console.test/?other=1#/nodes");
});

test("a reload uses the most recent key", async () => {
  const storage = new Map();
  assert.equal(await keyAt("http://console.test/", storage), "");
  await keyAt("http://console.test/?key=first", storage);
  await keyAt("http://console.test/?key=second", storage);
  assert.equal(await keyAt("http://console.test/", storage), "second");
});
