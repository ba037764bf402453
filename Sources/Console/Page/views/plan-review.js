// The dialog in which a plan is reviewed and started.
import { h, render } from "../lib/dom.js";
import { collator, count } from "../lib/format.js";
import { effectOf, haveSameMoves, stepsOf } from "../model/plan.js";
import { simulate } from "../model/simulation.js";
import { ask, table } from "./parts.js";

/** @typedef {import("../model/plan.js").Outcome} Outcome */

/** Shows a plan, and starts it if the scheduler still has the same plan when the user confirms.
 *
 * @param {import("../model/forecasts.js").Inputs} inputs
 * @param {Outcome} plan
 * @param {{hourlyLimit: number, start: () => Promise<unknown>} | null} starter null if the user cannot start it
 * @returns {Promise<boolean | undefined>} true if the plan was started */
export function reviewPlan(inputs, plan, starter) {
  let reviewed = plan;
  const content = h("div.plan", {}, describe(plan));
  const title = `Rebalancing plan with ${inputs.strategy}`;
  if (!starter || !plan.moves?.length) return ask(title, content, { action: null });
  const consequences = h("p", {}, `Starting makes ${inputs.strategy} the active strategy and turns rebalancing on. `
    + `Until you stop it, it plans again when the cluster changes, with at most ${count(starter.hourlyLimit, "eviction")} per hour.`);
  return ask(title, [content, consequences], {
    action: "Start rebalancing",
    async act() {
      const current = await simulate(inputs);
      if (!haveSameMoves(reviewed, current)) {
        reviewed = current;
        render(content, describe(current));
        throw new Error("The cluster has changed, so nothing was started. Review the new plan above.");
      }
      await starter.start();
      return true;
    },
  });
}

/** @param {Outcome} plan */
function describe(plan) {
  const { moves = [] } = plan;
  const keptNodes = [...plan.keptNodes ?? []].sort((a, b) => collator.compare(a.name, b.name));
  return [
    h("p.answer", {}, effectOf(plan)),
    moves.length > 0 && table("Moves", ["Step", "Pod", "To"], stepsOf(plan).flatMap(([goal, own]) => own.map((move, index) => h("tr", {},
      index === 0 && h("th", { scope: "rowgroup", rowspan: own.length }, goal),
      h("td", {}, `${move.namespace}/${move.name}`),
      h("td", {}, move.to))))),
    keptNodes.length > 0 && h("details", { open: !moves.length },
      h("summary", {}, `Why ${count(keptNodes.length, "node")} ${keptNodes.length === 1 ? "stays" : "stay"} in use`),
      table("Nodes that stay", [], keptNodes.map(({ name, message }) => h("tr", {},
        h("th", { scope: "row" }, name), h("td", {}, message))))),
  ];
}
