// What a plan puts at risk, and whether its result survives the loss of a node or a zone.
import { h } from "../lib/dom.js";
import { count, sentence } from "../lib/format.js";
import { chip, table } from "./parts.js";

/** Risks that interrupt a workload or lose its data. */
const severe = new Set(["Downtime", "JobRestart", "DataLoss", "CriticalPod"]);

/** @param {import("../model/plan.js").Assessment} plan
 * @param {boolean} isOpen whether the list of risks is expanded at first */
export function planRisks({ risks = [], nodeLoss, zoneLoss }, isOpen) {
  return h("div.risks", { "data-key": "risks" },
    lossCheck("node", nodeLoss),
    lossCheck("zone", zoneLoss),
    risks.length > 0 && h("details", { open: isOpen },
      h("summary", {}, count(risks.length, "risk")),
      table("Risks", [], risks.map(({ reason, workload, message }) => h("tr", {},
        h("td", {}, chip(reason, severe.has(reason) ? "bad" : "")),
        h("th", { scope: "row" }, workload),
        h("td", {}, sentence(message)))))));
}

/** @param {string} lost
 * @param {import("../model/plan.js").LossCheck | undefined} check */
function lossCheck(lost, check) {
  if (!check) return null;
  const verdict = check.survives ? "Survives" : check.survivesBefore ? "No longer survives" : "Does not survive";
  return h("p", {},
    chip(`${verdict} a ${lost} loss`, check.survives ? "good" : "bad"),
    !check.survives && check.message && sentence(check.message));
}
