// The picture as a table, for screen readers and exact numbers.
import { h } from "../lib/dom.js";
import { amount, collator, count, percent } from "../lib/format.js";
import { link } from "../lib/router.js";
import { chip } from "./parts.js";

const rowsMax = 500;

export const stateOf = (node) => [...node.problems, ...(node.isCordoned ? ["SchedulingDisabled"] : [])].join(", ") || "Ready";

export function nodeTable(nodes) {
  const rows = [...nodes].sort((a, b) => collator.compare(a.name, b.name));
  return [
    h("table", {}, h("caption.hidden-text", {}, "Nodes"),
      h(
        "thead",
        {},
        h(
          "tr",
          {},
          [
            "Node",
            "Status",
            "Zone",
            "CPU",
            "Memory",
            "Pods",
          ].map((title, index) => h("th", { scope: "col", class: index > 2 ? "number" : "" }, title)),
        ),
      ),
      h("tbody", {}, rows.slice(0, rowsMax).map((node) => h("tr", { "data-key": node.name },
        h("th", { scope: "row" }, h("a", { href: link(["nodes"], { node: node.name, table: "yes" }) }, node.name)),
        h("td", {}, node.problems.length ? chip(stateOf(node), "bad") : stateOf(node)), h("td", {}, node.zone),
        ["cpu", "memory"].map((name) => h(
          "td.number",
          {},
          `${percent(node.fullness(name))} of ${amount(name, node.allocatable[name] ?? 0)}`,
        )),
        h("td.number", {}, String(node.pods.size)))))),
    rows.length > rowsMax && h(
      "p.hint",
      {},
      `${count(rows.length - rowsMax, "more node")}. Press / to find a node by name.`,
    ),
  ];
}
