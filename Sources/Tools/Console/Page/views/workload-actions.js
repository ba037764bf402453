// Scales, restarts, rolls back and deletes workloads, as kubectl does.
import { ask as request, get, merge, pathOf, remove } from "../lib/api.js";
import { h } from "../lib/dom.js";
import { age, count } from "../lib/format.js";
import { kinds } from "../model/workloads.js";
import { ask, say } from "./parts.js";

/** The object of a workload, for paths and access reviews; null if only its pods are known. */
export function targetOf({ kind, namespace, name, object }) {
  if (kind === "Pod") return { resource: "pods", namespace, name };
  return object.status ? { group: kinds[kind].group, resource: kinds[kind].resource, namespace, name } : null;
}

const pathTo = (one, subresource) => pathOf({ ...targetOf(one), subresource });
const setReplicas = (one, replicas) => merge(pathTo(one, "scale"), { spec: { replicas } });

export async function scale(one) {
  const old = one.wanted;
  const replicas = await ask(`Scale ${one.name}`, h("label.field", {}, h("span", {}, "Replicas"),
    h("input", { name: "replicas", type: "number", min: 0, max: 10000, required: true, value: old, autofocus: true })), {
    action: "Scale",
    act: async (form) => {
      const wanted = Number(form.get("replicas"));
      await setReplicas(one, wanted);
      return wanted;
    },
  });
  if (replicas !== undefined) say(
    `Scaled ${one.name} to ${count(replicas, "replica")}.`,
    () => setReplicas(one, old).catch((error) => say(error.message)),
  );
}

export async function restart(one) {
  const done = await ask(`Restart ${one.name}?`, h("p", {}, "Its pods are replaced according to its update strategy."), {
    action: "Restart",
    act: () => merge(
      pathTo(one),
      { spec: { template: { metadata: { annotations: { "kubectl.kubernetes.io/restartedAt": new Date().toISOString() } } } } },
    ),
  });
  if (done) say(`Restarting ${one.name}.`);
}

/** The earlier templates, newest first: {revision, created, images, apply()}. */
async function revisions(one) {
  const isDeployment = one.kind === "Deployment";
  const resource = isDeployment ? "replicasets" : "controllerrevisions";
  const { items } = await get(pathOf({ group: "apps", resource, namespace: one.namespace }));
  const isOwned = ({ metadata }) => (metadata.ownerReferences ?? []).some(({ uid }) => uid === one.object.metadata.uid);
  return items.filter(isOwned).map((item) => {
    const template = isDeployment ? item.spec.template : item.data.spec.template;
    return {
      revision: Number(isDeployment ? item.metadata.annotations?.["deployment.kubernetes.io/revision"] : item.revision),
      created: item.metadata.creationTimestamp,
      images: template.spec.containers.map(({ image }) => image),
      apply() {
        if (!isDeployment) return request(
          "PATCH",
          pathTo(one),
          item.data,
          { type: "application/strategic-merge-patch+json" },
        );
        const { "pod-template-hash": _, ...labels } = template.metadata.labels;
        const value = { ...template, metadata: { ...template.metadata, labels } };
        return request(
          "PATCH",
          pathTo(one),
          [{ op: "replace", path: "/spec/template", value }],
          { type: "application/json-patch+json" },
        );
      },
    };
  }).sort((a, b) => b.revision - a.revision);
}

export async function rollBack(one) {
  let earlier;
  try {
    earlier = (await revisions(one)).slice(1);
  } catch (error) {
    say(error.message);
    return;
  }
  if (!earlier.length) {
    say(`${one.name} has no earlier revision.`);
    return;
  }
  const done = await ask(`Roll back ${one.name}`, h("fieldset", {}, h("legend", {}, "Revision"),
    earlier.map(({ revision, created, images }, index) => h("label.choice", {}, h("input", { type: "radio", name: "revision", value: revision, checked: index === 0 }),
      h("span", {}, `revision ${revision}, ${age(created)} ago`, h("small", {}, images.join(", ")))))), {
    action: "Roll back",
    act: (form) => earlier.find(({ revision }) => revision === Number(form.get("revision"))).apply(),
  });
  if (done) say(`Rolling back ${one.name}.`);
}

export async function removeWorkload(one) {
  const text = one.pods.length > 1 ? `Its ${one.pods.length} pods are deleted too.` : "This cannot be undone.";
  const done = await ask(`Delete ${one.kind} ${one.name}?`, h("p", {}, text), {
    action: "Delete", kind: "danger", act: () => remove(pathTo(one), { propagationPolicy: "Background" }),
  });
  if (done) say(`Deleting ${one.name}.`);
}
