// Any resource, in the table that the server makes of it.
import { pathOf } from "../lib/api.js";
import { h, render } from "../lib/dom.js";
import { Collection, follow, homeNamespace } from "../lib/follow.js";
import { age, collator, count } from "../lib/format.js";
import { link, route, setParameters } from "../lib/router.js";
import { toneOf } from "../model/cells.js";
import { namespacesOf, resources } from "../model/discovery.js";
import { busy, failed, search, select, table } from "./parts.js";

const objectsMax = 5000;
const rowsMax = 500;

class Rows extends Collection {
  columns(definitions) {
    this.definitions = definitions;
  }
}

export function open(main, application) {
  const { rights } = application;
  const root = h("div.page.wide");
  main.append(root);
  let [kinds, problem, rows, end, shown, timer] = [null, null, null, () => {}, "", null];
  resources().then((all) => { kinds = all; update(); }, (error) => { problem = error; update(); });

  const schedule = () => { timer ??= setTimeout(() => { timer = null; update(); }, 100); };

  /** Follows what the address names. */
  function select_(kind, { namespace, labels }) {
    const path = pathOf({ ...kind, namespace: kind.namespaced ? namespace : undefined });
    if (shown === `${path} ${labels}`) return;
    end();
    shown = `${path} ${labels}`;
    rows = new Rows(schedule);
    end = follow(path, rows, { isTable: true, max: objectsMax, isEverywhere: kind.namespaced && !namespace, query: labels ? { labelSelector: labels } : {} });
  }

  function list(current) {
    const find = (route().parameters.kind ?? "").toLowerCase();
    const groups = new Map();
    for (const kind of kinds) {
      if (!`${kind.resource} ${kind.kind} ${kind.group} ${kind.shortNames.join(" ")}`.toLowerCase().includes(find)) continue;
      groups.set(kind.group, [...groups.get(kind.group) ?? [], kind]);
    }
    return h("nav.kinds", { "aria-label": "Kinds" },
      h(
        "input",
        {
          type: "search",
          value: route().parameters.kind ?? "",
          placeholder: "Filter",
          "aria-label": "Filter resources",
          oninput: (event) => setParameters({ kind: event.target.value }),
        },
      ),
      [...groups].map(([group, members]) => h("section", { "data-key": group || "core" },
        h("h3", {}, group || "core"), members.map((kind) => h("a", {
        "data-key": kind.resource,
        href: link(
          ["resources", kind.group || "core", kind.version, kind.resource],
          { namespace: route().parameters.namespace },
        ),
        "aria-current": kind === current ? "page" : null,
      }, kind.resource)))));
  }

  function objects(kind) {
    const { parameters } = route();
    if (rows.error) return failed(rows.error);
    if (!rows.isComplete) return busy(`Loading ${kind.resource}…`);
    const columns = (rows.definitions ?? []).map((column, index) => ({ ...column, index }))
      .filter((column) => !column.priority || parameters.wide);
    const hasNamespaces = kind.namespaced && !parameters.namespace;
    const find = (parameters.find ?? "").toLowerCase();
    let items = [...rows.items.values()].filter(({ metadata }) => metadata.name.toLowerCase().includes(find));
    const [sortName, isDown] = (parameters.sort ?? "").split(":");
    const column = columns.find(({ name }) => name === sortName);
    const value = column
      ? ({ cells, metadata }) => (column.name === "Age" ? -new Date(metadata.creationTimestamp) : cells[column.index] ?? "")
      : null;
    const byName = (a, b) => collator.compare(
      a.metadata.namespace ?? "",
      b.metadata.namespace ?? "",
    ) || collator.compare(a.metadata.name, b.metadata.name);
    items = items.sort(value ? (a, b) => compare(value(a), value(b)) * (isDown ? -1 : 1) || byName(a, b) : byName);
    const cell = (item, { name, index }) => {
      if (index === 0) return h(
        "th",
        { scope: "row" },
        h("a", { href: addressOf(kind, item.metadata) }, item.metadata.name),
      );
      return h(
        "td",
        { class: typeof item.cells[index] === "number" ? "number" : toneOf(name, item.cells[index]) },
        name === "Age" ? age(item.metadata.creationTimestamp) : String(item.cells[index] ?? ""),
      );
    };
    const title = ({ name, description }) => {
      const isSorted = name === sortName;
      const next = isSorted && !isDown ? `${name}:down` : name;
      return h("th", { scope: "col", title: description, "aria-sort": isSorted && (isDown ? "descending" : "ascending") },
        h("button.quiet", { onclick: () => setParameters({ sort: next }) }, name, isSorted && (isDown ? " ↓" : " ↑")));
    };
    return [
      table(kind.resource, [hasNamespaces && "Namespace", ...columns.map(title)].filter(Boolean),
        items.slice(0, rowsMax).map((item) => h("tr", { "data-key": Collection.key(item) },
          hasNamespaces && h("td", {}, item.metadata.namespace), columns.map((one) => cell(item, one))))),
      !items.length && h(
        "p.hint",
        {},
        rows.items.size
          ? "No names match."
          : `No ${kind.resource} found${parameters.namespace ? ` in ${parameters.namespace}` : ""}.`,
      ),
      items.length > rowsMax && h(
        "p.hint",
        {},
        `${count(items.length - rowsMax, "more row")}. Filter by namespace, labels or name to see them.`,
      ),
      rows.hasMore && h(
        "p.hint",
        {},
        `Showing the first ${objectsMax.toLocaleString("en")} objects, without live updates.`,
      ),
    ];
  }

  function update() {
    if (!kinds) return render(root, problem ? failed(problem) : busy("Loading API resources…"));
    const { parts: [, group, version, resource], parameters } = route();
    const name = resource ?? "pods";
    const kind = kinds.find((one) => one.resource === name && (one.group || "core") === (group ?? "core"));
    if (!kind) return render(
      root,
      h(
        "div.columns",
        {},
        list(null),
        h("section", {}, h("h1", {}, name), h("p.hint", {}, "The cluster does not serve this resource.")),
      ),
    );
    select_({ ...kind, version: version ?? kind.version }, parameters);
    const home = parameters.namespace || homeNamespace();
    const namespaces = [...new Set([...namespacesOf(application), home])].sort();
    const target = { group: kind.group, resource: kind.resource, namespace: kind.namespaced ? home : undefined };
    return render(root, h("div.columns", {}, list(kind), h("section.objects", {},
      h(
        "div.title",
        {},
        h("h1", {}, kind.resource),
        h("p.hint", {}, rows.isComplete && count(rows.items.size, "object")),
        kind.verbs.includes("create") && rights.may("create", target) && h(
          "a.button",
          { href: link(
            ["object", kind.group || "core", kind.version, kind.resource],
            { new: target.namespace ?? "yes" },
          ) },
          "Create…",
        )),
      h(
        "div.controls",
        {},
        kind.namespaced && select(
          "Namespace",
          [["", "all"], ...namespaces.map((one) => [one, one])],
          parameters.namespace ?? "",
          (value) => setParameters({ namespace: value }),
        ),
        search("Name", parameters.find, { oninput: (event) => setParameters({ find: event.target.value }) }),
        search("Labels", parameters.labels, {
          placeholder: "app=web",
          onchange: (event) => setParameters({ labels: event.target.value }),
        }),
        h(
          "button",
          {
            "aria-pressed": String(Boolean(parameters.wide)),
            onclick: () => setParameters({ wide: parameters.wide ? "" : "yes" }),
          },
          "All columns",
        )),
      objects(kind))));
  }

  return {
    update,
    close() {
      clearTimeout(timer);
      end();
    },
  };
}

const compare = (a, b) => (typeof a === "number" && typeof b === "number" ? a - b : collator.compare(String(a), String(b)));

function addressOf(kind, { namespace, name }) {
  if (kind.resource === "pods" && !kind.group) return link(["pod", namespace, name]);
  return link(["object", kind.group || "core", kind.version, kind.resource, namespace ?? "", name]);
}
