// One object: its summary, its events and its YAML.
import { pathOf, remove } from "../lib/api.js";
import { h, render } from "../lib/dom.js";
import { go, link, route } from "../lib/router.js";
import { resources } from "../model/discovery.js";
import { Editor } from "./editor.js";
import { Events } from "./events.js";
import { ask, busy, failed, say } from "./parts.js";
import { summaryOf } from "./summary.js";

export function open(main, { about, rights }) {
  const root = h("div.page.wide");
  main.append(root);
  let [shown, editor, events] = ["", null, null];

  async function start(parts, creation) {
    const [group, version, resource] = parts;
    const [namespace, name] = parts.length > 4 ? parts.slice(3) : [undefined, parts[3]];
    const kind = (await resources()).find((one) => one.resource === resource && (one.group || "core") === group);
    if (!kind) throw new Error(`The cluster does not serve ${resource}.`);
    const place = { group: kind.group, version, resource };
    const apiVersion = kind.group ? `${kind.group}/${version}` : version;
    events?.close();
    editor = null;
    if (creation) {
      const home = kind.namespaced ? creation : undefined;
      editor = new Editor({ ...kind, version }, { method: "POST", path: pathOf({ ...place, namespace: home }) }, {
        isReadOnly: about.readOnly,
        saved: () => { say("Created."); go(["resources", group, version, resource], { namespace: home }); },
      });
      editor.begin(`apiVersion: ${apiVersion}\nkind: ${kind.kind}\nmetadata:\n  name: \n${home ? `  namespace: ${home}\n` : ""}`);
      return render(root, h("h1", {}, `New ${kind.kind}`), editor.element);
    }
    const path = pathOf({ ...place, namespace, name });
    const address = shown;
    const [mayUpdate, mayDelete] = await Promise.all(["update", "delete"]
      .map((verb) => kind.verbs.includes(verb) && rights.ask(verb, { group: kind.group, resource, namespace, name })));
    if (address !== shown) return undefined;
    const summary = h("div.summary", { "data-own": "true" });
    const summarize = () => summaryOf(path).then((parts) => render(summary, parts), (error) => render(summary, failed(error)));
    editor = new Editor({ ...kind, version }, { method: "PUT", path }, {
      isReadOnly: !mayUpdate,
      saved: () => { say("Applied."); summarize(); return editor.load(); },
    });
    const yaml = h("div", { "data-own": "true" });
    const showYAML = () => { render(yaml, editor.element); editor.load(); };
    events = new Events({ name, namespace, kind: kind.kind });
    render(root,
      h(
        "p",
        {},
        h("a", { href: link(["resources", group, version, resource], { namespace }) }, kind.resource),
        namespace && ` in ${namespace}`,
      ),
      h(
        "div.title",
        {},
        h("h1", {}, name),
        mayDelete && h(
          "button",
          { onclick: () => removeObject(kind, path, name) },
          "Delete…",
        ),
      ),
      summary, h("h2", {}, "Events"), events.element, h("h2", {}, "YAML"), yaml);
    if (resource === "secrets" && !kind.group) render(yaml, h("button", { onclick: showYAML }, "Reveal the Secret's data"));
    else showYAML();
    return summarize();
  }

  async function removeObject(kind, path, name) {
    const done = await ask(
      `Delete ${kind.kind} ${name}?`,
      h("p", {}, "This cannot be undone."),
      { action: "Delete", kind: "danger", act: () => remove(path) },
    );
    if (!done) return;
    editor = null;
    say(`Deleting ${name}.`);
    history.back();
  }

  return {
    update() {
      const { parts, parameters } = route();
      if (shown === `${parts} ${parameters.new}`) return;
      shown = `${parts} ${parameters.new}`;
      render(root, busy("Loading…"));
      start(parts.slice(1), parameters.new).catch((error) => render(root, failed(error)));
    },
    hasUnsavedChanges: () => editor?.hasUnsavedChanges,
    close() {
      shown = "";
      events?.close();
    },
  };
}
