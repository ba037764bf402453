// Draws the box of one node.
import { percent } from "../lib/format.js";
import { colors } from "./colors.js";
import { textWidthMin } from "./grid.js";
import { tilesOf } from "./tiles.js";

/** Below this width, pods of one colour are drawn as one band. */
const tilesWidthMin = 34;
const headHeight = 22;
const percentWidthMax = 44;
/** A tile of at least this size has the name of its workload. */
const labelSizeMin = { width: 30, height: 15 };
const font = '12px system-ui, "Segoe UI", Roboto, "Noto Sans", sans-serif';

/** Tiles and bands by node, valid for one version of it. */
const layouts = new WeakMap();

/** The part of a node's resource that a pod requests. */
export const partOf = (node, resource) => {
  const all = node.allocatable[resource] ?? 0;
  return (pod) => (all > 0 ? ((resource === "pods" ? 1 : pod.requests[resource]) ?? 0) / all : 0);
};

/** The part of the box that pods are in, below the node's name. */
export function body(x, y, width, height) {
  const head = width >= textWidthMin ? headHeight : 0;
  const edge = width >= tilesWidthMin ? 2 : 1;
  return { x: x + edge, y: y + head + edge, w: width - 2 * edge, h: height - head - 2 * edge };
}

/** Where the pods of a node are, in a box of these proportions. */
export function layout(node, resource, ratio) {
  const known = layouts.get(node);
  if (known?.version === node.version && known.resource === resource && Math.abs(known.ratio - ratio) < 0.01) return known;
  const made = {
    version: node.version,
    resource,
    ratio,
    ...tilesOf([...node.pods.values()], partOf(node, resource), ratio)
  };
  layouts.set(node, made);
  return made;
}

/** Draws a node.
 *
 * @param look {resource, colorOf(pod), isLit(pod) or null, marks: Map of {text, isRejected, isBest, isFreed} by name
 * or null} */
export function drawBox(context, node, x, y, width, height, look) {
  const ink = colors();
  const inner = body(x, y, width, height);
  context.fillStyle = ink.box;
  context.fillRect(x, y, width, height);
  if (node.isCordoned) stripes(context, inner, ink.stripe);
  if (width >= tilesWidthMin) drawTiles(context, node, inner, look, ink);
  else drawBands(context, node, inner, look);
  const mark = look.marks?.get(node.name);
  if (mark?.isFreed) {
    context.fillStyle = ink.freed;
    context.fillRect(x, y, width, height);
  }
  if (mark?.isRejected) {
    context.fillStyle = ink.veil;
    context.fillRect(x, y, width, height);
  }
  const isBroken = node.problems.length > 0;
  context.strokeStyle = isBroken ? ink.problem : mark?.isBest ? ink.accent : mark?.isFreed ? ink.good : ink.edge;
  context.lineWidth = isBroken || mark?.isBest || mark?.isFreed ? 2 : 1;
  context.strokeRect(x + 0.5, y + 0.5, width - 1, height - 1);
  if (node.name === look.selectedNode) {
    context.strokeStyle = ink.text;
    context.lineWidth = 3;
    context.strokeRect(x - 1.5, y - 1.5, width + 3, height + 3);
  }
  if (width >= textWidthMin) drawHead(context, node, x, y, width, look, mark, ink);
}

function drawTiles(context, node, inner, look, ink) {
  const { tiles } = layout(node, look.resource, inner.w / inner.h);
  const hasText = inner.w >= textWidthMin;
  const space = hasText ? 1 : 0.5;
  for (const { pod, x, y, w, h } of tiles) {
    const [left, top] = [inner.x + x * inner.w, inner.y + y * inner.h];
    const [across, down] = [Math.max(1, w * inner.w - space), Math.max(1, h * inner.h - space)];
    context.globalAlpha = look.isLit && !look.isLit(pod) ? 0.18 : pod.isEnding ? 0.45 : 1;
    context.fillStyle = look.colorOf(pod);
    context.fillRect(left, top, across, down);
    if (hasText && across >= labelSizeMin.width && down >= labelSizeMin.height) drawLabel(context, pod, left, top, across);
    if (pod === look.selected) {
      context.strokeStyle = ink.text;
      context.lineWidth = 3;
      context.strokeRect(left + 1.5, top + 1.5, Math.max(0, across - 3), Math.max(0, down - 3));
    } else if (pod.problem) {
      context.strokeStyle = ink.problem;
      context.lineWidth = 2;
      context.strokeRect(left + 1, top + 1, Math.max(0, across - 2), Math.max(0, down - 2));
    }
  }
  context.globalAlpha = 1;
}

function drawLabel(context, pod, x, y, width) {
  context.font = font;
  context.textBaseline = "middle";
  context.textAlign = "left";
  context.fillStyle = "#0b0f16";
  const name = pod.owner.startsWith("Node/") ? pod.name : pod.owner.split("/")[1] ?? pod.name;
  const label = shortened(context, name, width - 6, (text) => `${text.slice(0, text.endsWith("…") ? -2 : -1)}…`);
  // Fewer letters name nothing.
  if (label === name || label.length > 4) context.fillText(label, x + 4, y + 9);
}

/** One band for each colour, since single pods would be smaller than a dot. */
function drawBands(context, node, inner, look) {
  const { sums, total, hasProblem } = bandsOf(node, look);
  let bottom = inner.y + inner.h;
  const scale = inner.h / Math.max(1, total);
  for (const [color, sum] of sums) {
    context.fillStyle = color;
    context.fillRect(inner.x, bottom - sum * scale, inner.w, sum * scale);
    bottom -= sum * scale;
  }
  if (hasProblem) {
    context.fillStyle = colors().problem;
    context.fillRect(inner.x + inner.w - 4, inner.y, 4, 4);
  }
}

/** Bands by node, valid for one version of it and one look. */
const bands = new WeakMap();

function bandsOf(node, look) {
  const known = bands.get(node);
  if (known?.version === node.version && known.look === look) return known;
  const part = partOf(node, look.resource);
  const sums = new Map();
  let [total, hasProblem] = [0, false];
  for (const pod of node.pods.values()) {
    const color = look.isLit && !look.isLit(pod) ? "#8888" : look.colorOf(pod);
    const own = part(pod);
    sums.set(color, (sums.get(color) ?? 0) + own);
    total += own;
    hasProblem ||= Boolean(pod.problem);
  }
  const made = { version: node.version, look, sums, total, hasProblem };
  bands.set(node, made);
  return made;
}

function drawHead(context, node, x, y, width, look, mark, ink) {
  context.font = font;
  context.textBaseline = "middle";
  const middle = y + headHeight / 2 + 1.5;
  const title = `${node.taints.length ? "◆ " : ""}${node.name}`;
  // The tiles show the percentage too, so it gives way if that makes room for the whole name.
  const room = width - 14 - context.measureText(title).width;
  const fullness = room >= 0 && room < percentWidthMax ? "" : percent(node.fullness(look.resource));
  const right = mark?.text ?? (node.problems[0] || fullness);
  context.fillStyle = node.problems.length && !mark ? ink.problem : mark?.isBest ? ink.accent : mark?.isFreed ? ink.good : ink.muted;
  const space = right ? context.measureText(right).width + 6 : 0;
  context.textAlign = "right";
  context.fillText(right, x + width - 7, middle);
  context.textAlign = "left";
  context.fillStyle = ink.text;
  // The end of a name tells nodes apart.
  const name = shortened(context, title, width - space - 14, (text) => `…${text.slice(text.startsWith("…") ? 2 : 1)}`);
  context.fillText(name, x + 7, middle);
}

const shortTexts = new Map();

/** @param shorten removes one character */
function shortened(context, text, width, shorten) {
  const key = `${Math.floor(width)} ${text}`;
  let short = shortTexts.get(key);
  if (short === undefined) {
    short = text;
    while (short.length > 3 && context.measureText(short).width > width) short = shorten(short);
    if (shortTexts.size > 20_000) shortTexts.clear();
    shortTexts.set(key, short);
  }
  return short;
}

function stripes(context, { x, y, w, h }, color) {
  context.save();
  context.beginPath();
  context.rect(x, y, w, h);
  context.clip();
  context.beginPath();
  for (let offset = -h; offset < w; offset += 8) {
    context.moveTo(x + offset, y + h);
    context.lineTo(x + offset + h, y);
  }
  context.strokeStyle = color;
  context.globalAlpha = 0.45;
  context.lineWidth = 1.5;
  context.stroke();
  context.restore();
}
