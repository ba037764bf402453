import assert from "node:assert/strict";
import test from "node:test";
import { load } from "./support/page.mjs";

const { diff, hunks } = await load("lib/diff.js");

/** Makes a text with one line for each letter. */
const lines = (letters) => [...letters].join("\n");
const marks = { same: "", old: "-", new: "+" };
const show = (changes) => changes.map((line) => (line ? marks[line.kind] + line.text : "…")).join(" ");
const textWithout = (kind, changes) => changes.filter((line) => line.kind !== kind).map(({ text }) => text).join("\n");

test("a replaced line is removed before it is added", () => {
  assert.equal(show(diff(lines("abc"), lines("axc"))), "a -b +x c");
});

test("lines between two changes are kept", () => {
  assert.equal(show(diff(lines("abcd"), lines("bcxd"))), "-a b c +x d");
});

test("the changes are as few as possible", () => {
  // The example of Myers' paper, whose shortest edit script has five steps.
  assert.equal(diff(lines("abcabba"), lines("cbabac")).filter(({ kind }) => kind !== "same").length, 5);
});

test("both texts can be rebuilt from their diff", () => {
  const texts = Array.from({ length: 32 }, (_, number) => lines(number.toString(2).slice(1)));
  for (const before of texts) {
    for (const after of texts) {
      assert.equal(textWithout("new", diff(before, after)), before);
      assert.equal(textWithout("old", diff(before, after)), after);
    }
  }
});

test("a very large changed part is replaced as a whole", () => {
  const middle = "m".repeat(2000);
  const changes = diff(lines(`sa${middle}be`), lines(`sx${middle}ye`));
  assert.equal(show(changes.filter(({ kind }) => kind === "same")), "s e");
  assert.equal(textWithout("old", changes), lines(`sx${middle}ye`));
});

test("hunks keeps the context of each change and marks the gaps", () => {
  assert.equal(show(hunks(diff(lines("abcdefghi"), lines("abXdefghY")), 1)), "b -c +X d … h -i +Y");
  assert.equal(show(hunks(diff(lines("abcd"), lines("XbcY")), 1)), "-a +X b c -d +Y");
  assert.deepEqual(hunks(diff(lines("abc"), lines("abc"))), []);
});
