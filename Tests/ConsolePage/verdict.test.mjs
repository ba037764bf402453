import assert from "node:assert/strict";
import test from "node:test";
import { load } from "./support/page.mjs";

const { verdict } = await load("model/verdict.js");

const fits = { strategy: "spread", totalNodes: 3, nodes: [{ name: "a", score: 9 }, { name: "b", score: 7 }, { name: "c" }] };
const failure = { conditions: [{ type: "PodScheduled", status: "False", message: "the group is incomplete" }] };
const pulling = { containerStatuses: [{ state: { waiting: { reason: "ErrImagePull", message: "no such image" } } }] };
const running = { phase: "Running" };

for (const [name, spec, status, placement, expected] of [
  ["a gate, although nodes fit", { schedulingGates: [{ name: "quota" }] }, {}, fits, /gates are removed: quota\.$/],
  ["another scheduler that is silent", { schedulerName: "volcano" }, {}, fits, /schedulerName is volcano, and no scheduler/],
  ["another scheduler that reports", { schedulerName: "volcano" }, failure, fits, /volcano, reports: The group is incomplete\.$/],
  ["a missing claim, although nodes fit", {}, {}, { ...fits, message: "claim not found" }, /scheduled: claim not found\.$/],
  ["preemption", {}, { ...failure, nominatedNodeName: "a" }, fits, /nominated for a/],
  ["no room", {}, failure, { totalNodes: 1, nodes: [{ name: "a" }], smallestChange: "1 less cpu" }, /no node\. .*1 less cpu\.$/],
  ["the cluster's scheduler before a local explanation", {}, failure, { ...fits, isLocal: true, message: "claim not found" },
    /^The scheduler reports: The group is incomplete\.$/],
  ["a claim that the user may not list", { nodeName: "b" }, running,
    { ...fits, isLocal: true, strategy: "built-in", unreadable: ["persistentvolumeclaims"], message: "claim not found" },
    /^It runs on b\. If it were scheduled now, spread would prefer a\.$/],
  ["no nodes", {}, {}, { totalNodes: 0 }, /has no nodes/],
  ["a failure that the filters do not explain", {}, failure, fits, /failed: The group is incomplete\. .* on 2 nodes\.$/],
  ["a failure without a PodPlacement", {}, failure, null, /failed: The group is incomplete\.$/],
  ["a new pod", { schedulerName: "default-scheduler" }, {}, fits, /has not handled it yet/],
  ["a pod that cannot start", { nodeName: "a" }, pulling, fits, /to a, but has not started: ErrImagePull\. No such image\.$/],
  ["a finished pod", { nodeName: "a" }, { phase: "Succeeded" }, fits, /ran on a/],
  ["the best node", { nodeName: "a" }, running, fits, /runs on a, the best of 2 nodes for the strategy spread\.$/],
  ["a worse node", { nodeName: "b" }, running, fits, /spread would prefer a\.$/],
  ["a node that no longer fits", { nodeName: "c" }, running, fits, /would not be scheduled there now/],
  ["a running pod of another scheduler", { nodeName: "b", schedulerName: "volcano" }, running, fits, /Its scheduler is volcano\.$/],
]) {
  test(name, () => assert.match(verdict({ metadata: {}, spec, status: { phase: "Pending", ...status } }, placement), expected));
}
