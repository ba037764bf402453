// Which cells of the server's tables report something good or bad.

const tones = {
  good: /^(Active|Approved|Available|Bound|Complete|Completed|Healthy|Issued|Ready|Running|Succeeded|True)$/,
  bad: /Err|BackOff|Fail|Invalid|^(Denied|Evicted|False|Lost|NotReady|OOMKilled|Unhealthy|Unknown|Warning)\b/,
  warn: /^(ContainerCreating|Init:.*|Pending|PodInitializing|Released|SchedulingDisabled|SchedulingGated|Suspended|Terminating)$/,
};

/** @param {string} column its name, as kubectl prints it
 * @param {unknown} cell
 * @returns {"good" | "warn" | "bad" | ""} */
export function toneOf(column, cell) {
  if (!/^(Available|Condition|Phase|Ready|State|Status|Type)$/i.test(column)) return "";
  const [, ready, wanted] = /^(\d+)\/(\d+)$/.exec(String(cell)) ?? [];
  if (wanted) return Number(ready) < Number(wanted) ? "warn" : "";
  const words = String(cell).split(",");
  if (column === "Type") return cell === "Warning" ? "warn" : "";
  if (words.some((word) => tones.bad.test(word))) return "bad";
  if (words.some((word) => tones.warn.test(word))) return "warn";
  return words.every((word) => tones.good.test(word)) ? "good" : "";
}
