// Loads the page's modules with a fake browser, in which the test controls the network and the timers.
import assert from "node:assert/strict";
import { register } from "node:module";

register("./loader.mjs", import.meta.url);

let pageCount = 0;

/** Resolves when all promise callbacks that are ready have run. */
export const settle = () => new Promise((resolve) => setImmediate(resolve));

/** A call of `fetch` that waits for the test's response. */
class FakeRequest {
  constructor(address, { method, headers, body, signal }) {
    const url = new URL(address, "http://console.test");
    Object.assign(this, { address, method, headers, body, path: url.pathname });
    this.query = Object.fromEntries(url.searchParams);
    this.response = new Promise((resolve, reject) => Object.assign(this, { resolve, reject }));
    signal?.addEventListener("abort", () => this.reject(signal.reason));
  }

  get json() {
    return JSON.parse(this.body);
  }

  respond(body, status = 200) {
    const text = typeof body === "string" ? body : JSON.stringify(body);
    this.resolve({ ok: status < 300, status, text: async () => text, json: async () => JSON.parse(text) });
    return settle();
  }

  respondList(items, metadata = {}) {
    return this.respond({ items, metadata: { resourceVersion: "10", ...metadata } });
  }

  respondStatus(code, message = `status ${code}`) {
    return this.respond({ kind: "Status", code, message }, code);
  }

  disconnect() {
    this.reject(new TypeError("Failed to fetch"));
    return settle();
  }
}

class FakeSocket {
  constructor(url, protocols) {
    Object.assign(this, { url, protocols, path: url.pathname, isClosed: false });
    this.query = Object.fromEntries(url.searchParams);
  }

  close() {
    this.isClosed = true;
  }

  /** Delivers a binary message, given as a string or as bytes. */
  deliver(content) {
    this.onmessage?.({ data: Uint8Array.from(Buffer.from(content)).buffer });
  }

  deliverEvent(type, object) {
    this.deliver(`${JSON.stringify({ type, object })}\n`);
  }

  /** Ends the stream as the console does when the API server rejects it. */
  rejectWith(code, message = `status ${code}`) {
    this.onmessage?.({ data: JSON.stringify({ kind: "Status", code, message }) });
    return this.end();
  }

  end(code = 1000) {
    this.onclose?.({ code });
    return settle();
  }
}

class Page {
  id = ++pageCount;
  requests = [];
  sockets = [];
  timers = new Set();
  frames = [];
  events = [];

  /** Imports a module of the page. Modules share their state with the other modules of this page only. */
  import(path) {
    return import(new URL(`../../../Sources/Tools/Console/Page/${path}?page=${this.id}`, import.meta.url));
  }

  /** Removes and returns the oldest request. */
  takeRequest() {
    assert.ok(this.requests.length, "no request was sent");
    return this.requests.shift();
  }

  /** Removes and returns the oldest WebSocket. */
  takeSocket() {
    assert.ok(this.sockets.length, "no WebSocket was opened");
    return this.sockets.shift();
  }

  /** Fires the only timer, and returns its delay in milliseconds. */
  async fireTimer() {
    assert.equal(this.timers.size, 1);
    const [timer] = this.timers;
    if (!timer.repeats) this.timers.delete(timer);
    timer.callback();
    await settle();
    return timer.delay;
  }

  drawFrame() {
    for (const callback of this.frames.splice(0)) callback();
  }

  addTimer(callback, delay, repeats) {
    const timer = { callback, delay, repeats };
    this.timers.add(timer);
    return timer;
  }
}

/** Replaces the browser's globals with those of a new page. `storage` has the contents of localStorage. */
export function openPage({ address = "http://console.test:8001/?key=secret", storage = new Map() } = {}) {
  const page = new Page();
  const location = new URL(address);
  const append = (list, item) => {
    list.push(item);
    return item;
  };
  const globals = {
    location,
    history: { replaceState: (_state, _title, url) => { location.href = new URL(url, location).href; } },
    localStorage: {
      getItem: (name) => storage.get(name) ?? null,
      setItem: (name, value) => storage.set(name, String(value)),
      removeItem: (name) => storage.delete(name),
    },
    fetch: (path, options) => append(page.requests, new FakeRequest(path, options)).response,
    WebSocket: function (url, protocols) { return append(page.sockets, new FakeSocket(url, protocols)); },
    setTimeout: (callback, delay) => page.addTimer(callback, delay, false),
    setInterval: (callback, delay) => page.addTimer(callback, delay, true),
    clearTimeout: (timer) => page.timers.delete(timer),
    requestAnimationFrame: (callback) => page.frames.push(callback),
    HashChangeEvent: Event,
    dispatchEvent: (event) => page.events.push(event.type),
  };
  for (const [name, value] of Object.entries(globals)) {
    Object.defineProperty(globalThis, name, { value, configurable: true, writable: true });
  }
  return page;
}

/** Imports a module into a new page. */
export const load = (path) => openPage().import(path);
