import assert from "node:assert/strict";
import test from "node:test";
import { load } from "./support/page.mjs";

const { Screen, textOfKey } = await load("lib/terminal.js");

/** A screen of 10 columns and 3 rows after the given output. */
function screenAfter(...pieces) {
  const screen = new Screen(10, 3);
  for (const piece of pieces) screen.write(piece);
  return screen;
}

/** The scrollback and the visible lines, separated by |. */
const textOf = (screen) => screen.runs().map((runs) => runs.map(({ text }) => text).join("").trimEnd()).join("|");
const styleAfter = (sequence) => screenAfter(`${sequence}x`).runs()[0][0].style;

const filled = "abc\r\ndef\r\nghi\x1b[2;2H";
for (const [name, output, expected] of [
  ["carriage return and backspace overwrite", "abc\rx\b\by", "ybc||"],
  ["a line feed keeps the column", "ab\nc", "ab|  c|"],
  ["tab stops are 8 columns apart", "a\tb", "a       b||"],
  ["a long line wraps", "0123456789ab", "0123456789|ab|"],
  ["a full line does not wrap before the next character", "0123456789\r\na", "0123456789|a|"],
  ["lines that leave the screen go to the scrollback", "a\r\nb\r\nc\r\nd", "a|b|c|d"],
  ["a surrogate pair is one character", "𝄞\bx", "x||"],
  ["the cursor moves relative to its position", "\x1b[2B\x1b[3Ca\x1b[A\x1b[2Db", "|  b|   a"],
  ["the cursor stays on the screen", "\x1b[99;99Ha\x1b[99A\x1b[99Db", "b||         a"],
  ["the cursor is saved and restored", "a\x1b7\r\nb\x1b8c", "ac|b|"],
  ["EL erases to the end of the line", `${filled}\x1b[K`, "abc|d|ghi"],
  ["EL 1 erases up to and including the cursor", `${filled}\x1b[1K`, "abc|  f|ghi"],
  ["ED erases to the end of the screen", `${filled}\x1b[J`, "abc|d|"],
  ["ED 1 erases from the start of the screen", `${filled}\x1b[1J`, "|  f|ghi"],
  ["ED 2 erases the screen", `${filled}\x1b[2J`, "||"],
  ["DCH deletes characters", `${filled}\x1b[P`, "abc|df|ghi"],
  ["ICH inserts blanks", `${filled}\x1b[2@`, "abc|d  ef|ghi"],
  ["ECH erases characters in place", `${filled}\x1b[X`, "abc|d f|ghi"],
  ["IL inserts a line", `${filled}\x1b[L`, "abc||def"],
  ["DL deletes a line without adding to the scrollback", `${filled}\x1b[H\x1b[M`, "def|ghi|"],
  ["only the scrolling region scrolls", `${filled}\x1b[2;3r\x1b[3;1H\nx`, "abc|ghi|x"],
  ["RI scrolls down at the top", `${filled}\x1b[H\x1bM`, "|abc|def"],
  ["RIS resets the screen", `${filled}\x1bcx`, "x||"],
  ["the alternate screen starts empty", "shell\x1b[?1049h\x1b[Hvi", "vi||"],
  ["the main screen and its cursor return", "shell\x1b[?1049h\x1b[2;1Hvi\x1b[?1049l$", "shell$||"],
  ["titles, character sets and the bell print nothing", "\x1b]0;t\x07a\x1b]2;t\x1b\\b\x1b(B\x07c", "abc||"],
]) {
  test(name, () => {
    assert.equal(textOf(screenAfter(output)), expected);
    assert.equal(textOf(screenAfter(...output)), expected, "when the output arrives character by character");
  });
}

test("SGR sets and clears attributes", () => {
  assert.deepEqual(styleAfter("\x1b[1;4;7m"), { bold: true, underline: true, inverse: true });
  assert.deepEqual(styleAfter("\x1b[1;4;7;31;42m\x1b[22;24;27;39;49m"), {});
  assert.deepEqual(styleAfter("\x1b[1;31m\x1b[m"), {});
});

test("colors follow xterm's palette", () => {
  assert.deepEqual(styleAfter("\x1b[31;102m"), styleAfter("\x1b[38;5;1;48;5;10m"));
  assert.deepEqual(styleAfter("\x1b[38;5;208;48;5;244m"), { color: "rgb(255,135,0)", background: "rgb(128,128,128)" });
  assert.deepEqual(styleAfter("\x1b[38;2;1;0;4;1m"), { color: "rgb(1,0,4)", bold: true });
});

test("runs join characters of one style, and the cursor is its own run", () => {
  const runs = (output) => screenAfter(output).runs()[0].map(({ text, isCursor }) => (isCursor ? `[${text}]` : text));
  assert.deepEqual(runs("ab\x1b[1mcd"), ["ab", "cd", "[ ]", "     "]);
  assert.deepEqual(runs("ab\x1b[?25l"), ["ab", "        "]);
});

test("the scrollback keeps the newest 2000 lines", () => {
  const lines = Array.from({ length: 2100 }, (_, number) => `${number}`);
  assert.deepEqual(textOf(screenAfter(lines.join("\r\n"))).split("|"), lines.slice(-2003));
});

test("resizing keeps the cursor's line visible", () => {
  const screen = screenAfter("a\r\nb\r\nc");
  screen.resize(4, 2);
  screen.write("defg");
  assert.equal(textOf(screen), "a|b|cdef|g");
  screen.resize(6, 3);
  screen.write("\x1b[3;6Hx");
  assert.equal(textOf(screen), "a|b|cdef|g|     x");
});

test("keys send what xterm sends", () => {
  const keys = ["é", "Enter", "Backspace", "ArrowUp", "Delete"];
  assert.deepEqual(keys.map((key) => textOfKey({ key })), ["é", "\r", "\x7f", "\x1b[A", "\x1b[3~"]);
  assert.equal(textOfKey({ key: "c", ctrlKey: true }), "\x03");
  assert.equal(textOfKey({ key: "[", ctrlKey: true }), "\x1b");
  assert.equal(textOfKey({ key: "b", altKey: true }), "\x1bb");
});

test("the browser's shortcuts and modifier keys send nothing", () => {
  assert.equal(textOfKey({ key: "c", metaKey: true }), null);
  assert.equal(textOfKey({ key: "V", ctrlKey: true, shiftKey: true }), null);
  assert.equal(textOfKey({ key: "Shift", shiftKey: true }), null);
});

test("a private sequence that ends in m is not SGR", () => {
  // Vim sets xterm's modifyOtherKeys with this sequence when it starts.
  assert.deepEqual(styleAfter("\x1b[>4;2m"), {});
});
