// The nodes as boxes that their pods fill, on a canvas that shows the visible part of a long page.
import { announce, h } from "../lib/dom.js";
import { count, percent } from "../lib/format.js";
import { body, drawBox, layout } from "./box.js";
import { colors, onColors } from "./colors.js";
import { boxMax, fitting, layoutOf, neighbour, placed } from "./grid.js";

const zoomStep = 1.25;
const boxLimits = [8, boxMax];
/** With more nodes, painting takes so long that a pod counts as hovered only after the pointer has rested on it. */
const [promptNodesMax, restMilliseconds] = [500, 120];

export class Picture {
  /** @param actions {onNode(node), onPod(pod, node), tip(pod, node): elements, onHover(pod)} */
  constructor(label, actions) {
    this.actions = actions;
    this.canvas = h("canvas", { "aria-hidden": "true" });
    this.space = h("div.picture-space");
    this.tip = h("div.tip", { hidden: true });
    this.element = h("div.picture", {
      "data-own": "true", tabindex: "0", role: "application", "aria-label": label,
      "aria-description": "Arrow keys move between nodes, Enter opens a node, plus and minus zoom.",
    }, this.canvas, this.space, this.tip);
    this.groups = [];
    this.look = { resource: "cpu", colorOf: () => "#888", isLit: null, marks: null };
    this.box = 0;
    this.focused = -1;
    this.grid = null;
    this.isDue = false;
    this.#listen();
  }

  #listen() {
    const { element } = this;
    element.addEventListener("scroll", () => this.draw(), { passive: true });
    element.addEventListener("pointermove", (event) => this.#hover(event));
    element.addEventListener("pointerleave", () => this.#unhover());
    element.addEventListener("click", (event) => this.#click(event));
    element.addEventListener("keydown", (event) => this.#key(event));
    element.addEventListener("focus", () => this.draw());
    element.addEventListener("blur", () => this.draw());
    element.addEventListener("wheel", (event) => {
      if (!event.ctrlKey) return;
      event.preventDefault();
      this.zoom(event.deltaY < 0 ? 1.1 : 1 / 1.1);
    }, { passive: false });
    this.observer = new ResizeObserver(() => this.arrange());
    this.observer.observe(element);
    this.endColors = onColors(() => this.draw());
  }

  close() {
    clearTimeout(this.resting);
    this.observer.disconnect();
    this.endColors();
  }

  /** Shows groups of nodes, as `grouped` makes them. */
  show(groups, look) {
    const shape = groups.map(({ title, nodes }) => `${title}:${nodes.length}`).join("|");
    const isSame = shape === this.shape;
    const isOld = groups === this.groups;
    [this.groups, this.look, this.shape] = [groups, { ...this.look, ...look }, shape];
    if (isOld && this.grid) return this.draw();
    if (isSame && this.grid) this.grid.boxes = placed(groups, this.width, this.layout).boxes;
    else this.arrange();
    return this.draw();
  }

  arrange() {
    const { clientWidth: width, clientHeight: height } = this.element;
    if (!width || !height) return;
    [this.width, this.height] = [width, height];
    this.layout = this.box ? layoutOf(this.groups, width, this.box) : fitting(this.groups, width, height);
    this.grid = placed(this.groups, width, this.layout);
    this.space.style.height = `${Math.max(0, this.grid.height - height)}px`;
    const scale = devicePixelRatio || 1;
    this.canvas.width = Math.round(width * scale);
    this.canvas.height = Math.round(height * scale);
    this.canvas.style.width = `${width}px`;
    this.canvas.style.height = `${height}px`;
    this.paint();
  }

  zoom(factor) {
    const { scrollTop } = this.element;
    const before = this.grid.height;
    this.box = Math.round(Math.min(boxLimits[1], this.width - 20, Math.max(boxLimits[0], this.grid.box * factor)));
    this.arrange();
    this.element.scrollTop = (scrollTop / before) * this.grid.height;
  }

  fit() {
    this.box = 0;
    this.arrange();
  }

  /** Paints at the next frame, once for any number of calls. */
  draw() {
    if (this.isDue) return;
    this.isDue = true;
    requestAnimationFrame(() => {
      this.isDue = false;
      this.paint();
    });
  }

  paint() {
    if (!this.grid) return;
    const context = this.canvas.getContext("2d");
    const scale = devicePixelRatio || 1;
    const top = this.element.scrollTop;
    const { boxes, titles, box, boxHeight } = this.grid;
    const ink = colors();
    context.setTransform(scale, 0, 0, scale, 0, 0);
    context.clearRect(0, 0, this.width, this.height);
    context.translate(0, -top);
    context.textBaseline = "middle";
    context.textAlign = "left";
    for (const { title, x, y, count: size } of titles) {
      if (y + 30 < top || y > top + this.height) continue;
      context.font = '600 13px system-ui, "Segoe UI", Roboto, "Noto Sans", sans-serif';
      context.fillStyle = ink.text;
      context.fillText(title, x, y + 14);
      const { width } = context.measureText(title);
      context.font = '12px system-ui, "Segoe UI", Roboto, "Noto Sans", sans-serif';
      context.fillStyle = ink.muted;
      context.fillText(count(size, "node"), x + width + 8, y + 14);
    }
    for (let index = this.#firstFrom(top - boxHeight); index < boxes.length && boxes[index].y < top + this.height; index += 1) {
      drawBox(context, boxes[index].node, boxes[index].x, boxes[index].y, box, boxHeight, this.look);
    }
    const focused = boxes[this.focused];
    if (focused && document.activeElement === this.element) {
      context.strokeStyle = ink.accent;
      context.lineWidth = 3;
      context.strokeRect(focused.x - 2.5, focused.y - 2.5, box + 5, boxHeight + 5);
    }
  }

  /** The first box below a height. Boxes are in the order of their heights. */
  #firstFrom(y) {
    let [low, high] = [0, this.grid.boxes.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      if (this.grid.boxes[middle].y < y) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** The node, and the pod if there is one, at a place of the screen. */
  at(event) {
    const frame = this.element.getBoundingClientRect();
    const [x, y] = [event.clientX - frame.left, event.clientY - frame.top + this.element.scrollTop];
    if (!this.grid) return {};
    const { boxes, box, boxHeight } = this.grid;
    for (let index = this.#firstFrom(y - boxHeight); index < boxes.length && boxes[index].y <= y; index += 1) {
      const place = boxes[index];
      if (x < place.x || x > place.x + box || y > place.y + boxHeight) continue;
      const inner = body(place.x, place.y, box, boxHeight);
      const [across, down] = [(x - inner.x) / inner.w, (y - inner.y) / inner.h];
      const tile = layout(place.node, this.look.resource, inner.w / inner.h).tiles
        .find((one) => across >= one.x && across <= one.x + one.w && down >= one.y && down <= one.y + one.h);
      return { node: place.node, pod: tile?.pod, index };
    }
    return {};
  }

  #hover(event) {
    if (event.pointerType === "touch") return;
    const { node, pod } = this.at(event);
    this.element.style.cursor = node ? "pointer" : "";
    clearTimeout(this.resting);
    if (this.grid?.boxes.length > promptNodesMax) this.resting = setTimeout(() => this.#setHovered(pod), restMilliseconds);
    else this.#setHovered(pod);
    this.tip.hidden = !node;
    if (!node) return;
    this.tip.replaceChildren(...this.actions.tip(pod, node));
    const frame = this.element.getBoundingClientRect();
    const [x, y] = [event.clientX - frame.left, event.clientY - frame.top];
    const left = x + this.tip.offsetWidth + 24 > this.width ? x - this.tip.offsetWidth - 12 : x + 14;
    const isLow = y + this.tip.offsetHeight + 24 > this.height;
    const top = isLow ? y - this.tip.offsetHeight - 8 : y + 16;
    this.tip.style.transform = `translate(${Math.max(4, left)}px, ${this.element.scrollTop + Math.max(4, top)}px)`;
  }

  #unhover() {
    this.tip.hidden = true;
    clearTimeout(this.resting);
    this.#setHovered(undefined);
  }

  #setHovered(pod) {
    if (this.hovered === pod) return;
    this.hovered = pod;
    this.actions.onHover?.(pod);
  }

  #click(event) {
    const { node, pod, index } = this.at(event);
    if (!node) return;
    this.focused = index;
    if (pod) this.actions.onPod(pod, node);
    else this.actions.onNode(node);
  }

  #key(event) {
    if (!this.grid || event.altKey || event.metaKey || event.ctrlKey) return;
    const { boxes } = this.grid;
    const isStep = /^Arrow|^Home$|^End$/.test(event.key);
    if (isStep && boxes.length) {
      const ends = { Home: 0, End: boxes.length - 1 };
      this.focus(ends[event.key] ?? (this.focused < 0 ? 0 : neighbour(this.grid, this.focused, event.key)));
    } else if (event.key === "Enter" && boxes[this.focused]) {
      this.actions.onNode(boxes[this.focused].node);
    } else if (event.key === "+" || event.key === "=") this.zoom(zoomStep);
    else if (event.key === "-") this.zoom(1 / zoomStep);
    else if (event.key === "0") this.fit();
    else return;
    event.preventDefault();
  }

  focus(index) {
    this.focused = index;
    const { y, node } = this.grid.boxes[index] ?? this.grid.boxes[0];
    const { scrollTop } = this.element;
    if (y < scrollTop) this.element.scrollTop = y - 40;
    else if (y + this.grid.boxHeight > scrollTop + this.height) this.element.scrollTop = y + this.grid.boxHeight + 10 - this.height;
    const problems = node.problems.length ? `, ${node.problems.join(", ")}` : "";
    announce(`${node.name}: ${percent(node.fullness(this.look.resource))} requested, ${count(node.pods.size, "pod")}${problems}`);
    this.draw();
  }
}
