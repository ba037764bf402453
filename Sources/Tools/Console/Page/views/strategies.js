// What another strategy and its rebalancing plan would do, before they do it.
import { h, render } from "../lib/dom.js";
import { Collection, follow } from "../lib/follow.js";
import { age, count } from "../lib/format.js";
import { route, setParameters } from "../lib/router.js";
import { Forecasts } from "../model/forecasts.js";
import { consolidationOf, hourlyLimitOf, lossText } from "../model/plan.js";
import { summaryOf } from "../model/plan-options.js";
import { choose, former, shadow, startRebalancing, stopRebalancing, undo } from "../model/policy.js";
import { simulate } from "../model/simulation.js";
import { builtIn, configOf, strategyOf, weightsOf } from "../model/strategies.js";
import { usage } from "../model/usage.js";
import { libraries } from "./libraries.js";
import { editOptions } from "./options-dialog.js";
import { busy, chip, failed, say } from "./parts.js";
import { reviewPlan } from "./plan-review.js";
import { rebalancing } from "./rebalancing.js";
import { strategyCard } from "./strategy-card.js";
import { StrategyPictures } from "./strategy-pictures.js";

/** Above this, a strategy is simulated only when it is asked for. */
const podsTriedMax = 3000;
/** Up to this, forecasts follow the cluster, with a delay in which more changes may come. */
const podsFollowedMax = 500;
const followMilliseconds = 3000;
/** A forecast that the console computes lists the whole cluster. */
const followLocallyMilliseconds = 15_000;
const lossesMax = 3;
const policyTarget = { group: "scheduling.martlet.dev", resource: "schedulingpolicies", name: "default" };

export function open(main, { cluster, rights }) {
  const policies = new Collection(() => update());
  const end = follow("/apis/scheduling.martlet.dev/v1/schedulingpolicies", policies);
  const forecasts = new Forecasts(cluster, () => update());
  /** Weights by strategy: those that the forecast uses, and those of a slider that is being moved. */
  const weights = new Map();
  const draggedWeights = new Map();
  let enteredLimit = null;
  let enteredScope = null;
  let timer = null;
  let isClosed = false;

  const pictures = new StrategyPictures(cluster, () => update());
  const top = h("div.strategies-top");
  main.append(top, pictures.element);

  const policy = () => policies.items.get("default");
  const mayChange = () => policies.isComplete && rights.may("patch", policyTarget);
  const hourlyLimit = () => enteredLimit ?? hourlyLimitOf(policy());
  const scope = () => enteredScope ?? policy()?.spec?.rebalance ?? {};

  /** The weights that were moved here; otherwise those of the policy, if it has this strategy. */
  function configNow(name) {
    const { spec } = policy() ?? {};
    const config = name === strategyOf(spec) ? spec?.config : name === spec?.shadow ? spec.shadowConfig : undefined;
    return weights.has(name) ? configOf(name, { ...config, ...weights.get(name) }) : config;
  }

  const inputsOf = (name, { options } = scope()) => (
    { strategy: name, config: configNow(name), consolidate: consolidationOf(policy(), hourlyLimit(), options) });

  const names = () => [...new Set([
    ...Object.keys(builtIn),
    strategyOf(policy()?.spec),
    policy()?.spec?.shadow,
    route().parameters.try,
  ].filter(Boolean))];

  function compute(name) {
    forecasts.compute(inputsOf(name));
    update();
  }

  /** Computes the forecasts that are missing or have other inputs, one strategy at a time and the selected one first. */
  function computeWanted(selected) {
    const isRunning = names().some((name) => forecasts.of(name)?.isRunning);
    const isWanted = (name) => cluster.pods.size <= podsTriedMax || name === selected && forecasts.of(name);
    const next = [selected, ...names()].find((name) => isWanted(name) && !forecasts.has(inputsOf(name)));
    if (next && !isRunning) forecasts.compute(inputsOf(next));
    if (cluster.pods.size > podsFollowedMax || !names().some((name) => forecasts.isStale(name))) return;
    timer ??= setTimeout(() => {
      timer = null;
      for (const name of names()) if (forecasts.isStale(name)) compute(name);
    }, forecasts.of(selected)?.plan?.outcome.isLocal ? followLocallyMilliseconds : followMilliseconds);
  }

  function card(name, selected) {
    return strategyCard(name, forecasts.of(name), {
      isSelected: name === selected,
      isActive: policies.isComplete && name === (policy()?.status?.active?.id ?? strategyOf(policy()?.spec)),
      isShadow: name === policy()?.spec?.shadow,
      onclick: () => {
        setParameters({ try: name });
        if (!forecasts.has(inputsOf(name))) compute(name);
      },
    });
  }

  function sliders(name) {
    const defaults = weightsOf(name, configNow(name));
    const current = { ...defaults, ...configNow(name), ...draggedWeights.get(name) };
    return Object.keys(defaults).map((key) => h("label", { "data-key": `${name} ${key}` },
      h("span", {}, key),
      h("input", {
        type: "range", min: key === "targetUtilization" ? 1 : 0, max: 100, value: current[key], "aria-label": key,
        oninput: (event) => {
          draggedWeights.set(name, { ...draggedWeights.get(name), [key]: Number(event.target.value) });
          update();
        },
        onchange: () => {
          weights.set(name, draggedWeights.get(name));
          compute(name);
        },
      }),
      h("output", {}, String(current[key]))));
  }

  function usageToggle(name) {
    const onchange = ({ target }) => {
      draggedWeights.set(name, { ...draggedWeights.get(name), byUsage: target.checked });
      weights.set(name, draggedWeights.get(name));
      compute(name);
    };
    return h("label", { "data-key": `${name} byUsage`, title: "Score nodes by their measured CPU and memory usage" },
      h("span", {}, "byUsage"),
      h("input", { type: "checkbox", checked: Boolean(configNow(name)?.byUsage), onchange }));
  }

  function settings(name) {
    const setLimit = ({ target }) => {
      if (!target.reportValidity()) return;
      enteredLimit = target.valueAsNumber;
      update();
    };
    return h("details.weights", { "data-key": "settings" },
      h("summary", {}, "Settings"),
      h("label", {}, h("span", {}, "Moves per hour"),
        h("input", { type: "number", min: 1, max: 1_000_000, required: true, value: hourlyLimit(), onchange: setLimit })),
      h("label", {}, h("span", {}, "Another strategy"),
        h("input", { placeholder: "name", onchange: (event) => setParameters({ try: event.target.value.trim() }) })),
      builtIn[name]?.usageWeights && usageToggle(name),
      sliders(name));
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
  const goBack = act(() => undo(policy()), "The previous strategy is restored.");
  const stop = act(stopRebalancing, "Rebalancing is off. No more pods are moved.");

  async function changeOptions(name) {
    enteredScope = await editOptions(scope(), (edited) => simulate(inputsOf(name, edited))) ?? enteredScope;
    update();
  }

  async function review(inputs, outcome) {
    const limits = { ...scope(), maxEvictionsPerHour: hourlyLimit() };
    const starter = { hourlyLimit: hourlyLimit(), start: (moves) => startRebalancing(policy(), inputs, limits, moves) };
    // Only a scheduler that simulates can also rebalance.
    if (await reviewPlan(inputs, outcome, mayChange() && !outcome.isLocal ? starter : null)) say("Rebalancing has started.");
  }

  function policyButtons(name) {
    const spec = { strategy: name, config: configNow(name) };
    const isChosen = name === strategyOf(policy()?.spec);
    const isCurrent = isChosen && JSON.stringify(spec.config) === JSON.stringify(policy()?.spec?.config);
    const isShadow = policy()?.spec?.shadow === name;
    const isRebalancing = policy()?.spec?.rebalance?.mode === "Apply";
    const effect = isRebalancing ? "Rebalancing uses it too." : "Running pods stay.";
    const old = former(policy());
    return [
      !isCurrent && h("button", { onclick: act(() => choose(policy(), spec), `New pods are scheduled by ${name}. ${effect}`, goBack) },
        `Use ${name} for new pods${isRebalancing ? " and rebalancing" : ""}`),
      !isChosen && h("button", {
        title: "A shadow decides nothing. The policy counts how often it would have chosen another node.",
        onclick: act(() => shadow(policy(), isShadow ? null : spec),
          isShadow ? "The shadow is removed." : `${name} runs as a shadow.`),
      }, isShadow ? "Remove the shadow" : "Run as a shadow"),
      old && h("button", { onclick: goBack }, `Undo: back to ${strategyOf(old)}`),
    ];
  }

  function actions(name) {
    const inputs = inputsOf(name);
    const plan = forecasts.planFor(inputs);
    return h("div.strategy-actions", {},
      h("div.buttons", {},
        h("button.primary", { disabled: !plan, onclick: () => review(inputs, plan) }, "Review the plan…"),
        h("button", { onclick: () => changeOptions(name) }, "Plan options…"),
        mayChange() && policyButtons(name),
        forecasts.isStale(name) && (cluster.pods.size > podsFollowedMax)
          && h("button.quiet", { onclick: () => compute(name) }, "The cluster has changed: simulate again")),
      settings(name));
  }

  function head() {
    if (policies.error) return [
      h("h1", {}, "Strategy forecasts"),
      h("p.hint", {}, policies.error.code === 404 ? "This cluster has no SchedulingPolicy" : "You may not list SchedulingPolicies",
        ", so these are forecasts only. They change nothing."),
    ];
    const { spec, status } = policy() ?? {};
    const problems = (status?.conditions ?? []).filter((condition) => condition.status === "False");
    const { id, decisions = 0, differences = 0, lastDifference: last } = status?.shadow ?? {};
    return [
      h("h1", {}, `Active strategy: ${status?.active?.id ?? strategyOf(spec)}`,
        status?.active?.since && h("small", {}, ` for ${age(status.active.since)}`)),
      problems.map(({ message }) => h("p.failed", {}, message)),
      libraries(status?.libraries),
      id && h("p", {}, `The shadow ${id} differed in ${differences} of ${count(decisions, "decision")}.`,
        last && ` Most recently, ${last.pod} went to ${last.node} instead of ${last.shadowNode}.`),
      rebalancing(policy(), mayChange() && stop),
    ];
  }

  /** What keeps the page from showing forecasts; null if nothing does. */
  function obstacle() {
    const refusal = cluster.refusals.nodes ?? cluster.refusals.pods;
    if (refusal || cluster.onlyNamespace) return h("div.empty", {},
      h("h2", {}, "Forecasts need the nodes and pods of the whole cluster"),
      refusal ? failed(refusal) : h("p", {}, "You may not list pods in all namespaces."));
    if (!cluster.isComplete || !policies.isComplete && !policies.error) return busy("Loading…");
    return cluster.knownNodes.length ? null : h("div.empty", {}, h("h2", {}, "This cluster has no nodes yet"));
  }

  function update() {
    if (isClosed) return;
    const reason = obstacle();
    pictures.element.hidden = Boolean(reason);
    if (reason) {
      render(top, reason);
      return;
    }
    const { try: named, after } = route().parameters;
    const selected = named || (scope().options?.balance ? strategyOf(policy()?.spec) : "bin-packing");
    computeWanted(selected);
    const forecast = forecasts.of(selected);
    const result = after === "replaced" ? forecast?.replaced : forecast?.plan;
    const losses = result?.outcome.lostRedundancy ?? [];
    render(top, head(),
      h("div.strategy-cards", { "data-key": "cards", role: "group", "aria-label": "Strategies" },
        names().map((name) => card(name, selected))),
      actions(selected),
      h("div.scope", {}, summaryOf(scope()).map((text) => chip(text))),
      forecast?.error && failed(forecast.error, `Cannot simulate ${selected}`),
      result?.outcome.unreadable?.length > 0
        && h("p.warn", {}, `The forecasts ignore what you may not list: ${result.outcome.unreadable.join(", ")}.`),
      losses.length > 0 && h("p.bad", {}, `Lost redundancy: ${losses.slice(0, lossesMax).map(lossText).join("; ")}`,
        losses.length > lossesMax ? `; and ${losses.length - lossesMax} more.` : "."));
    const tabs = [["", "After rebalancing"], ["replaced", "After all pods are replaced"]].map(([value, text]) =>
      h("button", { "aria-pressed": String(value === (after ?? "")), onclick: () => setParameters({ after: value }) }, text));
    const showsUsage = Boolean(scope().options?.balance || configNow(selected)?.byUsage
      || forecast?.plan?.outcome.keptNodes?.some(({ reason }) => reason === "Usage"));
    if (showsUsage) usage.start(cluster, { readsNodes: true });
    pictures.show(h("div.joined", { role: "group", "aria-label": "Forecast" }, tabs), result?.nodes,
      !forecasts.has(inputsOf(selected)), showsUsage);
  }

  const endChanges = cluster.onChange(update);
  usage.listeners.add(update);
  return {
    update,
    close() {
      isClosed = true;
      clearTimeout(timer);
      end();
      endChanges();
      usage.listeners.delete(update);
      pictures.close();
    },
  };
}
