// The forecasts for strategies, each with the inputs that it was computed from.
import { nodesAfter } from "./after.js";
import { placementsOf } from "./plan.js";
import { simulate } from "./simulation.js";

/** @typedef {import("./plan.js").Outcome} Outcome */
/** @typedef {{strategy: string, config?: object, consolidate: object}} Inputs */
/** A simulation's status, and the nodes as they would be afterwards.
 * @typedef {{outcome: Outcome, nodes: object[]}} Result */
/** `plan` is the result of rebalancing now, `replaced` that of replacing all pods. While the forecast is running, they
 * are the previous results, which were computed from `resultInputs`.
 * @typedef {{inputs: string, epoch: number, isRunning: boolean, plan?: Result, replaced?: Result, resultInputs?: string,
 *   error?: Error}} Forecast */

export class Forecasts {
  /** @type {Map<string, Forecast>} */
  #all = new Map();

  /** @param {{epoch: number}} cluster
   * @param {() => void} changed */
  constructor(cluster, changed) {
    this.cluster = cluster;
    this.changed = changed;
  }

  /** @param {string} strategy */
  of(strategy) {
    return this.#all.get(strategy);
  }

  /** Whether the forecast was computed, or is being computed, from these inputs.
   *
   * @param {Inputs} inputs */
  has(inputs) {
    return this.of(inputs.strategy)?.inputs === JSON.stringify(inputs);
  }

  /** The latest plan, if it was computed from these inputs.
   *
   * @param {Inputs} inputs */
  planFor(inputs) {
    const forecast = this.of(inputs.strategy);
    return forecast?.resultInputs === JSON.stringify(inputs) ? forecast.plan?.outcome : undefined;
  }

  /** Whether pods or nodes have changed since the forecast was computed.
   *
   * @param {string} strategy */
  isStale(strategy) {
    const forecast = this.of(strategy);
    return forecast !== undefined && !forecast.isRunning && forecast.epoch !== this.cluster.epoch;
  }

  /** Computes a forecast. The previous results stay until then, and those of an overtaken call are dropped.
   *
   * @param {Inputs} inputs */
  async compute(inputs) {
    const { strategy, config } = inputs;
    const basis = { inputs: JSON.stringify(inputs), epoch: this.cluster.epoch };
    const running = { ...this.of(strategy), ...basis, isRunning: true };
    this.#all.set(strategy, running);
    let results;
    try {
      const [plan, replaced] = await Promise.all([this.#result(inputs), this.#result({ strategy, config })]);
      results = { plan, replaced, resultInputs: basis.inputs };
    } catch (error) {
      results = { error: /** @type {Error} */ (error) };
    }
    if (this.of(strategy) !== running) return;
    this.#all.set(strategy, { ...basis, ...results, isRunning: false });
    this.changed();
  }

  /** @param {object} spec
   * @returns {Promise<Result>} */
  async #result(spec) {
    const outcome = await simulate(spec);
    return { outcome, nodes: nodesAfter(this.cluster, placementsOf(outcome)).nodes };
  }
}
