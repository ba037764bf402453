// One pod: its containers, events, logs, and a terminal.
import { pathOf, remove } from "../lib/api.js";
import { h, render } from "../lib/dom.js";
import { Collection, follow } from "../lib/follow.js";
import { age, bytes, count, cpu } from "../lib/format.js";
import { go, link, route, setParameters } from "../lib/router.js";
import { ownerOf, podOf, problemOf } from "../model/pod.js";
import { usage } from "../model/usage.js";
import { Events } from "./events.js";
import { Log } from "./log.js";
import { ask, busy, chip, facts, failed, say, select, table } from "./parts.js";
import { Placement } from "./placement.js";
import { Terminal } from "./terminal.js";

const stateOf = ({ state = {} }) => {
  const [name, detail] = Object.entries(state)[0] ?? ["waiting", {}];
  return [
    detail.reason || name,
    name === "running" && `for ${age(detail.startedAt)}`,
    name === "terminated" && `with exit code ${detail.exitCode}, ${age(detail.finishedAt)} ago`,
    detail.message,
  ].filter(Boolean).join(" ");
};

function containerRow({ name, image }, statuses) {
  const status = statuses.find((one) => one.name === name);
  return h("tr", { "data-key": name },
    h("th", { scope: "row" }, name),
    h("td", {}, h("code", {}, image)),
    h("td", {}, status ? stateOf(status) : "waiting"),
    h("td", {}, status?.restartCount > 0 && count(status.restartCount, "restart")));
}

export function open(main, { cluster, rights }) {
  const root = h("div.page");
  main.append(root);
  usage.start(cluster);
  const placement = new Placement(() => update());
  let [shown, pods, end, events, part] = ["", null, () => {}, null, { name: "", close() {} }];

  function start(namespace, name) {
    end();
    events?.close();
    part.close();
    part = { name: "", close() {} };
    pods = new Collection(() => update());
    end = follow(pathOf({ resource: "pods", namespace }), pods, { query: { fieldSelector: `metadata.name=${name}` } });
    events = new Events({ kind: "Pod", name, namespace });
  }

  /** The log or the terminal, which stay while the pod changes. */
  function live(kind, pod, container) {
    const name = `${kind} ${container}`;
    if (part.name !== name) {
      part.close();
      const path = pathOf({ resource: "pods", namespace: pod.metadata.namespace, name: pod.metadata.name });
      part = kind === "logs" ? new Log(path, container) : new Terminal(path, container);
      part.name = name;
    }
    return part.element;
  }

  function overview(pod) {
    const containers = [...pod.spec.initContainers ?? [], ...pod.spec.containers];
    const statuses = [...pod.status.initContainerStatuses ?? [], ...pod.status.containerStatuses ?? []];
    const { namespace, name, labels, creationTimestamp } = pod.metadata;
    const { nodeName } = pod.spec;
    const use = usage.pods.get(`${namespace}/${name}`);
    const isPending = pod.status.phase === "Pending";
    placement.select(isPending ? podOf(pod) : null);
    const why = cluster.hasNodes && h("a", { href: link(["nodes"], { pod: `${namespace}/${name}` }) }, "Why this node?");
    return [
      isPending && placement.answer(),
      facts([
        ["Node", nodeName && [nodeName, " ", why]],
        ["IP", pod.status.podIP],
        ["Usage", use && `${cpu(use.cpu)} CPU, ${bytes(use.memory)}`],
        ["Age", age(creationTimestamp)],
        ["Labels", Object.entries(labels ?? {}).map(([key, value]) => chip(`${key}=${value}`))],
      ]),
      h("h2", {}, "Containers"),
      table("Containers", [], containers.map((container) => containerRow(container, statuses))),
      h("h2", {}, "Events"), events.element,
    ];
  }

  async function removePod(namespace, name) {
    const done = await ask(
      `Delete pod ${name}?`,
      h("p", {}, "If it has a controller, the controller creates a replacement."),
      { action: "Delete", kind: "danger", act: () => remove(pathOf({ resource: "pods", namespace, name })) },
    );
    if (done) { say(`Deleting ${name}.`); go(["workloads"], { namespace }); }
  }

  function update() {
    const { parts: [, namespace, name], parameters } = route();
    if (shown !== `${namespace}/${name}`) {
      shown = `${namespace}/${name}`;
      start(namespace, name);
    }
    const pod = [...pods.items.values()][0];
    if (pods.error) return render(root, failed(pods.error));
    if (!pod) return render(
      root,
      pods.isComplete ? h(
        "div.empty",
        {},
        h("h2", {}, `Pod ${name} was not found`),
        h(
          "p",
          {},
          "It may have been replaced. ",
          h("a", { href: link(["workloads"], { namespace }) }, `Workloads in ${namespace}`),
        ),
      ) : busy("Loading…"),
    );
    const tab = parameters.tab ?? "overview";
    const names = [...pod.spec.containers, ...pod.spec.initContainers ?? []].map((container) => container.name);
    const container = names.includes(parameters.container) ? parameters.container : names[0];
    if (tab === "overview") { part.close(); part = { name: "", close() {} }; }
    const problem = problemOf(pod);
    const owner = ownerOf(pod.metadata);
    const target = { resource: "pods", namespace, name };
    const tabs = [
      "overview",
      rights.may("get", { ...target, subresource: "log" }) && "logs",
      rights.may("create", { ...target, subresource: "exec" }) && "terminal",
    ].filter(Boolean);
    return render(root,
      h(
        "p",
        {},
        h("a", { href: link(["workloads"], { namespace }) }, namespace),
        owner && [" / ", h("a", { href: link(["workloads"], { namespace, find: owner.split("/")[1] }) }, owner)],
      ),
      h(
        "div.title",
        {},
        h("h1", {}, name),
        chip(problem || pod.status.phase, problem ? "bad" : ""),
        h("a", { href: link(["object", "core", "v1", "pods", namespace, name]) }, "YAML"),
        rights.may("delete", target) && h("button", { onclick: () => removePod(namespace, name) }, "Delete…")),
      h("div.tabs", { role: "tablist" }, tabs.map((one) => h("button", {
        role: "tab",
        "data-key": one,
        "aria-selected": String(one === tab),
        onclick: () => setParameters({ tab: one === "overview" ? "" : one }),
      }, { overview: "Overview", logs: "Logs", terminal: "Terminal" }[one])),
      tab !== "overview" && names.length > 1 && select(
        "Container",
        names.map((one) => [one, one]),
        container,
        (value) => setParameters({ container: value }),
      )),
      h("div", { role: "tabpanel", "data-key": tab }, tab === "overview" ? overview(pod) : live(tab, pod, container)));
  }

  return {
    update,
    close() {
      end();
      events?.close();
      part.close();
      placement.close();
    },
  };
}
