// The details of a node, and what can be done with it.
import { h } from "../lib/dom.js";
import { age, amount, count, percent } from "../lib/format.js";
import { link } from "../lib/router.js";
import { cordon, drain } from "./node-actions.js";
import { stateOf } from "./node-table.js";
import { chip, facts, meter } from "./parts.js";

const podsMax = 200;

export function nodePanel(node, { cluster, rights }) {
  const pods = [...node.pods.values()].sort((a, b) => (b.requests.cpu ?? 0) - (a.requests.cpu ?? 0) || (a.key < b.key ? -1 : 1));
  const broken = (node.conditions ?? []).filter(({ type, status }) => (type === "Ready") !== (status === "True"));
  return [
    h("h2", {}, node.name),
    h(
      "p",
      {},
      chip(stateOf(node), node.problems.length ? "bad" : ""),
      node.taints.map(({ key, value, effect }) => chip(`${key}${value ? `=${value}` : ""}:${effect}`)),
    ),
    broken.map(({ type, message }) => h("p.bad", {}, `${type}: ${message}`)),
    ["cpu", "memory", "pods"].map((name) => h("div.level", {}, h("span", {}, { cpu: "CPU", memory: "Memory", pods: "Pods" }[name]),
      meter(node.fullness(name)), h(
        "span",
        {},
        `${amount(name, node.requested(name))} of ${amount(name, node.allocatable[name] ?? 0)}`,
      ))),
    rights.may("patch", { resource: "nodes", name: node.name }) && h("div.buttons", {},
      h("button", { onclick: () => cordon(node, !node.isCordoned) }, node.isCordoned ? "Uncordon" : "Cordon"),
      !cluster.onlyNamespace && rights.may("create", { resource: "pods", subresource: "eviction" })
        && h("button", { onclick: () => drain(node) }, "Drain…")),
    facts([
      ["Zone", node.zone],
      ["Address", node.address],
      ["Kubelet", node.kubelet],
      ["Age", node.created && age(node.created)],
    ]),
    h("p", {}, h("a", { href: link(["object", "core", "v1", "nodes", "", node.name]) }, "YAML and events")),
    h("h3", {}, count(pods.length, "pod")),
    h("ul.pods", {}, pods.slice(0, podsMax).map((pod) => h("li", { "data-key": pod.key },
      h("a", { href: link(["nodes"], { pod: pod.key }) }, h("span", {}, pod.name), h("small", {}, pod.namespace)),
      pod.problem && chip(pod.problem, "bad"), h(
        "span.number",
        {},
        percent(node.allocatable.cpu ? (pod.requests.cpu ?? 0) / node.allocatable.cpu : 0),
      )))),
    pods.length > podsMax && h("p.hint", {}, `and ${pods.length - podsMax} more`),
  ];
}
