import assert from "node:assert/strict";
import test from "node:test";
import { load } from "./support/page.mjs";

const { toneOf } = await load("model/cells.js");

test("status cells have a tone, and the worst word decides", () => {
  const cells = ["Running", "NotReady", "Ready,SchedulingDisabled", "Init:CrashLoopBackOff", "Init:0/2", "Custom"];
  assert.deepEqual(cells.map((cell) => toneOf("Status", cell)), ["good", "bad", "warn", "bad", "warn", ""]);
  assert.deepEqual(["1/2", "2/2"].map((cell) => toneOf("Ready", cell)), ["warn", ""]);
});

test("other columns have none", () => {
  assert.deepEqual([toneOf("Name", "Failed"), toneOf("Type", "Opaque"), toneOf("Available", 0)], ["", "", ""]);
});
