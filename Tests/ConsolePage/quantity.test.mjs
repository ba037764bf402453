import assert from "node:assert/strict";
import test from "node:test";
import { load } from "./support/page.mjs";

const { quantity } = await load("lib/quantity.js");

test("decimal suffixes are powers of 1000", () => {
  assert.deepEqual(["250m", "2", "1.5k", "3M", "2G", "1T", "1P"].map(quantity), [0.25, 2, 1500, 3e6, 2e9, 1e12, 1e15]);
  assert.equal(quantity("500000000n"), 0.5);
  assert.equal(quantity("500000u"), 0.5);
});

test("binary suffixes are powers of 1024", () => {
  assert.deepEqual(["1Ki", "64Mi", "1.5Gi", "1Ei"].map(quantity), [1024, 2 ** 26, 3 * 2 ** 29, 2 ** 60]);
});

test("E is an exponent before digits, and otherwise the suffix exa", () => {
  assert.deepEqual(["129e6", "1E3", "5e-1", "1E"].map(quantity), [129e6, 1000, 0.5, 1e18]);
});

test("a quantity may have a sign, omit the leading zero or be a number", () => {
  assert.deepEqual(["+2", "-250m", ".5", 7].map(quantity), [2, -0.25, 0.5, 7]);
});

test("a missing value or an unknown suffix is 0", () => {
  for (const text of [undefined, null, "", "many", "1K", "1GB", "1 Gi"]) assert.equal(quantity(text), 0, text);
});
