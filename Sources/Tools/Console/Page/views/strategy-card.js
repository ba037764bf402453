// The card of a strategy, with its two forecasts.
import { h } from "../lib/dom.js";
import { figuresOf } from "../model/plan.js";
import { builtIn } from "../model/strategies.js";
import { chip } from "./parts.js";

/** @param {string} name
 * @param {import("../model/forecasts.js").Forecast | undefined} forecast
 * @param {{isSelected: boolean, isActive: boolean, isShadow: boolean, onclick: () => void}} state */
export function strategyCard(name, forecast, { isSelected, isActive, isShadow, onclick }) {
  const { plan, replaced, error } = forecast ?? {};
  return h("button.strategy", { "data-key": name, "aria-pressed": String(isSelected), onclick },
    h("span.strategy-name", {}, name, isActive && chip("active", "good"), isShadow && chip("shadow")),
    h("small", {}, builtIn[name]?.about ?? "A strategy from the plugin directory."),
    plan && replaced
      ? [row("Rebalance now", figuresOf(plan.outcome, true)), row("As pods are replaced", figuresOf(replaced.outcome, false))]
      : error ? h("span.bad", {}, "Simulation failed") : h("span.hint", {}, forecast ? "Simulating…" : "Click to simulate"));
}

/** @param {string} title
 * @param {import("../model/plan.js").Figure[]} figures */
function row(title, figures) {
  return h("span.numbers", {},
    h("small", {}, title),
    h("span.figures", {}, figures.map(({ value, label, tone, title: details }) =>
      h("span", { class: tone, title: details }, h("b", {}, value), label))));
}
