import assert from "node:assert/strict";
import test from "node:test";
import { load } from "./support/page.mjs";

const { bestNodes, decidingParts } = await load("model/scores.js");

const nodes = [9, 9, 8, 7, 6, 5, 4].map((score, index) => ({ name: "abcdefg"[index], score }));
const best = (own) => bestNodes(nodes, own).map(({ name }) => name).join("");

test("five nodes are shown, among them the pod's own", () => {
  assert.deepEqual([best(undefined), best("b"), best("g")], ["abcde", "bacde", "abcdg"]);
});

test("parts that are equal on all nodes decide nothing", () => {
  const scored = [{ scores: { taints: 300, free: 80, near: 5 } }, { scores: { taints: 300, free: 70 } }];
  assert.deepEqual([...decidingParts(scored)], [["free", 70], ["near", 0]]);
});
