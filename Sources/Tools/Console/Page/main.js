// Starts the page: the header, the connection, and the view that the address names.
import { send } from "./lib/api.js";
import { connection, onConnection } from "./lib/connection.js";
import { h, render } from "./lib/dom.js";
import { Collection, follow, setHome } from "./lib/follow.js";
import { sentence } from "./lib/format.js";
import { go, link, route } from "./lib/router.js";
import { Cluster } from "./model/cluster.js";
import { Rights } from "./model/rights.js";
import { openFinder } from "./views/finder.js";
import { confirmDiscard, failed } from "./views/parts.js";

/** The views by the first part of their address. Each is loaded when it is needed. */
const views = {
  nodes: { title: "Nodes", needsNodes: true, load: () => import("./views/nodes.js") },
  strategies: { title: "Strategies", needsNodes: true, load: () => import("./views/strategies.js") },
  workloads: { title: "Workloads", load: () => import("./views/workloads.js") },
  resources: { title: "Resources", load: () => import("./views/resources.js") },
  cluster: { title: "Cluster", load: () => import("./views/cluster.js") },
  pod: { load: () => import("./views/pod.js") },
  object: { load: () => import("./views/object.js") },
};

const main = document.getElementById("main");
const application = { about: null, rights: null, cluster: new Cluster(), namespaces: new Collection(refresh) };
/** Where the browser keeps the namespace that a restricted user has entered. */
const namespaceMemory = "martlet-namespace";
let [shown, turns] = [null, 0];
let refreshFrame = null;

/** The views in the header, without those that the user may not see. */
const offeredViews = () => Object.keys(views)
  .filter((name) => views[name].title && !(views[name].needsNodes && application.cluster.refusals.nodes));

function currentView() {
  const [name] = route().parts;
  return Object.hasOwn(views, name) ? name : offeredViews()[0];
}

/** Shows the view again after a change of the permissions or namespaces, once for any number of changes. */
function refresh() {
  refreshFrame ??= requestAnimationFrame(() => {
    refreshFrame = null;
    if (shown?.address === location.hash) shown.view.update(route());
  });
}

function header() {
  const current = currentView();
  const { about } = application;
  render(document.getElementById("header"),
    h(
      "a.brand",
      { href: "#/", "aria-label": "Martlet" },
      h("img", { src: "/martlet.svg", alt: "", width: 26, height: 26 }),
      h("span", {}, "Martlet"),
    ),
    h("nav", { "aria-label": "Views" }, offeredViews().map((name) =>
      h("a", { href: link([name]), "aria-current": name === current ? "page" : null }, views[name].title))),
    h(
      "button.find",
      { onclick: () => openFinder(application), "aria-keyshortcuts": "/ Control+K" },
      h("span", {}, "Find"),
      h("kbd", {}, "/"),
    ),
    about && h(
      "span.context",
      { title: `context ${about.context}` },
      about.server,
      about.readOnly && h("span.chip", {}, "read-only"),
    ));
}

function banner() {
  const { state, error, limit } = connection();
  render(document.getElementById("banner"),
    state === "lost" && h("p.lost", {}, h("strong", {}, "This page may be out of date. "), sentence(error.message), " Retrying…"),
    limit && h("form.limited", { onsubmit: switchNamespace },
      h("label.field", {}, h("span", {}, "You may not list all namespaces. Showing"),
        h("input", { name: "namespace", value: limit, required: true, "aria-label": "Namespace" })),
      h("button", {}, "Switch")));
}

function switchNamespace(event) {
  event.preventDefault();
  sessionStorage.setItem(namespaceMemory, event.target.elements.namespace.value.trim());
  location.reload();
}

/** Goes back to the view with unsaved changes, and leaves it only if the user agrees. */
async function confirmLeaving() {
  const wanted = location.hash;
  history.replaceState(null, "", shown.address);
  if (!await confirmDiscard()) return;
  shown.view.close();
  shown = null;
  location.hash = wanted;
}

async function show() {
  for (const dialog of document.querySelectorAll("dialog[open]")) dialog.close();
  if (shown?.view.hasUnsavedChanges?.() && shown.address !== location.hash) return confirmLeaving();
  turns += 1;
  const turn = turns;
  header();
  const { parts } = route();
  const name = currentView();
  if (shown?.name === name) {
    shown.address = location.hash;
    return shown.view.update(route());
  }
  shown?.view.close();
  shown = null;
  const module = await views[name].load();
  // The address may have changed while the view was loaded.
  if (turn !== turns) return undefined;
  main.replaceChildren();
  main.className = name;
  document.title = `${views[name].title ?? parts.at(-1)} · Martlet`;
  shown = { name, address: location.hash, view: module.open(main, application) };
  return shown.view.update(route());
}

addEventListener("hashchange", show);
addEventListener("keydown", (event) => {
  const isTyping = event.target.closest?.("input, textarea, select, [contenteditable], .terminal");
  const isFind = (event.key === "k" && (event.ctrlKey || event.metaKey)) || (event.key === "/" && !isTyping);
  const numbered = offeredViews()[event.key - 1];
  if (isFind) {
    event.preventDefault();
    openFinder(application);
  } else if (!isTyping && !event.ctrlKey && !event.metaKey && !event.altKey && numbered) {
    go([numbered]);
  }
});
addEventListener("beforeunload", (event) => {
  if (shown?.view.hasUnsavedChanges?.()) event.preventDefault();
});
onConnection(banner);
let viewCount = offeredViews().length;
application.cluster.onChange(() => {
  if (viewCount === offeredViews().length) return;
  viewCount = offeredViews().length;
  show();
});
// The address after # is a view's, so this link can't be followed.
document.querySelector(".skip").onclick = (event) => {
  event.preventDefault();
  main.focus();
};

try {
  application.about = await (await send("GET", "/console")).json();
  application.rights = new Rights(application.about.readOnly, refresh);
  setHome(sessionStorage.getItem(namespaceMemory) ?? application.about.namespace);
  application.cluster.start();
  follow("/api/v1/namespaces", application.namespaces, { fields: "metadata(name,resourceVersion)" });
  await show();
} catch (error) {
  header();
  main.replaceChildren(h("div.page", {}, h("h1", {}, "Cannot show the cluster"), failed(error)));
}
