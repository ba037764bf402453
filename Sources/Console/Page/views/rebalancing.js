// The progress of rebalancing, from the status of the SchedulingPolicy.
import { h } from "../lib/dom.js";
import { count, sentence } from "../lib/format.js";
import { hourlyLimitOf } from "../model/plan.js";
import { chip, meter } from "./parts.js";

const movesMax = 4;

/** Returns nothing while rebalancing is off.
 *
 * @param {import("../model/plan.js").Policy | undefined} policy
 * @param {(() => void) | false} stop false if the user may not change the policy */
export function rebalancing(policy, stop) {
  const mode = policy?.spec?.rebalance?.mode;
  if (mode !== "Apply" && mode !== "Plan") return null;
  const progress = policy?.status?.rebalance ?? {};
  const { phase = "Off", message, plannedMoves = 0, completedMoves = 0, moves = [] } = progress;
  const { freedNodes = 0, evictions = 0, evictionsLastHour = 0 } = progress;
  const active = moves.filter((move) => move.phase !== "Planned");
  const done = `${completedMoves} of ${count(plannedMoves, "move")}`;
  return h("section.rebalancing", { "data-key": "rebalancing", "aria-label": "Rebalancing" },
    h("div.title", {},
      h("h2", {}, mode === "Apply" ? "Rebalancing" : "Rebalancing (plan only)"),
      phase === "Off" ? h("span.hint", {}, "Waiting for the scheduler…") : [
        chip(phase, phase === "Balanced" ? "good" : ""),
        h("span", { role: "status" }, message && sentence(message)),
      ],
      mode === "Apply" && plannedMoves > 0 && h("span.progress", {}, meter(completedMoves / plannedMoves, done, "progress"), done),
      stop && h("button", { onclick: stop }, "Stop rebalancing")),
    h("small", {}, `So far: ${count(freedNodes, "node")} freed with ${count(evictions, "eviction")}. `,
      `Last hour: ${evictionsLastHour} of at most ${hourlyLimitOf(policy)} evictions.`),
    h("div", {},
      active.slice(0, movesMax).map((move) => chip(`${move.phase} ${move.namespace}/${move.name}: ${move.from} → ${move.to}`)),
      active.length > movesMax && h("small", {}, `and ${active.length - movesMax} more`)));
}
