import assert from "node:assert/strict";
import test from "node:test";
import { load } from "./support/page.mjs";

const { placeAt, tokensOf, withoutManagedFields } = await load("lib/yaml.js");

/** The place of the cursor, which is written as |. */
function place(...lines) {
  const text = lines.join("\n");
  return placeAt(text.replace("|", ""), text.indexOf("|"));
}

test("managedFields is removed, and the fields after it stay", () => {
  const managed = "  managedFields:\n  - manager: kubectl\n    fieldsV1:\n      f:data: {}\n  - manager: helm\n";
  assert.equal(withoutManagedFields(`metadata:\n${managed}  name: web\n`), "metadata:\n  name: web\n");
  assert.equal(withoutManagedFields(`metadata:\n${managed}spec: {}\n`), "metadata:\nspec: {}\n");
});

test("a nested field named managedFields stays", () => {
  const text = "spec:\n  template:\n    managedFields:\n    - a\n";
  assert.equal(withoutManagedFields(text), text);
});

test("the path has the enclosing fields and not their siblings", () => {
  assert.deepEqual(place("metadata:", "  name: web", "sp|"), { path: [], word: "sp" });
  assert.deepEqual(
    place("spec:", "  selector:", "    app: web", "  template:", "    me|ta", "status:"),
    { path: ["spec", "template"], word: "me" },
  );
});

test("a list may be indented or at the column of its field", () => {
  const expected = { path: ["spec", "containers"], word: "ima" };
  assert.deepEqual(place("spec:", "  containers:", "  - name: web", "    ima|"), expected);
  assert.deepEqual(place("spec:", "  containers:", "    - name: web", "      ima|"), expected);
  assert.deepEqual(place("spec:", "  containers:", "  - ports:", "    - name: http", "  - ima|"), expected);
});

test("a field after a dash encloses the lines below it", () => {
  assert.deepEqual(place("containers:", "- ports:", "  - na|").path, ["containers", "ports"]);
});

test("comments and blank lines do not end a field", () => {
  assert.deepEqual(place("spec:", "", "# note:", "  |"), { path: ["spec"], word: "" });
});

test("a value has no place", () => {
  assert.equal(place("spec:", "  image: ngi|"), null);
});

test("a line is split into a name, a value and a comment, and loses no character", () => {
  const kinds = (line) => tokensOf(line).filter(({ kind }) => kind).map(({ kind, text }) => `${kind} ${text.trim()}`);
  assert.deepEqual(kinds("  - port: 80 # http"), ["name port:", "literal 80", "comment # http"]);
  assert.deepEqual(kinds('  "a b": "c # d"'), ['name "a b":']);
  assert.deepEqual(kinds("  - https://example.com/#top"), []);
  for (const line of ["", "---", " - - a: b: c", "'", "a:\r", "\t#"]) {
    assert.equal(tokensOf(line).map(({ text }) => text).join(""), line);
  }
});
