// The lines that differ between two texts.

/** With more lines in the changed part than this, all of it counts as changed. */
const linesMax = 3000;

/** Returns [{kind: "same" | "old" | "new", text}]. */
export function diff(before, after) {
  const [a, b] = [before.split("\n"), after.split("\n")];
  let [start, end] = [0, 0];
  while (start < a.length && start < b.length && a[start] === b[start]) start += 1;
  while (end < a.length - start && end < b.length - start && a[a.length - 1 - end] === b[b.length - 1 - end]) end += 1;
  const same = (text) => ({ kind: "same", text });
  return [
    ...a.slice(0, start).map(same),
    ...middle(a.slice(start, a.length - end), b.slice(start, b.length - end)),
    ...a.slice(a.length - end).map(same)
  ];
}

/** The longest common subsequence of the part between equal beginnings and ends. */
function middle(a, b) {
  const all = [...a.map((text) => ({ kind: "old", text })), ...b.map((text) => ({ kind: "new", text }))];
  if (a.length + b.length > linesMax) return all;
  const lengths = Array.from({ length: a.length + 1 }, () => new Uint16Array(b.length + 1));
  for (let i = a.length - 1; i >= 0; i -= 1) {
    for (let j = b.length - 1; j >= 0; j -= 1) {
      lengths[i][j] = a[i] === b[j] ? lengths[i + 1][j + 1] + 1 : Math.max(lengths[i + 1][j], lengths[i][j + 1]);
    }
  }
  const lines = [];
  let [i, j] = [0, 0];
  while (i < a.length || j < b.length) {
    if (i < a.length && j < b.length && a[i] === b[j]) {
      lines.push({ kind: "same", text: a[i] });
      [i, j] = [i + 1, j + 1];
    } else if (j >= b.length || (i < a.length && lengths[i + 1][j] >= lengths[i][j + 1])) {
      lines.push({ kind: "old", text: a[i] });
      i += 1;
    } else {
      lines.push({ kind: "new", text: b[j] });
      j += 1;
    }
  }
  return lines;
}

/** The changed lines with some lines around them; null stands for a gap. */
export function hunks(lines, around = 3) {
  const isNear = lines.map(() => false);
  lines.forEach(({ kind }, index) => {
    if (kind !== "same") isNear.fill(true, Math.max(0, index - around), index + around + 1);
  });
  const shown = [];
  lines.forEach((line, index) => {
    if (isNear[index]) shown.push(line);
    else if (shown.length && shown.at(-1) !== null) shown.push(null);
  });
  return shown;
}
