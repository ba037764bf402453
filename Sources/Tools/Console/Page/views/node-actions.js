// Cordons and drains nodes, as kubectl does.
import { ApiError, create, get, merge, pathOf } from "../lib/api.js";
import { h } from "../lib/dom.js";
import { count } from "../lib/format.js";
import { evictable, lossesOf, replacementsOf } from "../model/drain.js";
import { simulate } from "../model/simulation.js";
import { ask, failed, say } from "./parts.js";

const nodePath = (name) => pathOf({ resource: "nodes", name });

export async function cordon(node, isCordoned) {
  try {
    await merge(nodePath(node.name), { spec: { unschedulable: isCordoned || null } });
    say(
      isCordoned ? `Cordoned ${node.name}.` : `Uncordoned ${node.name}.`,
      () => cordon(node, !isCordoned),
    );
  } catch (error) {
    ask(`${node.name} was not changed`, failed(error), { action: null });
  }
}

/** What the scheduler expects of a drain, in a sentence. */
async function forecast(node, evicted) {
  try {
    const { pods = [] } = await simulate({ drain: [node.name] });
    const { scheduled, pending } = replacementsOf(evicted, pods);
    return [
      scheduled.length > 0 && h("p", {}, `${count(scheduled.length, "pod")} would be rescheduled on other nodes.`),
      pending.length > 0 && h("p.bad", {}, `${count(pending.length, "pod")} would fit on no other node: `,
        pending.slice(0, 5).map(({ name, message }) => `${name} (${message})`).join("; ")),
    ];
  } catch (error) {
    return h("p.hint", {}, `No forecast is available: ${error.message}`);
  }
}

async function podsToEvict(node) {
  const { items } = await get(`/api/v1/pods?fieldSelector=${encodeURIComponent(`spec.nodeName=${node.name}`)}`);
  return evictable(items);
}

export async function drain(node) {
  let reviewed;
  try {
    reviewed = await podsToEvict(node);
  } catch (error) {
    ask(`Cannot drain ${node.name}`, failed(error), { action: null });
    return;
  }
  const { unmanaged, withLocalData } = lossesOf(reviewed);
  const progress = h("p", { role: "status" });
  const result = await ask(`Drain ${node.name}?`, [
    h("p", {}, `This cordons the node and evicts ${count(reviewed.length, "pod")}. DaemonSet pods and static pods stay.`),
    reviewed.length > 0 && await forecast(node, reviewed),
    unmanaged.length > 0 && h("p.bad", {}, `These pods have no controller, and will not be recreated: ${unmanaged.join(", ")}`),
    withLocalData.length > 0 && h("p.bad", {}, `These pods lose their emptyDir data: ${withLocalData.join(", ")}`),
    progress,
  ].flat(), {
    action: "Drain", kind: "danger",
    act: async () => {
      await merge(nodePath(node.name), { spec: { unschedulable: true } });
      // Pods may have arrived while the dialog was open. They are evicted too, unless that loses something.
      const pods = await podsToEvict(node);
      const known = new Set(reviewed.map(({ metadata }) => metadata.uid));
      const [surprise] = Object.values(lossesOf(pods.filter(({ metadata }) => !known.has(metadata.uid)))).flat();
      if (surprise) throw new ApiError(0, `${surprise} has arrived since the review. The node is cordoned; start the drain again.`);
      for (const [index, { metadata }] of pods.entries()) {
        await evict(metadata, (reason) => { progress.textContent = `Waiting to evict ${metadata.name}: ${reason}`; });
        progress.textContent = `${index + 1} of ${pods.length} evicted`;
      }
      return `Evicted ${count(pods.length, "pod")} from ${node.name}.`;
    },
  });
  if (result) say(result);
}

/** Evicts a pod, and tries again while its disruption budget forbids it. */
async function evict(pod, wait) {
  const path = pathOf({ resource: "pods", namespace: pod.namespace, name: pod.name, subresource: "eviction" });
  const body = { apiVersion: "policy/v1", kind: "Eviction", metadata: { namespace: pod.namespace, name: pod.name } };
  while (document.querySelector("dialog[open]")) {
    try {
      await create(path, body);
      return;
    } catch (error) {
      if (error.code === 404) return;
      if (error.code !== 429) throw error;
      wait(error.message);
      await new Promise((resolve) => { setTimeout(resolve, 2000); });
    }
  }
  throw new ApiError(0, "The drain was stopped. The node stays cordoned.");
}
