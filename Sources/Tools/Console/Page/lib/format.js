// Numbers and times for people.

const units = ["B", "KiB", "MiB", "GiB", "TiB", "PiB"];

/** 1536 → 1.5 KiB */
export function bytes(count) {
  let place = 0;
  while (count >= 1024 && place < units.length - 1) {
    count /= 1024;
    place += 1;
  }
  return `${short(count)} ${units[place]}`;
}

/** Three digits at most, where that is exact enough. */
export function short(number) {
  if (number >= 100 || Number.isInteger(number)) return Math.round(number).toLocaleString("en");
  return number.toFixed(number >= 10 ? 1 : 2).replace(/\.?0+$/, "");
}

/** CPUs: 0.25 → 250m, 4 → 4 */
export function cpu(count) {
  return count > 0 && count < 1 ? `${Math.round(count * 1000)}m` : short(count);
}

/** An amount of a resource, by its name. */
export function amount(resource, count) {
  if (resource === "cpu") return cpu(count);
  return resource === "memory" || resource.includes("storage") || resource.startsWith("hugepages")
    ? bytes(count)
    : short(count);
}

export function percent(part) {
  return `${Math.round(part * 100)}\u00a0%`;
}

/** The time since a moment: 45 s, 12 min, 5 h, 3 d. */
export function age(time, now = Date.now()) {
  const seconds = Math.max(0, (now - new Date(time)) / 1000);
  if (seconds < 90) return `${Math.round(seconds)} s`;
  if (seconds < 5400) return `${Math.round(seconds / 60)} min`;
  if (seconds < 129600) return `${Math.round(seconds / 3600)} h`;
  return `${Math.round(seconds / 86400)} d`;
}

/** A message of the server as a whole sentence. */
export const sentence = (text) => `${text.charAt(0).toUpperCase()}${text.slice(1)}${/[.!?]$/.test(text) ? "" : "."}`;

/** count(1, "pod") → 1 pod, count(2, "pod") → 2 pods */
export function count(number, noun, plural = `${noun}s`) {
  return `${number.toLocaleString("en")} ${number === 1 ? noun : plural}`;
}

/** Sorts node-2 before node-10. */
export const collator = new Intl.Collator("en", { numeric: true });
