// Deployments and the other kinds that make pods, with how far they are.
import { Collection, follow } from "../lib/follow.js";
import { count } from "../lib/format.js";
import { isFinished, makerOf } from "./pod.js";

const metadata = "metadata(name,namespace,uid,resourceVersion,creationTimestamp,generation,ownerReferences(kind,name,controller))";

/** The kinds, with the fields that are read, and how many pods are wanted, ready and of the newest template. */
export const kinds = {
  Deployment: {
    group: "apps", resource: "deployments", canScale: true, canRestart: true,
    fields: "spec(replicas,paused),status(observedGeneration,readyReplicas,updatedReplicas,replicas,"
      + "conditions(type,status,reason,message))",
    progress: ({ spec, status }) => [spec.replicas ?? 1, status.readyReplicas ?? 0, status.updatedReplicas ?? 0],
  },
  StatefulSet: {
    group: "apps", resource: "statefulsets", canScale: true, canRestart: true,
    fields: "spec(replicas),status(observedGeneration,readyReplicas,updatedReplicas,currentRevision,updateRevision)",
    progress: ({ spec, status }) => [spec.replicas ?? 1, status.readyReplicas ?? 0,
      status.currentRevision === status.updateRevision ? spec.replicas ?? 1 : status.updatedReplicas ?? 0],
  },
  DaemonSet: {
    group: "apps", resource: "daemonsets", canRestart: true,
    fields: "status(observedGeneration,desiredNumberScheduled,numberReady,updatedNumberScheduled)",
    progress: ({ status }) => [
      status.desiredNumberScheduled ?? 0,
      status.numberReady ?? 0,
      status.updatedNumberScheduled ?? 0,
    ],
  },
  Job: {
    group: "batch", resource: "jobs",
    fields: "spec(completions,parallelism,suspend),status(succeeded,failed,active,conditions(type,status,reason,message))",
    progress: ({ spec, status }) => [spec.completions ?? 1, status.succeeded ?? 0, spec.completions ?? 1],
  },
  CronJob: {
    group: "batch", resource: "cronjobs",
    fields: "spec(schedule,suspend),status(lastScheduleTime,lastSuccessfulTime)", progress: () => null,
  },
};

export class Workloads {
  /** @param cluster whose pods are counted */
  constructor(cluster, changed) {
    this.cluster = cluster;
    this.collections = new Map();
    this.ends = Object.entries(kinds).map(([kind, { group, resource, fields }]) => {
      const collection = new Collection(changed);
      this.collections.set(kind, collection);
      return follow(`/apis/${group}/v1/${resource}`, collection, { fields: `${metadata},${fields}`, isEverywhere: true });
    });
  }

  close() {
    for (const end of this.ends) end();
  }

  /** Whether each list has been read, or cannot be read. */
  get isComplete() {
    return Boolean(this.cluster.hasPods || this.cluster.refusals.pods)
      && [...this.collections.values()].every(({ isComplete, error }) => isComplete || error);
  }

  /** The resources that cannot be listed: [{resource, error}]. */
  get unreadable() {
    return [
      { resource: "pods", error: this.cluster.refusals.pods },
      ...[...this.collections].map(([kind, { error }]) => ({ resource: kinds[kind].resource, error })),
    ].filter(({ error }) => error);
  }

  /** All workloads, with their pods: those of a CronJob through its Jobs, and pods without a controller by themselves.
   * A controller of another kind, such as an operator's, is known only through its pods. */
  all() {
    const workloads = new Map();
    const parents = new Map();
    for (const [kind, { items }] of this.collections) {
      for (const object of items.values()) {
        const key = `${object.metadata.namespace}/${kind}/${object.metadata.name}`;
        const maker = makerOf(object.metadata);
        workloads.set(key, workload(key, kind, object, maker));
      }
    }
    for (const job of workloads.values()) {
      const parent = job.kind === "Job" && workloads.get(`${job.namespace}/${job.maker}`);
      if (parent?.kind !== "CronJob") continue;
      parents.set(job.key, parent);
      workloads.delete(job.key);
      const created = job.object.metadata.creationTimestamp;
      if (!parent.lastJob || parent.lastJob.metadata.creationTimestamp < created) parent.lastJob = job.object;
    }
    for (const pod of this.cluster.pods.values()) {
      const key = `${pod.namespace}/${pod.owner || `Pod/${pod.name}`}`;
      if (!workloads.has(key) && !parents.has(key)) {
        const [, kind, name] = key.split("/");
        workloads.set(key, workload(key, kind, { metadata: { namespace: pod.namespace, name } }, ""));
      }
      (workloads.get(key) ?? parents.get(key)).pods.push(pod);
    }
    for (const one of workloads.values()) judge(one, this.cluster.hasPods);
    return [...workloads.values()];
  }
}

function workload(key, kind, object, maker) {
  const { namespace, name } = object.metadata;
  const [wanted, ready, updated] = (object.status && kinds[kind]?.progress(object)) ?? [null, null, null];
  return { key, kind, namespace, name, object, maker, wanted, ready, updated, pods: [], problems: [], messages: [], restarts: 0 };
}

/** Finds what is wrong with a workload. */
function judge(one, hasPods) {
  const problems = new Set();
  const isBatch = one.kind === "Job" || one.kind === "CronJob";
  for (const pod of one.pods) {
    one.restarts += pod.restarts;
    // A Job retries failed pods, and has a condition when it gives up.
    if (pod.problem && !(isBatch && pod.phase === "Failed")) problems.add(pod.problem);
  }
  for (const { type, status, reason, message } of (one.lastJob ?? one.object).status?.conditions ?? []) {
    if (status !== { Progressing: "False", Failed: "True", ReplicaFailure: "True" }[type]) continue;
    problems.add(reason || type);
    if (message) one.messages.push(message);
  }
  const shortfall = problems.size ? "" : shortfallOf(one, hasPods);
  one.problems = shortfall ? [shortfall] : [...problems];
}

/** What a workload lacks, if neither its pods nor its conditions give a reason; empty if it lacks nothing. */
function shortfallOf({ kind, object, lastJob, wanted, ready, pods }, hasPods) {
  const active = pods.filter((pod) => !isFinished(pod) && !pod.isEnding);
  if (kind === "Job" || kind === "CronJob") {
    const { spec, status } = lastJob ?? (kind === "Job" ? object : {});
    const isIdle = spec?.suspend || spec?.parallelism === 0 || status?.conditions?.some((one) => one.status === "True");
    return status && !isIdle && !status.active ? "No active pods" : "";
  }
  if (wanted === null) {
    const unready = active.filter((pod) => pod.ready < pod.containers).length;
    return unready ? `${count(unready, "pod")} not ready` : "";
  }
  if (ready >= wanted) return (object.status.observedGeneration ?? 0) < object.metadata.generation ? "Not reconciled yet" : "";
  return hasPods && active.length === ready
    ? `${count(wanted - ready, "pod")} not created`
    : `${count(wanted - ready, "pod")} not ready`;
}

/** The health of workloads in a sentence. */
export function healthOf(workloads) {
  if (!workloads.length) return "";
  const troubled = workloads.filter(({ problems }) => problems.length).length;
  const all = count(workloads.length, "workload");
  if (troubled) return `${troubled} of ${all} ${troubled === 1 ? "needs" : "need"} attention.`;
  const updating = workloads.filter(({ wanted, updated }) => updated < wanted).length;
  return updating ? `${all}, ${updating} with an unfinished rollout.` : `${all}, no problems.`;
}
