// The dialog in which a plan is reviewed and started.
import { h, render } from "../lib/dom.js";
import { collator, count } from "../lib/format.js";
import { effectOf, haveSameMoves, stepsOf, without } from "../model/plan.js";
import { simulate } from "../model/simulation.js";
import { ask, table } from "./parts.js";
import { planRisks } from "./plan-risks.js";

/** @typedef {import("../model/plan.js").Outcome} Outcome */
/** @typedef {import("../model/plan.js").Move} Move */
/** Without moves, `start` turns on continuous rebalancing.
 * @typedef {{hourlyLimit: number, start: (moves?: Move[]) => Promise<unknown>}} Starter */

/** Shows a plan. The user starts the moves that they select, or continuous rebalancing.
 *
 * @param {import("../model/forecasts.js").Inputs} inputs
 * @param {Outcome} plan
 * @param {Starter | null} starter null if the user cannot start it
 * @returns {Promise<boolean | undefined>} true if the plan was started */
export function reviewPlan(inputs, plan, starter) {
  const title = `Rebalancing plan with ${inputs.strategy}`;
  if (!starter || !plan.moves?.length) return ask(title, describe(plan, new Set(), null), { action: null });
  const review = new Review(inputs, plan, starter);
  return ask(title, review.element, { action: "Start rebalancing", act: () => review.start() });
}

class Review {
  element = h("div");
  /** @type {Set<Move>} */
  #leftOut = new Set();
  #isContinuous = false;

  /** @param {import("../model/forecasts.js").Inputs} inputs
   * @param {Outcome} plan
   * @param {Starter} starter */
  constructor(inputs, plan, starter) {
    this.inputs = inputs;
    this.plan = plan;
    this.starter = starter;
    this.#update();
  }

  async start() {
    if (this.#isContinuous) {
      await this.#requireSamePlan();
      await this.starter.start();
    } else {
      const { moves } = without(this.plan, this.#leftOut);
      if (!moves.length) throw new Error("Select at least one move.");
      await this.starter.start(moves);
    }
    return true;
  }

  /** Continuous rebalancing makes its own plan, which must be the one that the user has seen. */
  async #requireSamePlan() {
    this.element.inert = true;
    const current = await simulate(this.inputs).finally(() => { this.element.inert = false; });
    if (haveSameMoves(this.plan, current)) return;
    this.plan = current;
    this.#update();
    throw new Error("The cluster has changed, so nothing was started. Review the new plan above.");
  }

  /** @param {Move} move */
  #toggle(move) {
    if (!this.#leftOut.delete(move)) this.#leftOut.add(move);
    // A later plan would have the move again.
    this.#isContinuous = false;
    this.#update();
  }

  #update() {
    const onchange = () => {
      this.#isContinuous = !this.#isContinuous;
      this.#update();
    };
    const extent = this.#isContinuous ? "rebalances until you stop it" : "runs only the selected moves";
    render(this.element,
      describe(this.plan, this.#leftOut, (move) => this.#toggle(move)),
      h("label.toggle", {},
        h("input", { type: "checkbox", checked: this.#isContinuous, disabled: this.#leftOut.size > 0, onchange }),
        "Keep rebalancing as the cluster changes, without further reviews"),
      h("p.hint", {}, `Starting makes ${this.inputs.strategy} the active strategy and ${extent}, `,
        `with at most ${count(this.starter.hourlyLimit, "move")} per hour.`));
  }
}

/** @param {Outcome} plan
 * @param {Set<Move>} leftOut
 * @param {((move: Move) => void) | null} toggle null if moves cannot be left out */
function describe(plan, leftOut, toggle) {
  const hasMoves = Boolean(plan.moves?.length);
  const keptNodes = [...plan.keptNodes ?? []].sort((a, b) => collator.compare(a.name, b.name));
  const rows = stepsOf(plan).flatMap(([goal, own]) => own.map((move, index) => h("tr", {},
    index === 0 && h("th", { scope: "rowgroup", rowspan: own.length }, goal),
    h("td", {}, h("label.toggle", {},
      toggle && h("input", { type: "checkbox", checked: !leftOut.has(move), onchange: () => toggle(move) }),
      `${move.namespace}/${move.name}`)),
    h("td", { class: move.surge ? "" : "warn" }, move.surge ? "starts first" : "after eviction"),
    h("td", {}, move.to))));
  return [
    h("p.answer", { role: "status" }, effectOf(without(plan, leftOut)),
      leftOut.size > 0 && " The risks below apply to the complete plan."),
    h("div.plan", {},
      hasMoves && [planRisks(plan, true), table("Moves", ["Step", "Pod", "Replacement", "To"], rows)],
      keptNodes.length > 0 && h("details", { open: !hasMoves },
        h("summary", {}, `Why ${count(keptNodes.length, "node")} ${keptNodes.length === 1 ? "stays" : "stay"} in use`),
        table("Nodes that stay", [], keptNodes.map(({ name, message }) => h("tr", {},
          h("th", { scope: "row" }, name), h("td", {}, message)))))),
  ];
}
