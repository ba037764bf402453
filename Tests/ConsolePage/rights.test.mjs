import assert from "node:assert/strict";
import test from "node:test";
import { openPage } from "./support/page.mjs";

const target = { resource: "pods", namespace: "shop" };

async function open(isReadOnly = false) {
  const page = openPage();
  const changes = [];
  const { Rights } = await page.import("model/rights.js");
  return { page, changes, rights: new Rights(isReadOnly, () => changes.push("changed")) };
}

test("an action is offered after the server has allowed it, which is asked once", async () => {
  const { page, rights, changes } = await open();
  assert.deepEqual([rights.may("delete", target), rights.may("delete", target)], [false, false]);
  const request = page.takeRequest();
  assert.deepEqual(request.json.spec.resourceAttributes, { verb: "delete", ...target });
  await request.respond({ status: { allowed: true } });
  assert.deepEqual([rights.may("delete", target), changes.length, page.requests], [true, 1, []]);
});

test("a denied action is not offered, and one whose review fails is", async () => {
  const { page, rights } = await open();
  const answers = Promise.all([rights.ask("delete", target), rights.ask("patch", target)]);
  await page.takeRequest().respond({ status: { allowed: false } });
  await page.takeRequest().respondStatus(500);
  assert.deepEqual(await answers, [false, true]);
});

test("a read-only console offers no change", async () => {
  const { page, rights } = await open(true);
  assert.deepEqual([await rights.ask("delete", target), page.requests], [false, []]);
});
