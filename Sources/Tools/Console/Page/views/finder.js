// Finds namespaces, nodes, pods, workloads and kinds by a part of their name.
import { h, render } from "../lib/dom.js";
import { link } from "../lib/router.js";
import { namespacesOf, resources } from "../model/discovery.js";

const resultsMax = 12;

/** Everything that can be found, as {text, kind, address}. */
function* candidates(application, kinds) {
  const { cluster } = application;
  for (const view of [...cluster.hasNodes ? ["nodes", "strategies"] : [], "workloads", "resources", "cluster"]) yield {
    text: view,
    kind: "view",
    address: link([view]),
  };
  for (const kind of kinds) yield {
    text: kind.resource,
    kind: kind.group || "core",
    address: link(["resources", kind.group || "core", kind.version, kind.resource]),
  };
  for (const namespace of namespacesOf(application)) yield {
    text: namespace,
    kind: "namespace",
    address: link(["resources"], { namespace }),
  };
  for (const node of cluster.knownNodes) yield {
    text: node.name,
    kind: "node",
    address: link(["nodes"], { node: node.name }),
  };
  const owners = new Set();
  for (const pod of cluster.pods.values()) {
    const owner = pod.owner && `${pod.namespace}/${pod.owner}`;
    if (owner && !owners.has(owner)) {
      owners.add(owner);
      yield {
        text: owner,
        kind: "workload",
        address: link(["workloads"], { find: pod.owner.split("/")[1], namespace: pod.namespace }),
      };
    }
  }
  for (const pod of cluster.pods.values()) yield {
    text: pod.key,
    kind: "pod",
    address: cluster.hasNodes ? link(["nodes"], { pod: pod.key }) : link(["pod", pod.namespace, pod.name]),
  };
}

/** The best results: those that begin with the words, then those that contain them. */
function found(words, application, kinds) {
  const parts = words.toLowerCase().split(/\s+/).filter(Boolean);
  const [first, other] = [[], []];
  for (const candidate of candidates(application, kinds)) {
    const text = candidate.text.toLowerCase();
    if (!parts.every((part) => text.includes(part))) continue;
    const isFirst = parts.length && (text.startsWith(parts[0]) || text.split("/").at(-1).startsWith(parts[0]));
    (isFirst ? first : other).push(candidate);
    if (first.length >= resultsMax) break;
  }
  return [...first, ...other].slice(0, resultsMax);
}

export function openFinder(application) {
  if (document.querySelector("dialog.finder")) return;
  let [selected, results, kinds] = [0, [], []];
  const list = h("ul", { role: "listbox", id: "finder-results", "aria-label": "Results" });
  const input = h("input", {
    type: "search",
    placeholder: "Pod, workload, node, namespace or resource",
    "aria-label": "Find",
    autocomplete: "off",
    spellcheck: "false",
    role: "combobox", "aria-expanded": "true", "aria-controls": "finder-results",
    oninput: () => { selected = 0; update(); },
    onkeydown: (event) => {
      const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
      if (step) {
        event.preventDefault();
        selected = Math.max(0, Math.min(results.length - 1, selected + step));
        update();
      } else if (event.key === "Enter" && results[selected]) {
        event.preventDefault();
        choose(results[selected]);
      }
    },
  });
  const dialog = h("dialog.finder", { "aria-label": "Find" }, input, list);
  const choose = ({ address }) => {
    dialog.close();
    location.hash = address;
  };
  const update = () => {
    results = found(input.value, application, kinds);
    render(list, results.map((result, index) => h("li", {
      role: "option", id: `finder-${index}`, "aria-selected": String(index === selected), onclick: () => choose(result),
    }, h("span", {}, result.text), h("small", {}, result.kind))),
    results.length === 0 && h("li.none", {}, "No matches."));
    input.setAttribute("aria-activedescendant", results.length ? `finder-${selected}` : "");
  };
  dialog.addEventListener("close", () => dialog.remove());
  dialog.addEventListener("click", (event) => { if (event.target === dialog) dialog.close(); });
  document.getElementById("layer").append(dialog);
  dialog.showModal();
  update();
  resources().then(
    (all) => { kinds = all; update(); },
    () => { /* Kinds can't be found without discovery; all else can. */ },
  );
}
