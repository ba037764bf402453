import assert from "node:assert/strict";
import test from "node:test";
import { load } from "./support/page.mjs";

const { requestCounts, samples } = await load("model/metrics.js");

test("samples ignores comments, timestamps and metrics with a longer name", () => {
  const text = '# TYPE up gauge\nup 1\nup_seconds 5\nup{job="a",zone="b"} 1.5e3 1700000000\n';
  assert.deepEqual(samples(text, "up"), [{ labels: {}, value: 1 }, { labels: { job: "a", zone: "b" }, value: 1500 }]);
});

test("a label value may contain spaces, commas, braces and escaped quotes", () => {
  const [{ labels, value }] = samples('up{path="/a, {b} c",text="x\\"y",code="200"} 2', "up");
  assert.deepEqual([labels.path, labels.code, value], ["/a, {b} c", "200", 2]);
});

test("only 5xx responses count as failed requests", () => {
  const lines = [[200, 90], [404, 5], [500, 3], [503, 2]]
    .map(([code, count]) => `apiserver_request_total{code="${code}",verb="GET"} ${count}`);
  assert.deepEqual(requestCounts(lines.join("\n")), { all: 100, failed: 5 });
  assert.deepEqual(requestCounts(""), { all: 0, failed: 0 });
});
