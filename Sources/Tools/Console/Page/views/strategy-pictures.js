// Two pictures of the nodes: as they are, and as a forecast has them.
import { h, render } from "../lib/dom.js";
import { count, percent } from "../lib/format.js";
import { go, route, setParameters } from "../lib/router.js";
import { usage } from "../model/usage.js";
import { grouped } from "../picture/grid.js";
import { Picture } from "../picture/picture.js";
import { Coloring } from "./legend.js";

/** @typedef {{key: string, name: string, namespace: string, owner: string, phase: string}} Pod */
/** @typedef {{name: string, zone: string, isInUse: boolean, fullness: (resource: string) => number}} Node */
/** @typedef {{pods: Map<string, Pod>, knownNodes: Node[], devices: string[]}} Cluster */

const zoneLabel = "topology.kubernetes.io/zone";

export class StrategyPictures {
  /** @type {Pod | undefined} */
  #hovered;

  /** @param {Cluster} cluster
   * @param {() => void} changed called when the pictures have to be shown again */
  constructor(cluster, changed) {
    this.cluster = cluster;
    const actions = {
      tip: (/** @type {Pod | undefined} */ pod, /** @type {Node} */ node) => [
        h("strong", {}, pod?.name ?? node.name),
        h("span", {}, pod ? `${pod.namespace} · ${node.name}` : `${percent(node.fullness(this.#resource))} requested`),
      ],
      onNode: (/** @type {Node} */ node) => go(["nodes"], { node: node.name }),
      onPod: (/** @type {Pod} */ pod) => go(["nodes"], { pod: pod.key }),
      // The pods of a workload are highlighted in both pictures, so that one sees where they go.
      onHover: (/** @type {Pod | undefined} */ pod) => {
        this.#hovered = pod;
        changed();
      },
    };
    this.before = new Picture("Nodes as they are", actions);
    this.after = new Picture("Nodes after the change", actions);
    this.beforeTitle = h("div.picture-title");
    this.afterTitle = h("div.picture-title");
    this.legend = h("div.legend");
    this.element = h("div.comparison", {},
      h("div.pictures", {},
        h("section", {}, this.beforeTitle, this.before.element),
        h("section", {}, this.afterTitle, this.after.element)),
      this.legend);
  }

  get #resource() {
    return route().parameters.size || "cpu";
  }

  /** @param {unknown} title of the second picture
   * @param {Node[] | undefined} nodes of the second picture
   * @param {boolean} isDimmed whether they are about to be replaced
   * @param {boolean} showsUsage whether nodes are labeled with their usage, because it decides */
  show(title, nodes, isDimmed, showsUsage) {
    const { find } = route().parameters;
    const now = this.cluster.knownNodes;
    const coloring = new Coloring(this.cluster.pods.values());
    const hovered = this.#hovered;
    /** @param {Pod} pod */
    const isRelated = ({ key, owner, namespace }) => key === hovered?.key
      || owner !== "" && owner === hovered?.owner && namespace === hovered.namespace;
    const look = {
      resource: this.#resource,
      colorOf: (/** @type {Pod} */ pod) => coloring.of(pod),
      isLit: hovered ? isRelated : find && coloring.matcher(find),
    };
    const by = now.some(({ zone }) => zone) ? zoneLabel : "";
    const wasInUse = new Set(now.filter(({ isInUse }) => isInUse).map(({ name }) => name));
    const labelOf = showsUsage && ["cpu", "memory"].includes(this.#resource) ? usageLabels(now, this.#resource) : null;
    const marksAfter = marksOf(nodes ?? [], (name) => (wasInUse.has(name) ? "freed" : "empty"), labelOf);
    this.before.show(grouped(now, by), { ...look, marks: marksOf(now, () => "empty", labelOf) });
    this.after.show(grouped(nodes ?? [], by), { ...look, marks: marksAfter });
    this.after.element.style.opacity = isDimmed ? 0.35 : 1;
    render(this.beforeTitle, h("h2", {}, "Now"), inUse(now),
      labelOf && h("small", {}, "Labels show usage, and tiles show requests"), this.#resourceChoice());
    render(this.afterTitle, title, nodes && inUse(nodes));
    render(this.legend, coloring.keys(find, (name) => setParameters({ find: name })));
  }

  #resourceChoice() {
    return h("select", {
      "aria-label": "Size pods by their requests of",
      onchange: (/** @type {{target: HTMLSelectElement}} */ event) => setParameters({ size: event.target.value }),
    }, ["cpu", "memory", ...this.cluster.devices].map((name) => h("option", { value: name, selected: name === this.#resource }, name)));
  }

  close() {
    this.before.close();
    this.after.close();
  }
}

/** @param {Node[]} nodes */
const inUse = (nodes) => h("small", {}, `${count(nodes.filter(({ isInUse }) => isInUse).length, "node")} in use`);

/** @param {Node[]} now
 * @param {string} resource
 * @returns {(node: Node) => string} for a node of either picture */
function usageLabels(now, resource) {
  const byName = new Map(now.map((node) => [node.name, node]));
  return (node) => {
    const share = usage.shareOf(byName.get(node.name) ?? node, resource, node);
    return share === undefined ? "unmeasured" : `${percent(share)} used`;
  };
}

/** @param {Node[]} nodes
 * @param {(name: string) => string} textOf for a node that is not in use
 * @param {((node: Node) => string) | null} labelOf for the others */
function marksOf(nodes, textOf, labelOf) {
  return new Map(nodes.filter(({ isInUse }) => labelOf || !isInUse)
    .map((node) => [node.name, { text: node.isInUse ? labelOf?.(node) : textOf(node.name), isFreed: !node.isInUse }]));
}
