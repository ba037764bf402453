// The resources that the cluster serves.
import { get } from "../lib/api.js";

/** The groups that people need most, before all others. */
const first = ["", "apps", "batch", "networking.k8s.io", "autoscaling", "storage.k8s.io", "rbac.authorization.k8s.io"];

let known = null;

/** All resources that can be listed, in their preferred version: {group, version, resource, kind, namespaced, verbs, ...}. */
export function resources() {
  known ??= load().catch((error) => {
    known = null;
    throw error;
  });
  return known;
}

/** Forgets what is served, for new custom resources. */
export const rediscover = () => { known = null; };

const aggregated = { accept: "application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList,application/json" };

async function load() {
  const [core, groups] = await Promise.all([get("/api", aggregated), get("/apis", aggregated)]);
  const all = [];
  for (const { metadata, versions } of [...core.items ?? [], ...groups.items ?? []]) {
    const seen = new Set();
    for (const { version, resources: served = [] } of versions) {
      for (const entry of served) {
        // The first version is the preferred one.
        if (!entry.verbs.includes("list") || seen.has(entry.resource)) continue;
        seen.add(entry.resource);
        all.push({
          group: metadata?.name ?? "", version, resource: entry.resource, kind: entry.responseKind.kind,
          namespaced: entry.scope === "Namespaced", verbs: entry.verbs, shortNames: entry.shortNames ?? [],
          subresources: (entry.subresources ?? []).map(({ subresource }) => subresource),
        });
      }
    }
  }
  const place = (group) => (first.includes(group) ? first.indexOf(group) : first.length);
  const compare = (a, b) => (a < b ? -1 : a > b ? 1 : 0);
  return all.sort((a, b) =>
    place(a.group) - place(b.group) || compare(a.group, b.group) || compare(a.resource, b.resource));
}

/** The names of all namespaces; for a user who may not list them, those of the known pods. */
export function namespacesOf({ namespaces, cluster }) {
  if (namespaces.isComplete) return [...namespaces.items.keys()];
  return [...new Set([...cluster.pods.values()].map((pod) => pod.namespace))];
}

/** The resource of a kind: resourceOf("apps/v1", "Deployment"). */
export async function resourceOf(apiVersion, kind) {
  const [version, group = ""] = apiVersion.split("/").reverse();
  const all = await resources();
  const same = all.find((entry) => entry.kind === kind && entry.group === group);
  return same && { ...same, version };
}
