// Asks the scheduler what a change would do, and where a pod fits. Nothing is changed.
import { pathOf, send } from "../lib/api.js";

const group = "scheduling.martlet.dev";

/** Returns the status of the object in the response. If the cluster has no such resource, or the user may not use it,
 * the console computes the status from the cluster's objects, and it has `isLocal`. */
async function statusOf(method, target, options) {
  const path = pathOf({ group, ...target });
  try {
    return (await (await send(method, `/cluster${path}`, options)).json()).status;
  } catch (error) {
    if (error.code !== 403 && error.code !== 404) throw error;
  }
  const query = new URLSearchParams(target.name ? { namespace: target.namespace, name: target.name } : {});
  const { status, unreadable } = await (await send(method, `/local/${target.resource}?${query}`, options)).json();
  return { ...status, unreadable, isLocal: true };
}

/** @param spec as of a SchedulingSimulation
 * @returns its status */
export function simulate(spec) {
  const body = { apiVersion: `${group}/v1`, kind: "SchedulingSimulation", spec };
  return statusOf("POST", { resource: "schedulingsimulations" }, { body });
}

/** @returns the status of the pod's PodPlacement */
export const explain = ({ namespace, name }, signal) => statusOf("GET", { resource: "podplacements", namespace, name }, { signal });
