// The control plane: members of the store, requests, events, and a backup.
import { get, send } from "../lib/api.js";
import { h, render, svg } from "../lib/dom.js";
import { bytes, short } from "../lib/format.js";
import { requestCounts } from "../model/metrics.js";
import { Events } from "./events.js";
import { chip, facts, failed, say, table } from "./parts.js";

const interval = 5000;
const pointsMax = 120;

function memberRow({ id, name, leader, voter, heard, behind, peer }) {
  const state = heard === false ? chip("unreachable", "bad") : behind ? `${behind} entries behind` : "up to date";
  return h("tr", { "data-key": id },
    h("th", { scope: "row" }, name),
    h("td", {}, leader ? "leader" : voter ? "voter" : "learner"),
    h("td", {}, state),
    h("td", {}, peer));
}

export function open(main, { about }) {
  const root = h("div.page");
  main.append(root);
  const events = new Events({}, 50);
  const state = { version: null, store: null, storeError: null, rates: [], metricsError: null, last: null };

  async function refresh() {
    const [version, store, metrics] = await Promise.allSettled([
      get("/version"),
      get("/martlet/store/status"),
      send("GET", "/cluster/metrics", { accept: "text/plain" }).then((response) => response.text()),
    ]);
    state.version = version.value ?? state.version;
    [state.store, state.storeError] = [store.value ?? state.store, store.reason];
    state.metricsError = metrics.reason;
    if (metrics.value) {
      const now = { time: performance.now(), ...requestCounts(metrics.value) };
      const { last } = state;
      if (last && now.all >= last.all) {
        const seconds = (now.time - last.time) / 1000;
        state.rates.push({ all: (now.all - last.all) / seconds, failed: (now.failed - last.failed) / seconds });
        if (state.rates.length > pointsMax) state.rates.shift();
      }
      state.last = now;
    }
    show();
  }

  function requests() {
    if (state.metricsError?.code === 403) return h("p.hint", {}, "You may not read the API server's /metrics.");
    if (state.metricsError) return failed(state.metricsError);
    const last = state.rates.at(-1);
    if (!last) return h("p.hint", {}, "Measuring…");
    const most = Math.max(1, ...state.rates.map(({ all }) => all));
    const point = (value, index) => `${(index / (pointsMax - 1)) * 600},${98 - (value / most) * 94}`;
    const line = (name) => state.rates.map((rate, index) => point(rate[name], index)).join(" ");
    return [h("p", {}, `${short(last.all)} per second`, last.failed > 0 && h("span.bad", {}, `, ${short(last.failed)} failed`)),
      svg(
        "svg",
        {
          viewBox: "0 0 600 100",
          class: "chart",
          role: "img",
          "aria-label": `Requests in the last ten minutes, at most ${short(most)} per second`,
        },
        svg("polyline", { points: line("all"), fill: "none", stroke: "currentColor", "stroke-width": 2 }),
        svg("polyline", { points: line("failed"), class: "failures", fill: "none", "stroke-width": 2 }))];
  }

  function store() {
    if (state.storeError) {
      const { code, message } = state.storeError;
      const reasons = { 403: "You may not read the store's status.", 404: "The store's status is available only on Martlet." };
      return h("p.hint", {}, reasons[code] ?? message);
    }
    if (!state.store) return null;
    const { members = [], logBytes, revision } = state.store;
    return [
      facts([["Size", bytes(logBytes)], ["Revision", revision.toLocaleString("en")]]),
      members.length > 0
        ? table("Members", ["Member", "Role", "Status", "Address"], members.map(memberRow))
        : h("p.hint", {}, "Single-member store."),
      h("div.buttons", {}, h("button", { onclick: backup }, "Download a backup")),
    ];
  }

  async function backup() {
    say("Creating the backup…");
    try {
      const response = await send("GET", "/cluster/martlet/store/snapshot", { accept: "application/octet-stream" });
      const file = h(
        "a",
        {
          href: URL.createObjectURL(await response.blob()),
          download: `martlet-${new Date().toISOString().slice(0, 16).replace(":", "")}.snap`,
        },
      );
      file.click();
      setTimeout(() => URL.revokeObjectURL(file.href), 60_000);
    } catch (error) {
      say(error.message);
    }
  }

  function show() {
    render(root, h("h1", {}, "Cluster"),
      facts([
        ["Server", about.server],
        ["Context", about.context],
        ["Kubernetes", state.version?.gitVersion],
        ["Console", about.version],
      ]),
      h("h2", {}, "Store"), store(), h("h2", {}, "Requests"), requests(), h("h2", {}, "Recent events"), events.element);
  }

  show();
  refresh();
  const timer = setInterval(() => { if (!document.hidden) refresh(); }, interval);
  return {
    update: show,
    close() {
      clearInterval(timer);
      events.close();
    },
  };
}
