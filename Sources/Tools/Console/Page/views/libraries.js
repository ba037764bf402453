// The digest of each member's strategy libraries, from the status of the SchedulingPolicy.
import { h } from "../lib/dom.js";
import { chip, table } from "./parts.js";

const digestCharacters = 12;
/** @type {Record<string, string>} */
const tones = { Matches: "good", Differs: "bad", Missing: "bad" };

/** @param {{member: string, strategy: string, sha256?: string, state: string}[]} [all] */
export function libraries(all = []) {
  const hasProblem = all.some(({ state }) => tones[state] === "bad");
  // Another key replaces the element, so that a new problem opens it.
  return all.length > 0 && h("details.libraries", { "data-key": `libraries ${hasProblem}`, open: hasProblem },
    h("summary", {}, "Strategy libraries"),
    table("Strategy libraries", ["Member", "Strategy", "SHA-256", "State"], all.map((library) => h("tr", {},
      h("th", { scope: "row" }, library.member),
      h("td", {}, library.strategy),
      h("td", {}, h("code", { title: library.sha256 }, library.sha256?.slice(0, digestCharacters))),
      h("td", {}, chip(library.state, tones[library.state]))))));
}
