import assert from "node:assert/strict";
import test from "node:test";
import { load } from "./support/page.mjs";

const { consolidationOf, effectOf, figuresOf, haveSameMoves, hourlyLimitOf, stepsOf, without } = await load("model/plan.js");

const move = (name, from, to) => ({ namespace: "shop", name, from, to });
const texts = (figures) => figures.map(({ value, label, tone }) => `${value} ${label} ${tone}`.trim());

test("a plan gets what is left of the hourly limit, and the policy's limit per node", () => {
  const policy = {
    spec: { rebalance: { maxEvictionsPerHour: 10, maxEvictionsPerNode: 3 } },
    status: { rebalance: { evictionsLastHour: 4 } },
  };
  assert.deepEqual(consolidationOf(policy, hourlyLimitOf(policy), { minAge: "1h" }),
    { maxEvictions: 6, maxEvictionsPerNode: 3, options: { minAge: "1h" } });
  assert.equal(consolidationOf(policy, 2).maxEvictions, 0);
  assert.equal(consolidationOf(undefined, hourlyLimitOf(undefined)).maxEvictions, 60);
});

test("the card of a plan has nodes, GPUs, cost and evictions", () => {
  const before = { nodesInUse: 4, gpus: 16, gpusOfNodesInUse: 16, cost: "2.50" };
  const after = { nodesInUse: 3, gpus: 16, cost: "1.25" };
  assert.deepEqual(texts(figuresOf({ summary: { before, after, moved: 2, unschedulable: 0 } }, true)),
    ["4 → 3 nodes good", "16 → 0 GPUs good", "2.5 → 1.25 cost good", "2 moves", "0 lose redundancy"]);
});

test("a workload that ends on one node and in one zone counts once", () => {
  const use = { nodesInUse: 4, cpuUtilization: 50 };
  const lostRedundancy = ["Node", "Zone"].map((topology) => ({ namespace: "a", kind: "Deployment", name: "web", replicas: 3, topology }));
  const figures = figuresOf({ summary: { before: use, after: use, moved: 2995, unschedulable: 2 }, lostRedundancy }, false);
  assert.deepEqual(texts(figures), ["4 nodes", "50\u00a0% CPU", "1 lose redundancy bad", "2 pending bad"]);
});

test("moves are grouped by what they achieve", () => {
  const moves = [move("w", "a", "b"), move("x", "c", "b"), move("y", "c", "a"), move("z", "d", "a")];
  assert.deepEqual(stepsOf({ moves }).map(([goal, own]) => [goal, own.length]),
    [["Free a", 1], ["Free c", 2], ["Free d", 1]]);
});

test("the effect of a plan names its goals, and a limit that has stopped it", () => {
  const summary = { before: { nodesInUse: 3 } };
  assert.equal(effectOf({ summary, moves: [move("x", "c", "b")], freedNodes: ["c"] }), "1 move frees 1 of 3 nodes.");
  assert.equal(effectOf({ summary: { ...summary, minNodes: 2 }, keptNodes: [{ reason: "EvictionLimit" }] }),
    "The plan moves no pod. A higher limit on moves may free more. The pods' requests need at least 2 nodes.");
});

test("another target makes another plan", () => {
  assert.ok(haveSameMoves({ moves: [move("x", "a", "b")] }, { moves: [move("x", "a", "b")] }));
  assert.ok(!haveSameMoves({ moves: [move("x", "a", "b")] }, { moves: [move("x", "a", "c")] }));
  assert.ok(!haveSameMoves({ moves: [move("x", "a", "b")] }, {}));
});

test("leaving out a move gives up its goal", () => {
  const moves = [move("v", "a", "b"), move("w", "a", "b"), move("x", "c", "d")];
  const plan = { summary: { before: { nodesInUse: 3 } }, moves, freedNodes: ["c"], openedNodes: ["d"] };
  const effect = (...leftOut) => effectOf(without(plan, new Set(leftOut)));
  assert.equal(effect(moves[0]), "2 moves free 1 of 3 nodes. The plan starts to use 1 empty node.");
  assert.equal(effect(moves[2]), "2 moves free no node.");
  assert.equal(effect(moves[0], moves[2]), "1 move frees no node.");
});
