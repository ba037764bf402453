// The cluster in one picture: nodes as boxes that their pods fill.
import { h, render } from "../lib/dom.js";
import { amount, count, percent } from "../lib/format.js";
import { link, route, setParameters } from "../lib/router.js";
import { grouped } from "../picture/grid.js";
import { Picture } from "../picture/picture.js";
import { Coloring } from "./legend.js";
import { nodePanel } from "./node-panel.js";
import { nodeTable } from "./node-table.js";
import { busy, failed, meter, select } from "./parts.js";
import { Placement } from "./placement.js";

const zone = "topology.kubernetes.io/zone";
/** A label with more values than this makes too many groups. */
const groupsMax = 60;

/** Labels that divide the nodes into groups, with the zone first. */
function groupings(nodes) {
  const values = new Map();
  for (const node of nodes) {
    for (const [label, value] of Object.entries(node.labels)) {
      if (!values.has(label)) values.set(label, new Set());
      values.get(label).add(value);
    }
  }
  const isUseful = (label, { size }) => label === zone || label !== "kubernetes.io/hostname" && size > 1 && size <= groupsMax;
  return [...values].filter(([label, all]) => isUseful(label, all))
    .map(([label]) => label).sort((a, b) => (b === zone) - (a === zone) || (a < b ? -1 : 1));
}

const podTip = ({ name, namespace, owner, problem, requests }) => [
  h("strong", {}, name),
  h("span", {}, namespace, owner && ` · ${owner}`),
  h("span", {}, ["cpu", "memory"].map((resource) => `${resource} ${amount(resource, requests[resource] ?? 0)}`).join(" · ")),
  ...(problem ? [h("span.bad", {}, problem)] : []),
];

const nodeTip = (node) => [
  h("strong", {}, node.name),
  h("span", {}, `cpu ${percent(node.fullness("cpu"))} · memory ${percent(node.fullness("memory"))}`),
  h("span", {}, count(node.pods.size, "pod"), node.isCordoned && " · cordoned"),
  ...node.taints.map(({ key, effect }) => h("span", {}, `${key}:${effect}`)),
];

export function open(main, application) {
  const { cluster } = application;
  const placement = new Placement(() => update());
  let [hovered, timer, arranged] = [null, null, {}];
  let coloring = new Coloring([]);

  const picture = new Picture("Nodes of the cluster, filled by their pods", {
    onNode: (node) => setParameters({ node: node.name, pod: "" }),
    onPod: (pod) => setParameters({ pod: pod.key, node: "" }),
    onHover: (pod) => { hovered = pod; draw(); },
    tip: (pod, node) => (pod ? podTip(pod) : nodeTip(node)),
  });
  const bar = h("div.toolbar");
  const legend = h("div.legend");
  const waiting = h("div.waiting");
  const side = h("aside.side", { "aria-label": "Details" });
  const table = h("div.picture-table");
  const stage = h("div.stage", {}, h("div.picture-column", {}, waiting, picture.element, table, legend), side);
  main.append(h("h1.hidden-text", {}, "Nodes"), bar, stage);

  function gauges(resource) {
    const names = ["cpu", "memory", ...cluster.devices, "pods"];
    return h("div.gauges", { role: "group", "aria-label": "Size pods by their requests of" }, names.map((name) => {
      const { requested, allocatable } = cluster.total(name);
      const part = allocatable ? requested / allocatable : 0;
      return h("button.gauge", {
        "data-key": name,
        "aria-pressed": String(name === resource),
        onclick: () => setParameters({ size: name === "cpu" ? "" : name }),
        title: `${amount(name, requested)} of ${amount(name, allocatable)} requested`,
      }, h(
        "span",
        {},
        { cpu: "CPU", memory: "Memory", pods: "Pods" }[name] ?? name.split("/").at(-1),
      ), h("b", {}, percent(part)), meter(part));
    }));
  }

  function controls(parameters, labels) {
    const by = parameters.by ?? (labels.includes(zone) ? zone : "");
    return h("div.controls", {},
      select(
        "Group",
        [["-", "none"], ...labels.map((label) => [label, label === zone ? "zone" : label])],
        by || "-",
        (value) => setParameters({ by: value }),
      ),
      select(
        "Sort",
        [["", "name"], ["full", "fullest first"], ["free", "emptiest first"]],
        parameters.order ?? "",
        (value) => setParameters({ order: value }),
      ),
      select(
        "Color",
        [["namespace", "namespace"], ["owner", "workload"]],
        coloring.kind,
        (value) => setParameters({ colour: value }),
      ),
      h("label.field", {}, h("span", {}, "Highlight"), h("input", {
        type: "search",
        value: parameters.find ?? "",
        placeholder: "pod name",
        oninput: (event) => setParameters({ find: event.target.value }),
      })),
      h("div.joined", { role: "group", "aria-label": "Zoom" },
        h("button", { onclick: () => picture.zoom(1 / 1.25), "aria-label": "Smaller", title: "Smaller (-)" }, "−"),
        h("button", { onclick: () => picture.fit(), title: "Fit all nodes (0)" }, "Fit"),
        h("button", { onclick: () => picture.zoom(1.25), "aria-label": "Larger", title: "Larger (+)" }, "+")),
      h(
        "button",
        {
          "aria-pressed": String(Boolean(parameters.table)),
          onclick: () => setParameters({ table: parameters.table ? "" : "yes" }),
        },
        "Table",
      ));
  }

  function showWaiting() {
    const pods = [...cluster.waiting.values()];
    if (cluster.refusals.pods) return render(waiting, failed(cluster.refusals.pods));
    if (!cluster.hasPods) return render(
      waiting,
      cluster.pods.size > 0 && busy(`Loading pods: ${percent(cluster.part)} read`),
    );
    const partial = cluster.onlyNamespace && h("p", {}, `The nodes show only the pods in ${cluster.onlyNamespace}, and may be fuller.`);
    return render(waiting, partial || null, pods.length > 0 && [
      h("strong", {}, count(pods.length, "pending pod")),
      pods.slice(0, 6).map((pod) => h(
        "button.chip",
        { "data-key": pod.key, onclick: () => setParameters({ pod: pod.key, node: "" }) },
        pod.name,
      )),
      pods.length > 6 && h("span", {}, `and ${pods.length - 6} more`)]);
  }

  function isLitBy(parameters, selected) {
    if (parameters.find) return coloring.matcher(parameters.find);
    const like = hovered ?? (selected?.node ? selected : null);
    if (!like?.owner) return null;
    return (pod) => pod.owner === like.owner && pod.namespace === like.namespace;
  }

  /** The groups of nodes, which are sorted again only when that can change something. */
  function groupsFor({ by: wanted, order }, resource) {
    const by = wanted === "-" ? "" : wanted ?? zone;
    const full = { full: (node) => node.fullness(resource), free: (node) => -node.fullness(resource) }[order];
    const state = `${cluster.shape} ${by} ${order} ${full ? `${resource} ${cluster.version}` : ""}`;
    if (arranged.state !== state) {
      const nodes = cluster.knownNodes;
      const isGrouped = by !== zone || nodes.some((node) => node.zone);
      arranged = { state, groups: grouped(nodes, isGrouped ? by : "", full) };
    }
    return arranged.groups;
  }

  /** Draws the picture, which follows each change at once. */
  function draw() {
    const { parameters } = route();
    const resource = parameters.size || "cpu";
    const selected = cluster.pods.get(parameters.pod);
    picture.show(groupsFor(parameters, resource), {
      resource, colorOf: (pod) => coloring.of(pod), isLit: isLitBy(parameters, selected),
      marks: placement.marks, selected, selectedNode: parameters.node ?? selected?.node,
    });
  }

  /** Shows everything. */
  function update() {
    clearTimeout(timer);
    timer = null;
    const { parameters } = route();
    const nodes = cluster.knownNodes;
    const resource = parameters.size || "cpu";
    coloring = new Coloring(cluster.pods.values(), parameters.colour);
    const selected = cluster.pods.get(parameters.pod);
    bar.hidden = !nodes.length;
    legend.hidden = !nodes.length;
    render(bar, gauges(resource), controls(parameters, groupings(nodes)));
    if (cluster.hasNodes) showWaiting();
    render(legend, coloring.keys(parameters.find, (find) => setParameters({ find })));
    placement.select(selected);
    picture.element.hidden = Boolean(parameters.table) || !nodes.length;
    if (nodes.length) draw();
    render(table, nodes.length === 0 ? empty() : parameters.table && nodeTable(nodes));
    const node = cluster.nodes.get(parameters.node);
    side.hidden = !selected && !node && !parameters.pod;
    render(side, selected ? placement.panel(application) : node ? nodePanel(node, application)
      : parameters.pod && cluster.hasPods && h("p.hint", {}, `Pod ${parameters.pod} was not found.`),
    !side.hidden && h("button.close", { "aria-label": "Close", onclick: close }, "×"));
  }

  /** After a change of the cluster, numbers and lists may be a moment later than the picture. */
  function follow() {
    if (!picture.element.hidden) draw();
    timer ??= setTimeout(update, 250);
  }

  function empty() {
    if (cluster.refusals.nodes) return h("div.empty", {}, h("h2", {}, "You may not list nodes"),
      h("p", {}, h("a", { href: link(["workloads"]) }, "Workloads"), " shows your pods."));
    if (!cluster.hasNodes) return busy("Loading nodes…");
    return h("div.empty", {}, h("h2", {}, "This cluster has no nodes yet"),
      h("p", {}, "Add three simulated nodes, which run no containers:"), h("pre", {}, "martlet-nodes --count 3"),
      h(
        "p",
        {},
        "Or print the command that joins a real node:",
      ), h("pre", {}, "martlet token create --print-join-command"));
  }

  const close = () => setParameters({ pod: "", node: "" });
  const onKey = (event) => {
    if (event.key === "Escape" && !side.hidden && !document.querySelector("dialog")) {
      close();
      picture.element.focus();
    }
  };
  addEventListener("keydown", onKey);
  const end = cluster.onChange(follow);
  return {
    update,
    close() {
      end();
      clearTimeout(timer);
      removeEventListener("keydown", onKey);
      picture.close();
      placement.close();
    },
  };
}
