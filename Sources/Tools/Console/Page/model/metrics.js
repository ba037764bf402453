// Numbers from the text of /metrics, in Prometheus' format.

/** The samples of a metric: [{labels, value}]. */
export function samples(text, name) {
  const found = [];
  for (const line of text.split("\n")) {
    if (!line.startsWith(name)) continue;
    const match = /^[^{\s]+(?:\{(.*)\})?\s+(\S+)/.exec(line);
    if (!match || line.slice(0, name.length + 1).match(/[a-zA-Z0-9_]$/)) continue;
    const pairs = (match[1] ?? "").matchAll(/([a-zA-Z0-9_]+)="((?:[^"\\]|\\.)*)"/g);
    const labels = Object.fromEntries([...pairs].map(([, key, value]) => [key, value]));
    found.push({ labels, value: Number(match[2]) });
  }
  return found;
}

/** All requests to the API so far, and those that failed in the server. */
export function requestCounts(text) {
  let [all, failed] = [0, 0];
  for (const { labels, value } of samples(text, "apiserver_request_total")) {
    all += value;
    if (labels.code?.startsWith("5")) failed += value;
  }
  return { all, failed };
}
