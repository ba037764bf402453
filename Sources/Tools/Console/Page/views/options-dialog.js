// The dialog in which the options of plans are edited.
import { h } from "../lib/dom.js";
import { selectorText } from "../lib/selector.js";
import { allowances, scopeOf, selectors } from "../model/plan-options.js";
import { ask } from "./parts.js";

/** @typedef {import("../model/plan-options.js").Scope} Scope */

/** @param {Scope} scope
 * @param {(scope: Scope) => Promise<unknown>} validate the dialog shows its error, and stays open
 * @returns {Promise<Scope | undefined>} undefined if the user cancels */
export function editOptions({ options = {}, windows = [] }, validate) {
  const content = h("div.plan.plan-options", {},
    group("Goal", h("label.toggle", {},
      h("input", { type: "checkbox", name: "balance", checked: options.balance }),
      "Even out skewed workloads and overloaded nodes, instead of freeing nodes")),
    group("Label selectors", h("div.inputs", {}, selectors.map(([name, title]) =>
      field(title, { name, value: selectorText(options[name]), placeholder: "all" })))),
    group("Margin", h("div.inputs", {},
      field("Minimum age, such as 30m", { name: "minAge", value: options.minAge }),
      field("Headroom on targets, %",
        { name: "headroomPercent", value: options.headroomPercent, type: "number", min: 0, max: 99 }),
      field("Usage limit of nodes, %",
        { name: "maxUsagePercent", value: options.maxUsagePercent, type: "number", min: 20, max: 100, placeholder: "80" }))),
    group("Node loss", h("label.toggle", {},
      h("input", { type: "checkbox", name: "surviveNodeLoss", checked: options.surviveNodeLoss ?? !options.balance }),
      "Keep room for the pods of any one node")),
    group("Also allow", Object.entries(allowances).map(([value, text]) => h("label.toggle", {},
      h("input", { type: "checkbox", name: "allow", value, checked: options.allow?.includes(value) }), text))),
    group("Time windows", [...windows, {}].map(({ schedule, duration, timeZone }) => h("div.inputs", {},
      field("Cron schedule, such as 0 2 * * *", { name: "schedule", value: schedule }),
      field("Duration, such as 4h", { name: "duration", value: duration }),
      field("Time zone", { name: "timeZone", value: timeZone, placeholder: "UTC" })))));
  return ask("Plan options", [content, h("p.hint", {}, "The policy gets these options when you start a plan.")], {
    action: "Update the forecasts",
    /** @param {FormData} form */
    async act(form) {
      const scope = scopeOf(form);
      await validate(scope);
      return scope;
    },
  });
}

/** @param {string} title
 * @param {unknown} content */
const group = (title, content) => h("fieldset", {}, h("legend", {}, title), content);

/** @param {string} title
 * @param {object} properties */
const field = (title, properties) => h("label", {}, h("small", {}, title), h("input", properties));
