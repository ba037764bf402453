// The events of an object or of the cluster, newest first.
import { h, render } from "../lib/dom.js";
import { Collection, follow } from "../lib/follow.js";
import { age } from "../lib/format.js";
import { busy, table } from "./parts.js";

const fields = "metadata(name,namespace,resourceVersion,creationTimestamp),involvedObject(kind,name,namespace),type,"
  + "reason,message,count,lastTimestamp,eventTime,series(count,lastObservedTime)";

const timeOf = ({ series, lastTimestamp, eventTime, metadata }) =>
  series?.lastObservedTime ?? lastTimestamp ?? eventTime ?? metadata.creationTimestamp;

export class Events {
  /** @param about {kind, name, namespace}; nothing for all events
   * @param max the number that is shown */
  constructor({ kind, name, namespace } = {}, max = 20) {
    this.max = max;
    this.element = h("div.events", { "data-own": "true" });
    this.events = new Collection(() => this.#schedule());
    const selector = Object.entries({ "involvedObject.name": name, "involvedObject.kind": kind })
      .filter(([, value]) => value).map(([field, value]) => `${field}=${value}`).join(",");
    this.end = follow(`/api/v1/${namespace ? `namespaces/${encodeURIComponent(namespace)}/` : ""}events`, this.events,
      { fields, isEverywhere: !namespace, query: selector ? { fieldSelector: selector } : {} });
    this.isOfOne = Boolean(name);
    render(this.element, busy("Loading events…"));
  }

  #schedule() {
    this.timer ??= setTimeout(() => { this.timer = null; this.#show(); }, 100);
  }

  #show() {
    if (this.events.error) render(this.element, h("p.hint", {}, this.events.error.message));
    if (this.events.error || !this.events.isComplete) return;
    const events = [...this.events.items.values()].sort((a, b) => (timeOf(a) < timeOf(b) ? 1 : -1)).slice(0, this.max);
    render(this.element, events.length
      ? table("Events", [], events.map((event) => this.#row(event)))
      : h("p.hint", {}, "No events."));
  }

  #row(event) {
    const { kind, name } = event.involvedObject;
    return h("tr", { "data-key": Collection.key(event) },
      h("td", {}, age(timeOf(event))),
      !this.isOfOne && h("td", {}, `${kind} ${name}`),
      h("td.word", { class: event.type === "Warning" ? "bad" : "" }, event.reason, event.count > 1 && ` ×${event.count}`),
      h("td", {}, event.message));
  }

  close() {
    clearTimeout(this.timer);
    this.end();
  }
}
