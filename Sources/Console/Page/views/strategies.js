// What another strategy would do, before it does it.
import { h, render } from "../lib/dom.js";
import { Collection, follow } from "../lib/follow.js";
import { age, count, percent } from "../lib/format.js";
import { go, route, setParameters } from "../lib/router.js";
import { nodesAfter } from "../model/after.js";
import { choose, former, shadow, undo } from "../model/policy.js";
import { simulate } from "../model/simulation.js";
import { builtIn, configOf, strategyOf } from "../model/strategies.js";
import { grouped } from "../picture/grid.js";
import { Picture } from "../picture/picture.js";
import { Coloring } from "./legend.js";
import { busy, chip, failed, say } from "./parts.js";

/** Above this, a strategy is tried only when it is asked for. */
const podsTriedMax = 3000;

export function open(main, { cluster, about }) {
  const policies = new Collection(() => update());
  const end = follow("/apis/scheduling.martlet.dev/v1/schedulingpolicies", policies);
  /** Results by strategy: {config, status, after, error, isRunning}. */
  const trials = new Map();
  const weights = new Map();

  let hovered = null;
  const tip = (pod, node) => [
    h("strong", {}, pod?.name ?? node.name),
    h("span", {}, pod ? `${pod.namespace} · ${node.name}` : percent(node.fullness("cpu"))),
  ];
  const actions = {
    tip,
    onNode: (node) => go(["nodes"], { node: node.name }),
    onPod: (pod) => go(["nodes"], { pod: pod.key }),
    // The pods of a workload are lit in both pictures, so that one sees where they go.
    onHover: (pod) => { hovered = pod; update(); },
  };
  const before = new Picture("Nodes as they are", actions);
  const after = new Picture("Nodes after the change", actions);
  const top = h("div.strategies-top");
  const beforeTitle = h("h2", {}, "Now");
  const afterTitle = h("h2");
  const pictures = h("div.pictures", {},
    h("section", {}, beforeTitle, before.element), h("section", {}, afterTitle, after.element));
  const legend = h("div.legend");
  main.append(top, pictures, legend);

  const policy = () => policies.items.get("default");
  /** The weights that were moved here; otherwise those of the policy, if it has this strategy. */
  function configNow(name) {
    if (weights.has(name)) return configOf(name, weights.get(name));
    return name === strategyOf(policy()?.spec) ? policy()?.spec?.config : undefined;
  }

  const names = () => [...new Set([
    ...Object.keys(builtIn),
    strategyOf(policy()?.spec),
    policy()?.spec?.shadow,
    route().parameters.try,
  ].filter(Boolean))];

  async function tryOut(name) {
    const trial = { isRunning: true, config: configNow(name), pods: cluster.pods.size };
    trials.set(name, { ...trials.get(name), ...trial });
    update();
    try {
      const status = await simulate({ strategy: name, config: trial.config });
      if (trials.get(name)?.config !== trial.config) return;
      trials.set(name, { config: trial.config, pods: trial.pods, status, after: nodesAfter(cluster, status.pods) });
    } catch (error) {
      trials.set(name, { config: trial.config, error });
    }
    update();
  }

  function tryAll() {
    if (!cluster.isComplete || !policies.isComplete || cluster.pods.size > podsTriedMax || !cluster.nodes.size) return;
    for (const name of names()) if (!trials.has(name)) tryOut(name);
  }

  function card(name, selected) {
    const trial = trials.get(name);
    const isCurrent = name === strategyOf(policy()?.spec);
    const { summary } = trial?.status ?? {};
    return h(
      "button.strategy",
      {
        "data-key": name,
        "aria-pressed": String(name === selected),
        onclick: () => { setParameters({ try: name }); if (!trials.has(name)) tryOut(name); },
      },
      h(
        "span.strategy-name",
        {},
        name,
        isCurrent && chip("in use", "good"),
        name === policy()?.spec?.shadow && chip("compared"),
      ),
      h("small", {}, builtIn[name]?.about ?? "A strategy from the plugin directory."),
      summary ? h("span.numbers", {},
        number(`${summary.after.nodesInUse} of ${summary.after.nodes}`, "nodes in use"),
        number(`${summary.after.cpuUtilization} %`, "their CPU"),
        number(summary.moved, "pods move"), number(summary.unschedulable, "would wait", summary.unschedulable > 0))
        : trial?.error ? h("span.bad", {}, "can't be tried") : h(
          "span.hint",
          {},
          trial?.isRunning ? "is being tried…" : "Try it",
        ));
  }

  const number = (value, text, isBad) => h("span", { class: isBad ? "bad" : "" }, h("b", {}, String(value)), text);

  function weightsOf(name) {
    const defaults = builtIn[name]?.weights;
    if (!defaults) return null;
    const current = weights.get(name) ?? { ...defaults, ...configNow(name) };
    return h("details.weights", { "data-key": `weights-${name}` },
      h("summary", {}, "Weights"), Object.entries(current).map(([key, value]) => h("label", {},
      h("span", {}, key), h("input", {
        type: "range", min: 0, max: 100, value, "aria-label": key,
        oninput: (event) => { weights.set(
          name,
          { ...current, ...weights.get(name), [key]: Number(event.target.value) },
        ); update(); },
        onchange: () => tryOut(name),
      }), h("output", {}, String(value)))));
  }

  const act = (work, text, back) => async () => {
    try {
      await work();
      say(text, back);
      update();
    } catch (error) {
      say(error.message);
    }
  };
  const goBack = act(() => undo(policy()), "The former strategy is in use again.");

  function buttons(name) {
    if (about.readOnly) return null;
    const spec = { strategy: name, config: configNow(name) };
    const isCurrent = name === strategyOf(policy()?.spec)
      && JSON.stringify(spec.config) === JSON.stringify(policy()?.spec?.config);
    const isShadow = policy()?.spec?.shadow === name;
    const old = former(policy());
    return h("div.buttons", {},
      h(
        "button.primary",
        {
          disabled: isCurrent,
          onclick: act(() => choose(policy(), spec), `New pods are placed by ${name}. Running pods stay.`, goBack),
        },
        `Choose ${name}`,
      ),
      name !== strategyOf(policy()?.spec) && h("button", {
        title: "The strategy decides nothing, and the policy counts where it would have decided differently",
        onclick: act(
          () => shadow(isShadow ? null : name),
          isShadow ? "The comparison has ended." : `${name} is compared with each decision from now on.`,
        ),
      }, isShadow ? "End the comparison" : "Compare in the background"),
      old && h("button", { onclick: goBack }, `Undo: back to ${strategyOf(old)}`));
  }

  function head() {
    const { spec, status } = policy() ?? {};
    const problem = (status?.conditions ?? []).find((condition) => condition.status === "False");
    const compared = status?.shadow;
    return [
      h(
        "h1",
        {},
        `Pods are placed by ${strategyOf(spec)}`,
        status?.active?.since && h("small", {}, ` for ${age(status.active.since)}`),
      ),
      problem && h("p.failed", {}, problem.message),
      compared && h(
        "p",
        {},
        `Compared with ${compared.id}: ${count(compared.decisions ?? 0, "decision")}, ${compared.differences ?? 0} of them different`,
        compared.lastDifference && `. The last one: ${compared.lastDifference.pod} went to ${compared.lastDifference.node}, and not to ${compared.lastDifference.shadowNode}`, "."),
    ];
  }

  function update() {
    if (policies.error || cluster.refusals.nodes) {
      pictures.hidden = true;
      return render(
        top,
        h(
          "div.empty",
          {},
          h("h2", {}, "Strategies are not available"),
          failed(policies.error ?? cluster.refusals.nodes),
        ),
      );
    }
    pictures.hidden = !policies.isComplete || !cluster.nodes.size;
    if (!policies.isComplete || !cluster.isComplete) return render(top, busy("The policy is being read."));
    if (!cluster.nodes.size) return render(
      top,
      h("div.empty", {}, h("h2", {}, "There are no nodes to compare strategies on")),
    );
    const selected = route().parameters.try || names().find((name) => name !== strategyOf(policy()?.spec));
    const trial = trials.get(selected);
    render(
      top,
      head(),
      h(
        "div.strategy-cards",
        { role: "group", "aria-label": "Strategies" },
        names().map((name) => card(name, selected)),
      ),
      h("div.strategy-actions", {}, buttons(selected), weightsOf(selected), h("label.field", {},
        h("span", {}, "Another strategy"),
        h("input", { placeholder: "its name", onchange: (event) => setParameters({ try: event.target.value.trim() }) }))),
      trial?.pods !== undefined && trial.pods !== cluster.pods.size && !trial.isRunning
        && h(
          "p.hint",
          {},
          "Pods have come or gone since. ",
          h("button.quiet", { onclick: () => tryOut(selected) }, "Try again"),
        ));
    showPictures(selected, trial);
    return tryAll();
  }

  function showPictures(selected, trial) {
    const label = "topology.kubernetes.io/zone";
    const by = cluster.knownNodes.some((node) => node.labels[label]) ? label : "";
    const coloring = new Coloring(cluster.pods.values());
    render(legend, coloring.keys(route().parameters.find, (find) => setParameters({ find })));
    const look = {
      resource: "cpu",
      colorOf: (pod) => coloring.of(pod),
      isLit: hovered
        && ((pod) => pod.key === hovered.key
          || Boolean(pod.owner) && pod.owner === hovered.owner && pod.namespace === hovered.namespace),
    };
    before.show(grouped(cluster.knownNodes, by), look);
    const { before: old, after: next } = trial?.status?.summary ?? {};
    render(beforeTitle, "Now", old && h("small", {}, ` ${count(old.nodesInUse, "node")} in use`));
    render(
      afterTitle,
      `All pods placed anew by ${selected}`,
      next && h("small", {}, ` ${count(next.nodesInUse, "node")} in use`),
    );
    if (trial?.after) after.show(grouped(trial.after.nodes, by), look);
    after.element.style.opacity = trial?.isRunning || !trial?.after ? 0.35 : 1;
    if (trial?.error) render(afterTitle, failed(trial.error, `${selected} can't be tried`));
  }

  const endChanges = cluster.onChange(update);
  return {
    update,
    close() {
      end();
      endChanges();
      before.close();
      after.close();
    },
  };
}
