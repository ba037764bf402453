import assert from "node:assert/strict";
import test from "node:test";
import { load } from "./support/page.mjs";

const { age, amount, bytes, count, cpu, percent, sentence, short } = await load("lib/format.js");

test("bytes uses the largest binary unit that fits", () => {
  assert.deepEqual(
    [0, 1023, 1024, 1536, 2 ** 30, 2 ** 60].map(bytes),
    ["0 B", "1,023 B", "1 KiB", "1.5 KiB", "1 GiB", "1,024 PiB"],
  );
});

test("short rounds to three digits and drops only zeros after the point", () => {
  assert.deepEqual(
    [1.234, 1.5, 12.34, 10.01, 99.99, 123.6, 20, 0.001, 12345].map(short),
    ["1.23", "1.5", "12.3", "10", "100", "124", "20", "0", "12,345"],
  );
});

test("less than one CPU is shown in millicores", () => {
  assert.deepEqual([0, 0.25, 0.1 + 0.2, 1, 2.5].map(cpu), ["0", "250m", "300m", "1", "2.5"]);
});

test("the name of a resource determines its unit", () => {
  assert.equal(amount("cpu", 0.5), "500m");
  for (const name of ["memory", "ephemeral-storage", "hugepages-2Mi"]) assert.equal(amount(name, 2048), "2 KiB");
  for (const name of ["pods", "nvidia.com/gpu"]) assert.equal(amount(name, 2048), "2,048");
});

test("age changes its unit at one and a half of the next unit", () => {
  const start = "2026-01-01T00:00:00Z";
  const after = (seconds) => age(start, Date.parse(start) + seconds * 1000);
  assert.deepEqual([89, 90, 5399, 5400, 129599, 129600].map(after), ["89 s", "2 min", "90 min", "2 h", "36 h", "2 d"]);
  assert.equal(after(-5), "0 s", "the server's clock may be ahead");
});

test("percent rounds, and does not wrap before its sign", () => {
  assert.deepEqual([0, 0.666, 1.2].map(percent), ["0\u00a0%", "67\u00a0%", "120\u00a0%"]);
});

test("sentence adds a capital letter and a missing period", () => {
  assert.deepEqual(["no node fits", "Done.", "why?"].map(sentence), ["No node fits.", "Done.", "Why?"]);
});

test("count uses the singular for 1 only", () => {
  assert.deepEqual([0, 1, 2000].map((number) => count(number, "pod")), ["0 pods", "1 pod", "2,000 pods"]);
  assert.equal(count(2, "policy", "policies"), "2 policies");
});
