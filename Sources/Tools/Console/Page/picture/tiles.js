// Where the pods of a node are in its box: a squarified treemap (Bruls, Huizing, van Wijk, 2000) in the lower part, which is
// as high as the node is full.

/** The least part of a node that a pod takes in the picture, so that one without requests can be seen and clicked. */
const partMin = 0.008;

/** Returns tiles {pod, x, y, w, h} for a box of width 1 and height 1, and the height of the filled part.
 *
 * @param ratio the width of the box divided by its height */
export function tilesOf(pods, partOf, ratio) {
  const parts = pods.map((pod) => ({ pod, part: Math.max(partOf(pod), partMin) }))
    .sort((a, b) => b.part - a.part || (a.pod.key < b.pod.key ? -1 : 1));
  const sum = parts.reduce((total, { part }) => total + part, 0);
  const filled = Math.min(1, sum);
  const tiles = [];
  // In a space with the box's true proportions.
  let free = { x: 0, y: 1 - filled, w: ratio, h: filled };
  let left = sum;
  let start = 0;
  while (start < parts.length) {
    const area = free.w * free.h;
    const side = Math.min(free.w, free.h);
    let [end, row, worst] = [start, 0, Infinity];
    while (end < parts.length) {
      const next = row + parts[end].part;
      const rowArea = (next / left) * area;
      const squared = rowArea * rowArea;
      const largest = (parts[start].part / left) * area;
      const smallest = (parts[end].part / left) * area;
      const ratioNow = Math.max((side * side * largest) / squared, squared / (side * side * smallest));
      if (ratioNow > worst) break;
      [worst, row, end] = [ratioNow, next, end + 1];
    }
    const isLast = end === parts.length;
    const depth = isLast ? Math.max(free.w, free.h) : ((row / left) * area) / side;
    let offset = 0;
    for (const { pod, part } of parts.slice(start, end)) {
      const length = (part / row) * side;
      tiles.push(free.w >= free.h
        ? { pod, x: free.x / ratio, y: free.y + offset, w: depth / ratio, h: length }
        : { pod, x: (free.x + offset) / ratio, y: free.y, w: length / ratio, h: depth });
      offset += length;
    }
    free = free.w >= free.h
      ? { x: free.x + depth, y: free.y, w: free.w - depth, h: free.h }
      : { x: free.x, y: free.y + depth, w: free.w, h: free.h - depth };
    left -= row;
    start = end;
  }
  return { tiles, filled };
}
