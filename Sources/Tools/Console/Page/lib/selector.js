// Label selectors, as objects and in kubectl's syntax. The server validates their keys and values.

/** @typedef {{key: string, operator: string, values?: string[]}} Requirement */
/** @typedef {{matchLabels?: Record<string, string>, matchExpressions?: Requirement[]}} Selector */

/** @param {string} text such as "team=shop, tier notin (cache, queue), !canary"
 * @returns {Selector | undefined} undefined for an empty text, which selects everything */
export function parseSelector(text) {
  if (!text.trim()) return undefined;
  // A comma in parentheses separates values.
  return { matchExpressions: text.split(/,(?![^()]*\))/).map((part) => parseRequirement(part.trim())) };
}

/** @param {string} text
 * @returns {Requirement} */
function parseRequirement(text) {
  const existence = /^(!?)\s*([\w./-]+)$/.exec(text);
  if (existence) return { key: existence[2], operator: existence[1] ? "DoesNotExist" : "Exists" };
  const match = /^([\w./-]+)\s*(==?|!=)\s*([\w.-]*)$/.exec(text)
    ?? /^([\w./-]+)\s+(in|notin)\s*\(([^()]*)\)$/.exec(text);
  if (!match) throw new Error(`"${text}" is not a label selector: write key=value, key!=value, key in (a, b) or !key.`);
  const [, key, sign, values] = match;
  const operator = sign === "!=" || sign === "notin" ? "NotIn" : "In";
  return { key, operator, values: values.split(",").map((value) => value.trim()) };
}

/** @param {Selector} [selector] */
export function selectorText(selector) {
  const labels = Object.entries(selector?.matchLabels ?? {}).map(([key, value]) => `${key}=${value}`);
  return [...labels, ...(selector?.matchExpressions ?? []).map(requirementText)].join(", ");
}

/** @param {Requirement} requirement */
function requirementText({ key, operator, values = [] }) {
  if (operator === "Exists") return key;
  if (operator === "DoesNotExist") return `!${key}`;
  if (values.length === 1) return `${key}${operator === "In" ? "=" : "!="}${values[0]}`;
  return `${key} ${operator.toLowerCase()} (${values.join(", ")})`;
}
