// Where the boxes of the nodes are: in rows, below the title of their group.
import { collator } from "../lib/format.js";

export const gap = 10;
const titleHeight = 30;
const boxMin = 14;
export const boxMax = 560;
/** Below this width, a box has no text, and less space around it. */
export const textWidthMin = 84;
const textHeightMin = 60;

/** The height of a box, by its width: with a line for its name if there is one. */
export const heightOf = (width) => (width >= textWidthMin ? Math.round(width * 0.8) : width);
const gapOf = (width) => (width >= textWidthMin ? gap : Math.max(2, Math.round(width / 8)));

/** The layout with boxes of a width. Groups are side by side if that is possible, otherwise below each other.
 *
 * @returns {box, boxHeight, space, isBeside, columns} */
export function layoutOf(groups, width, box) {
  const space = gapOf(box);
  const blocks = Math.max(1, groups.length);
  const beside = Math.floor(((width - gap) / blocks - gap + space) / (box + space));
  const isBeside = beside >= 1 && blocks > 1;
  return {
    box,
    boxHeight: heightOf(box),
    space,
    isBeside,
    columns: isBeside ? beside : Math.max(1, Math.floor((width - gap * 2 + space) / (box + space))),
  };
}

const blockHeight = (
  { title, nodes },
  columns,
  row,
) => (title ? titleHeight : 0) + Math.ceil(nodes.length / columns) * row + gap;

function heightFor(groups, { boxHeight, space, isBeside, columns }) {
  const heights = groups.map((group) => blockHeight(group, columns, boxHeight + space));
  return gap + (isBeside ? Math.max(...heights) : heights.reduce((sum, height) => sum + height, 0));
}

/** Places groups {title, nodes} in a width.
 *
 * @returns {titles: [{title, x, y, count}], boxes: [{node, x, y}], height, box, boxHeight}, with boxes in the order of rows */
export function placed(groups, width, layout) {
  const { box, boxHeight, space, isBeside, columns } = layout;
  const blockWidth = isBeside ? (width - gap) / groups.length : 0;
  const [titles, boxes] = [[], []];
  let top = gap;
  groups.forEach((group, place) => {
    const { title, nodes } = group;
    const left = gap + place * blockWidth;
    if (title) titles.push({ title, x: left, y: top, count: nodes.length });
    const first = top + (title ? titleHeight : 0);
    nodes.forEach((node, index) => {
      boxes.push({
        node,
        x: left + (index % columns) * (box + space),
        y: first + Math.floor(index / columns) * (boxHeight + space),
      });
    });
    if (!isBeside) top += blockHeight(group, columns, boxHeight + space);
  });
  boxes.sort((a, b) => a.y - b.y || a.x - b.x);
  return { titles, boxes, height: heightFor(groups, layout), box, boxHeight };
}

/** The box next to one in a direction: the nearest in the same row or column. */
export function neighbour({ boxes }, index, key) {
  const from = boxes[index];
  const isAcross = key === "ArrowLeft" || key === "ArrowRight";
  const sign = key === "ArrowLeft" || key === "ArrowUp" ? -1 : 1;
  let [found, least] = [index, Infinity];
  boxes.forEach(({ x, y }, place) => {
    const [along, aside] = isAcross ? [
      (x - from.x) * sign,
      Math.abs(y - from.y),
    ] : [(y - from.y) * sign, Math.abs(x - from.x)];
    const distance = along + aside * 1000;
    if (along > 0 && distance < least) [found, least] = [place, distance];
  });
  return found;
}

/** The layout with the largest boxes that shows everything at once; with the least ones if that can't be. */
export function fitting(groups, width, height) {
  const stretched = stretchedLayouts(groups, width, height).sort((a, b) => b.box * b.boxHeight - a.box * a.boxHeight);
  if (stretched.length) return stretched[0];
  let box = Math.min(textWidthMin - 1, width - gap * 2);
  while (box > boxMin && heightFor(groups, layoutOf(groups, width, box)) > height) box -= 1;
  return layoutOf(groups, width, box);
}

/** The layouts whose boxes have room for text, and take the whole width and height as far as their proportions allow. */
function stretchedLayouts(groups, width, height) {
  const layouts = [];
  for (const isBeside of groups.length > 1 ? [true, false] : [false]) {
    // Groups are farther apart than the boxes of one group.
    const room = isBeside ? (width - gap) / groups.length - gap : width - gap;
    for (let columns = 1; room / columns - gap >= textWidthMin; columns += 1) {
      const flat = { boxHeight: 0, space: gap, isBeside, columns };
      const rows = heightFor(groups, { ...flat, boxHeight: 1 }) - heightFor(groups, flat);
      const widest = Math.min(boxMax, room / columns - gap);
      const boxHeight = Math.floor(Math.min((height - heightFor(groups, flat)) / rows, widest * 1.3));
      if (boxHeight >= textHeightMin) layouts.push({ ...flat, box: Math.floor(Math.min(widest, boxHeight * 2.8)), boxHeight });
    }
  }
  return layouts;
}

/** Nodes by a label or by nothing, with natural order of names: node-2 before node-10. */
export function grouped(nodes, label, order) {
  const groups = new Map();
  for (const node of nodes) {
    const title = label ? `${node.labels[label] ?? ""}` : "";
    if (!groups.has(title)) groups.set(title, []);
    groups.get(title).push(node);
  }
  const byName = (a, b) => collator.compare(a.name, b.name);
  return [...groups].sort(([a], [b]) => (a === "") - (b === "") || collator.compare(a, b)).map(([title, members]) => ({
    title: label ? title || `no ${label}` : "",
    nodes: members.sort(order ? (a, b) => order(b) - order(a) || byName(a, b) : byName),
  }));
}
