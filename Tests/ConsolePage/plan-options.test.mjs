import assert from "node:assert/strict";
import test from "node:test";
import { load } from "./support/page.mjs";

const { parseSelector, selectorText } = await load("lib/selector.js");
const { scopeOf, summaryOf } = await load("model/plan-options.js");

const read = (query) => JSON.parse(JSON.stringify(scopeOf(new URLSearchParams(query))));

test("selectors are read and written as by kubectl", () => {
  const text = "example.com/a=b, c!=, d in (e, f), g notin (h, i), j, !k";
  assert.deepEqual(parseSelector(text).matchExpressions.map(({ operator }) => operator),
    ["In", "NotIn", "In", "NotIn", "Exists", "DoesNotExist"]);
  assert.equal(selectorText(parseSelector(text)), text);
  assert.equal(selectorText({ matchLabels: { a: "b" }, ...parseSelector(" c == d ") }), "a=b, c=d");
});

test("a malformed selector is an error, and never selects everything", () => {
  for (const text of [",", "a=b,", "a b", "a in (b", "a=b=c", "a>1", "!a=b", "a: b"]) {
    assert.throws(() => parseSelector(text), /is not a label selector/, text);
  }
});

test("room for a node loss is an option only if it differs from the default", () => {
  assert.deepEqual(read(""), { options: { surviveNodeLoss: false } });
  assert.deepEqual(read("balance"), { options: { balance: true } });
  assert.deepEqual(read("balance&surviveNodeLoss"), { options: { balance: true, surviveNodeLoss: true } });
  assert.deepEqual(summaryOf(read("")), ["Keeps no room for a node loss"]);
});

test("an unchanged form sets nothing", () => {
  assert.deepEqual(read("surviveNodeLoss&podSelector= &headroomPercent=0&minAge=&schedule=&duration=&timeZone="), {});
  assert.deepEqual(summaryOf({}), []);
});

test("every field of the form appears in the summary", () => {
  const scope = read("nodeSelector=a&namespaceSelector=b&podSelector=c&minAge=1h&headroomPercent=10&allow=Jobs"
    + "&allow=EmptyDir&surviveNodeLoss&schedule=&duration=&schedule=0 2 * * *&duration=4h");
  assert.deepEqual(summaryOf(scope), ["Nodes: a", "Namespaces: b", "Pods: c", "Minimum age: 1h", "Headroom: 10\u00a0%",
    "Allowed: Jobs, EmptyDir", "Window: 0 2 * * * UTC, for 4h"]);
});

test("an incomplete window is an error", () => {
  assert.throws(() => read("schedule=&duration=4h"), /needs a schedule and a duration/);
});
