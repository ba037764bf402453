// A copy of a resource that follows the cluster: a list, then a watch from its revision on.
import { get } from "./api.js";
import { forget, limitTo, report } from "./connection.js";
import { openLines } from "./stream.js";

const pageSize = 2000;
const pauseMax = 5_000;

/** The namespace that is shown of resources that the user may not list everywhere: that of the kubeconfig. */
let home = "default";
export const setHome = (namespace) => { home = namespace || "default"; };
export const homeNamespace = () => home;

/** /api/v1/pods → /api/v1/namespaces/shop/pods */
const within = (path, namespace) => path.replace(/\/([^/]+)$/, `/namespaces/${encodeURIComponent(namespace)}/$1`);

/** Follows a resource until the returned function is called.
 *
 * @param path of the resource, as /api/v1/pods
 * @param sink {begin(), put(object), remove(object), end()}: objects that are not put between `begin` and `end` are gone
 * @param options fields: those of the objects that are needed; query: more parameters, as a labelSelector; isTable: whether
 * the objects are rows of the server's table, {metadata, cells}, whose columns `sink.columns` gets; max: the number of
 * objects after which the list ends, without a watch; isEverywhere: whether the path names all namespaces, so that one of
 * them is better than nothing */
export function follow(
  path, sink, { fields = "", query = {}, isTable = false, max = Infinity, isEverywhere = false } = {},
) {
  const accept = isTable ? "application/json;as=Table;v=v1;g=meta.k8s.io,application/json" : undefined;
  const id = Symbol(path);
  let place = path;
  const abort = new AbortController();
  let [revision, pause, timer, close, isMissing] = ["", 0, 0, null, false];

  const address = (parameters) => {
    const all = new URLSearchParams({ ...query, ...parameters });
    if (fields) all.set("console-fields", fields);
    if (isTable && parameters.watch) all.set("console-accept", accept);
    return `${place}?${all.toString().replaceAll("+", "%20")}`;
  };

  async function list() {
    if (!isMissing) report(id, "loading");
    sink.begin();
    const ask = (token) => get(
      address({ limit: pageSize, ...(token && { continue: token }) }),
      { signal: abort.signal, accept },
    );
    let [token, size, next] = ["", 0, ask("")];
    do {
      const page = await next;
      const { continue: more = "", remainingItemCount: rest = 0 } = page.metadata;
      const objects = page.items ?? (page.rows ?? []).map(rowOf);
      size += objects.length;
      token = more;
      revision = page.metadata.resourceVersion;
      // The server makes the next page while this one is read.
      if (token && size < max) next = ask(token);
      if (page.columnDefinitions) sink.columns(page.columnDefinitions);
      for (const object of objects) sink.put(object);
      sink.progress?.(size / (size + rest));
    } while (token && size < max);
    sink.end(Boolean(token));
    isMissing = false;
    report(id, "live");
    return !token;
  }

  function watch() {
    let isAlive = false;
    const parameters = { watch: "true", allowWatchBookmarks: "true", resourceVersion: revision };
    close = openLines(address(parameters), (lines) => {
      if (!lines.length) report(id, "live");
      isAlive ||= lines.length > 0;
      pause = 0;
      for (const line of lines) if (line) receive(JSON.parse(line));
    }, (error) => {
      close = null;
      if (error) retry(error);
      else timer = setTimeout(start, isAlive ? 0 : 1000);
    });
  }

  function receive({ type, object: sent }) {
    const object = sent.rows ? rowOf(sent.rows[0]) : sent;
    if (type === "ERROR") {
      // 410: the history up to here was given up, so a new list is needed.
      revision = "";
      return;
    }
    revision = object.metadata.resourceVersion ?? revision;
    if (type === "DELETED") sink.remove(object);
    else if (type !== "BOOKMARK") sink.put(object);
  }

  function retry(error) {
    if (error.name === "AbortError") return;
    if (error.code === 410) revision = "";
    if (error.code === 403 && isEverywhere && place === path) {
      place = within(path, home);
      limitTo(id, home);
      sink.limited?.(home);
      start();
      return;
    }
    if (error.code === 403) sink.refused?.(error);
    if (error.code === 404) {
      // The cluster does not serve this resource, and may do so later.
      isMissing = true;
      forget(id);
      sink.missing?.(error);
      timer = setTimeout(start, pauseMax);
      return;
    }
    pause = Math.min(pause ? pause * 2 : 500, pauseMax);
    report(id, error.code === 403 ? "refused" : "lost", error);
    timer = setTimeout(start, error.code === 403 ? pauseMax : pause);
  }

  async function start() {
    try {
      const isWhole = revision ? true : await list();
      if (isWhole && !abort.signal.aborted) watch();
    } catch (error) {
      revision = "";
      retry(error);
    }
  }

  start();
  return () => {
    abort.abort();
    clearTimeout(timer);
    close?.();
    forget(id);
  };
}

/** A row of a table, as an object with metadata. */
const rowOf = ({ cells, object }) => ({ metadata: object.metadata, cells });

/** A sink that keeps objects by their key, and calls `changed` after changes. */
export class Collection {
  constructor(changed, convert = (object) => object) {
    Object.assign(this, { items: new Map(), changed, convert, seen: null, isComplete: false, error: null });
  }

  static key({ metadata }) {
    return metadata.namespace ? `${metadata.namespace}/${metadata.name}` : metadata.name;
  }

  begin() {
    this.seen = new Set();
  }

  /** The user may not list the resource. */
  refused(error) {
    this.error = error;
    this.changed();
  }

  /** The cluster does not serve the resource. */
  missing(error) {
    this.refused(error);
  }

  put(object) {
    const key = Collection.key(object);
    this.seen?.add(key);
    this.items.set(key, this.convert(object));
    this.changed();
  }

  remove(object) {
    this.items.delete(Collection.key(object));
    this.changed();
  }

  end(hasMore) {
    for (const key of this.items.keys()) if (!this.seen.has(key)) this.items.delete(key);
    this.seen = null;
    this.hasMore = hasMore;
    this.isComplete = true;
    this.error = null;
    this.changed();
  }
}
