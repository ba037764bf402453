// What owns what, by namespace, with problems first.
import { h, render, svg } from "../lib/dom.js";
import { age, bytes, count, cpu } from "../lib/format.js";
import { link, route, setParameters } from "../lib/router.js";
import { usage } from "../model/usage.js";
import { healthOf, kinds, Workloads } from "../model/workloads.js";
import { Events } from "./events.js";
import { busy, chip, failed, meter, search, select } from "./parts.js";
import { removeWorkload, restart, rollBack, scale, targetOf } from "./workload-actions.js";

const rowsMax = 300;
const podsMax = 100;

/** A line of the last hour. */
function line(points, name) {
  if (!points || points.length < 2) return null;
  const most = Math.max(...points.map((point) => point[name])) || 1;
  const steps = points.map((point, index) => `${(index / (points.length - 1)) * 80},${19 - (point[name] / most) * 17}`);
  return svg("svg", { viewBox: "0 0 80 20", width: 80, height: 20, class: "line", "aria-hidden": "true" },
    svg("polyline", { points: steps.join(" "), fill: "none", stroke: "currentColor", "stroke-width": 1.5 }));
}

function progress({ kind, wanted, ready, updated, object }) {
  if (kind === "CronJob" && object.status) {
    const { spec, status } = object;
    return [
      h("code", {}, spec.schedule),
      h(
        "small",
        {},
        spec.suspend
          ? " suspended"
          : status?.lastScheduleTime
          ? ` ran ${age(status.lastScheduleTime)} ago`
          : " has not run yet",
      ),
    ];
  }
  if (wanted === null) return null;
  const text = `${ready} of ${wanted} ${kind === "Job" ? "done" : "ready"}`;
  return [
    h("span.progress", {}, meter(wanted ? ready / wanted : 1, text, "progress"), text),
    updated < wanted && h("small", {}, `updating: ${updated} of ${wanted}`),
  ];
}

function podLine(pod, hasNodes) {
  const restarts = pod.restarts > 0 ? `, ${count(pod.restarts, "restart")}` : "";
  return h("li", { "data-key": pod.key },
    h("a", { href: link(["pod", pod.namespace, pod.name]) }, pod.name),
    chip(pod.problem || pod.phase, pod.problem ? "bad" : ""),
    h("small", {}, `${pod.ready}/${pod.containers} ready${restarts}, ${age(pod.created)}`),
    hasNodes && pod.node ? h("a", { href: link(["nodes"], { pod: pod.key }), title: "Why this node?" }, pod.node) : pod.node);
}

/** The pods below what made them, as the ReplicaSets of a Deployment, newest first. */
function tree(one, hasNodes) {
  const makers = [...new Set(one.pods.map((pod) => pod.maker))].sort().reverse();
  return makers.map((maker) => {
    const pods = one.pods.filter((pod) => pod.maker === maker).sort((a, b) => (a.key < b.key ? -1 : 1));
    const isShown = maker && maker !== `${one.kind}/${one.name}`;
    return h("div.tree", { "data-key": maker || "none" },
      isShown && h("p", {}, maker), h("ul", {}, pods.slice(0, podsMax).map((pod) => podLine(pod, hasNodes))));
  });
}

export function open(main, { cluster, rights }) {
  const workloads = new Workloads(cluster, () => schedule());
  const root = h("div.page");
  main.append(root);
  usage.start(cluster);
  let timer = null;
  /** The events of the open workload, if it has a problem: {key, events}. */
  let inspected = null;

  function inspect(one) {
    const key = one?.problems.length ? one.key : undefined;
    if (key === inspected?.key) return;
    inspected?.events.close();
    inspected = key ? { key, events: new Events(one, 5) } : null;
  }

  function buttons(one) {
    const target = targetOf(one);
    if (!target) return null;
    const { canScale, canRestart } = kinds[one.kind] ?? {};
    const { group = "core", resource, namespace, name } = target;
    return h("div.buttons", {},
      canScale && rights.may("patch", { ...target, subresource: "scale" }) && h("button", { onclick: () => scale(one) }, "Scale…"),
      canRestart && rights.may("patch", target) && [
        h("button", { onclick: () => restart(one) }, "Restart…"),
        h("button", { onclick: () => rollBack(one) }, "Roll back…"),
      ],
      h("a.button", { href: link(["object", group, "v1", resource, namespace, name]) }, "YAML and events"),
      rights.may("delete", target) && h("button", { onclick: () => removeWorkload(one) }, "Delete…"));
  }

  /** Many objects may change at once, and the list takes some time. */
  function schedule() {
    timer ??= setTimeout(() => { timer = null; update(); }, 150);
  }

  function row(one, isOpen) {
    const points = usage.series.get(one.key);
    const last = points?.at(-1);
    return h("li.workload", { "data-key": one.key, class: one.problems.length ? "troubled" : "" },
      h(
        "button.row",
        { "aria-expanded": String(isOpen), onclick: () => setParameters({ open: isOpen ? "" : one.key }) },
        h("span.name", {}, h("strong", {}, one.name), h("small", {}, one.kind, one.maker && ` of ${one.maker}`)),
        h("span.state", {}, progress(one)),
        h(
          "span.problems",
          {},
          one.problems.map((problem) => chip(problem, "bad")),
          one.restarts > 0 && chip(count(one.restarts, "restart")),
        ),
        h(
          "span.use",
          {},
          last && [line(points, "cpu"), h("small", {}, `${cpu(last.cpu)} CPU, ${bytes(last.memory)}`)],
        )),
      isOpen && h("div.inside", {},
        buttons(one), one.messages.map((message) => h("p.bad", {}, message)), inspected?.events.element,
        tree(one, cluster.hasNodes)));
  }

  function update() {
    const { parameters } = route();
    if (!workloads.isComplete) return render(root, busy("Loading workloads…"));
    const all = workloads.all();
    const namespaces = [...new Set(all.map((one) => one.namespace))].sort();
    const find = (parameters.find ?? "").toLowerCase();
    const isFound = ({ namespace, kind, name }) =>
      (!parameters.namespace || namespace === parameters.namespace) && `${kind}/${name}`.toLowerCase().includes(find);
    const shown = all.filter(isFound)
      .sort((a, b) => (b.problems.length > 0) - (a.problems.length > 0) || (a.name < b.name ? -1 : 1));
    const { unreadable } = workloads;
    inspect(shown.find((one) => one.key === parameters.open));
    const groups = new Map();
    const isTroubled = new Set(shown.filter((one) => one.problems.length).map((one) => one.namespace));
    for (const namespace of namespaces.sort((a, b) => isTroubled.has(b) - isTroubled.has(a))) groups.set(namespace, []);
    for (const one of shown.slice(0, rowsMax)) groups.get(one.namespace).push(one);
    return render(root,
      h(
        "div.title",
        {},
        h("h1", {}, "Workloads"),
        h("p.hint", {}, healthOf(shown)),
      ),
      unreadable.length > 0 && (all.length
        ? h("p.hint", {}, `Not checked, because you cannot list them: ${unreadable.map(({ resource }) => resource).join(", ")}.`)
        : failed(unreadable[0].error)),
      h(
        "div.controls",
        {},
        select(
          "Namespace",
          [["", "all"], ...[...new Set(namespaces.concat(parameters.namespace || []))].map((name) => [name, name])],
          parameters.namespace ?? "",
          (value) => setParameters({ namespace: value }),
        ),
        search("Name", parameters.find, { oninput: (event) => setParameters({ find: event.target.value }) })),
      !all.length && !unreadable.length && h(
        "div.empty",
        {},
        h("h2", {}, "No workloads yet"),
        h("p", {}, "Create one:"),
        h("pre", {}, "kubectl create deployment web --image=nginx --replicas=3"),
      ),
      all.length > 0 && !shown.length && h("p.hint", {}, "No workloads match."),
      [...groups].filter(([, members]) => members.length).map(([namespace, members]) => h(
        "section.namespace",
        { "data-key": namespace },
        h("h2", {}, namespace),
        h("ul", {}, members.map((one) => row(one, parameters.open === one.key))),
      )),
      shown.length > rowsMax && h(
        "p.hint",
        {},
        `${count(shown.length - rowsMax, "more workload")}. Filter by namespace or name to see them.`,
      ));
  }

  const endChanges = cluster.onChange(schedule);
  usage.listeners.add(schedule);
  return {
    update,
    close() {
      clearTimeout(timer);
      endChanges();
      usage.listeners.delete(schedule);
      workloads.close();
      inspect(null);
    },
  };
}
