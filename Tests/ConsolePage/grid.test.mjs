import assert from "node:assert/strict";
import test from "node:test";
import { load } from "./support/page.mjs";

const { fitting, placed } = await load("picture/grid.js");

function fitted(zones, nodesPerZone, width, height) {
  const groups = Array.from({ length: zones }, () => ({ title: "zone", nodes: Array(nodesPerZone).fill({}) }));
  return placed(groups, width, fitting(groups, width, height));
}

test("all boxes are in the window, and none overlaps another", () => {
  for (const [zones, nodes] of [[0, 0], [1, 1], [3, 1], [3, 4], [1, 40], [3, 100], [7, 5]]) {
    for (const [width, height] of [[1280, 600], [640, 380], [390, 600]]) {
      const grid = fitted(zones, nodes, width, height);
      const name = `${zones} × ${nodes} in ${width} × ${height}`;
      assert.ok(grid.height <= height && grid.boxes.every(({ x }) => x + grid.box <= width), name);
      const overlap = (a, b) => a !== b && Math.abs(a.x - b.x) < grid.box && Math.abs(a.y - b.y) < grid.boxHeight;
      assert.ok(!grid.boxes.some((a) => grid.boxes.some((b) => overlap(a, b))), name);
    }
  }
});

test("few nodes fill most of the window", () => {
  for (const nodes of [1, 4]) {
    const { boxes, box, boxHeight } = fitted(3, nodes, 1280, 600);
    assert.ok(boxes.length * box * boxHeight > 0.7 * 1280 * 600);
  }
});
