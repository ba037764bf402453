// The progress of rebalancing, from the status of the SchedulingPolicy.
import { h } from "../lib/dom.js";
import { count, sentence } from "../lib/format.js";
import { hourlyLimitOf } from "../model/plan.js";
import { chip, meter } from "./parts.js";
import { planRisks } from "./plan-risks.js";

const movesMax = 4;
/** @type {Record<string, string>} */
const tones = { Balanced: "good", Completed: "good", Paused: "bad" };

/** Returns nothing while rebalancing is off.
 *
 * @param {import("../model/plan.js").Policy | undefined} policy
 * @param {(() => void) | false} stop false if the user may not change the policy */
export function rebalancing(policy, stop) {
  const mode = policy?.spec?.rebalance?.mode;
  if (mode !== "Apply" && mode !== "Plan") return null;
  const progress = policy?.status?.rebalance ?? {};
  const { phase = "Off", message, plannedMoves = 0, completedMoves = 0, moves = [] } = progress;
  const { freedNodes = 0, evictions = 0, evictionsLastHour = 0, skipped = [] } = progress;
  const active = moves.filter((move) => move.phase !== "Planned");
  const done = `${completedMoves} of ${count(plannedMoves, "move")}`;
  const extent = mode === "Plan" ? " (plan only)" : policy?.spec?.rebalance?.plan ? " (reviewed plan)" : "";
  return h("section.rebalancing", { "data-key": "rebalancing", "aria-label": "Rebalancing" },
    h("div.title", {},
      h("h2", {}, `Rebalancing${extent}`),
      phase === "Off" ? h("span.hint", {}, "Waiting for the scheduler…") : [
        chip(phase, tones[phase]),
        h("span", { role: "status" }, message && sentence(message)),
      ],
      mode === "Apply" && plannedMoves > 0 && h("span.progress", {}, meter(completedMoves / plannedMoves, done, "progress"), done),
      stop && h("button", { onclick: stop }, "Stop rebalancing")),
    phase === "Paused" && h("p.failed", { "data-key": "paused", role: "alert" },
      "A move has failed, so no other move begins. Fix the cause, then stop rebalancing and start a new plan."),
    h("small", {}, `So far: ${count(freedNodes, "node")} freed with ${count(evictions, "move")}. `,
      `Last hour: ${evictionsLastHour} of at most ${hourlyLimitOf(policy)} moves.`),
    h("div", {},
      active.slice(0, movesMax).map((move) =>
        chip(`${move.phase} ${move.namespace}/${move.name}: ${move.from} → ${move.to || "any node"}`)),
      active.length > movesMax && h("small", {}, `and ${active.length - movesMax} more`)),
    moves.length > 0 && planRisks(progress, false),
    skipped.length > 0 && h("details", { "data-key": "skipped" },
      h("summary", {}, count(skipped.length, "skipped workload")),
      skipped.map((workload) => h("p", {}, workload.message))));
}
