import assert from "node:assert/strict";
import test from "node:test";
import { metadataOf, pod } from "./support/objects.mjs";
import { openPage } from "./support/page.mjs";

const object = (name, { spec = {}, status = {}, ...metadata } = {}) => (
  { metadata: metadataOf(name, metadata), spec, status }
);

/** @param lists the objects of each resource, by its plural name */
async function open(lists, pods = []) {
  const page = openPage();
  const { healthOf, Workloads } = await page.import("model/workloads.js");
  const { podOf } = await page.import("model/pod.js");
  const cluster = { hasPods: true, refusals: {}, pods: new Map(pods.map(podOf).map((one) => [one.key, one])) };
  const workloads = new Workloads(cluster, () => {});
  for (const request of page.requests) {
    assert.equal(workloads.isComplete, false);
    const list = lists[request.path.split("/").at(-1)] ?? [];
    await (list === "forbidden" ? request.respondStatus(403) : request.respondList(list));
  }
  assert.equal(workloads.isComplete, true);
  return { page, workloads, all: workloads.all(), health: healthOf(workloads.all()) };
}

const podNames = (all) => Object.fromEntries(all.map(({ key, pods }) => [key, pods.map(({ name }) => name)]));

for (const [name, resource, fields, expected] of [
  ["a new Deployment wants one replica", "deployments", {}, [1, 0, 0]],
  ["a Deployment may be scaled to zero", "deployments", { spec: { replicas: 0 } }, [0, 0, 0]],
  ["a Deployment in a rollout", "deployments",
    { spec: { replicas: 3 }, status: { readyReplicas: 2, updatedReplicas: 1 } }, [3, 2, 1]],
  ["a StatefulSet at its update revision is up to date", "statefulsets",
    { spec: { replicas: 3 }, status: { readyReplicas: 2, currentRevision: "a", updateRevision: "a" } }, [3, 2, 3]],
  ["a StatefulSet in a rollout", "statefulsets",
    { spec: { replicas: 3 }, status: { updatedReplicas: 1, currentRevision: "a", updateRevision: "b" } }, [3, 0, 1]],
  ["a DaemonSet counts nodes", "daemonsets",
    { status: { desiredNumberScheduled: 5, numberReady: 4, updatedNumberScheduled: 3 } }, [5, 4, 3]],
  ["a Job counts completions", "jobs", { spec: { completions: 4 }, status: { succeeded: 1 } }, [4, 1, 4]],
  ["a CronJob has no counts", "cronjobs", {}, [null, null, null]],
]) {
  test(`wanted, ready and updated pods: ${name}`, async () => {
    const { all: [{ wanted, ready, updated }] } = await open({ [resource]: [object("web", fields)] });
    assert.deepEqual([wanted, ready, updated], expected);
  });
}

test("pods belong to the top-level workload in their namespace", async () => {
  const { all } = await open({
    deployments: [object("web"), object("web", { namespace: "other" })],
    cronjobs: [object("backup")],
    jobs: [object("backup-1", { owner: "CronJob/backup" }), object("once")],
  }, [
    pod("web-1", { owner: "ReplicaSet/web-5d9c7b6f48" }),
    pod("backup-1-x", { owner: "Job/backup-1" }),
    pod("once-x", { owner: "Job/once" }),
    pod("debug"),
  ]);
  assert.deepEqual(podNames(all), {
    "shop/Deployment/web": ["web-1"],
    "other/Deployment/web": [],
    "shop/CronJob/backup": ["backup-1-x"],
    "shop/Job/once": ["once-x"],
    "shop/Pod/debug": ["debug"],
  });
});

test("problems come from pods and from conditions, each once", async () => {
  const status = { containerStatuses: [{ restartCount: 2, state: { waiting: { reason: "CrashLoopBackOff" } } }] };
  const conditions = [
    { type: "Progressing", status: "False", reason: "ProgressDeadlineExceeded" },
    { type: "Available", status: "True", reason: "MinimumReplicasAvailable" },
    { type: "ReplicaFailure", status: "True" },
  ];
  const { all: [{ problems, restarts }] } = await open(
    { deployments: [object("web", { status: { conditions } })] },
    ["x", "y"].map((name) => pod(name, { owner: "ReplicaSet/web-5d9c7b6f48", status })),
  );
  assert.deepEqual([problems, restarts], [["CrashLoopBackOff", "ProgressDeadlineExceeded", "ReplicaFailure"], 4]);
});

test("a failed pod of an earlier run is not a problem of the CronJob", async () => {
  const { all: [{ problems }] } = await open(
    { cronjobs: [object("backup")], jobs: [object("backup-1", { owner: "CronJob/backup", status: { active: 1 } })] },
    [pod("x", { owner: "Job/backup-1", status: { phase: "Failed" } })],
  );
  assert.deepEqual(problems, []);
});

const replica = (name, status) => pod(name, { owner: "StatefulSet/db", status });
const ready = { containerStatuses: [{ ready: true }] };
const failure = { conditions: [{ type: "Failed", status: "True", reason: "BackoffLimitExceeded" }] };
const success = { conditions: [{ type: "Complete", status: "True" }] };
const run = (name, creationTimestamp, status) => object(name, { owner: "CronJob/backup", creationTimestamp, status });

for (const [name, lists, pods, expected] of [
  ["pods that are rejected at creation", { statefulsets: [object("db", { spec: { replicas: 3 } })] }, [], ["3 pods not created"]],
  ["pods that run and are not ready", { statefulsets: [object("db", { spec: { replicas: 2 }, status: { readyReplicas: 1 } })] },
    [replica("db-0", ready), replica("db-1")], ["1 pod not ready"]],
  ["a DaemonSet that no controller has seen", { daemonsets: [object("logs", { generation: 1 })] }, [], ["Not reconciled yet"]],
  ["a Job without pods", { jobs: [object("once")] }, [], ["No active pods"]],
  ["a suspended Job", { jobs: [object("once", { spec: { suspend: true } })] }, [], []],
  ["a Job that succeeded on a retry", { jobs: [object("once", { status: success })] },
    [pod("x", { owner: "Job/once", status: { phase: "Failed" } })], []],
  ["a CronJob whose last run failed", { cronjobs: [object("backup")], jobs: [run("b", "02", failure), run("a", "01", success)] },
    [], ["BackoffLimitExceeded"]],
  ["a CronJob whose last run succeeded", { cronjobs: [object("backup")], jobs: [run("b", "02", success), run("a", "01", failure)] },
    [], []],
  ["the pod of an operator", {}, [pod("x", { owner: "Kafka/events", node: "" })], ["Pending"]],
  ["a pod without a controller that is not ready", {}, [pod("x")], ["1 pod not ready"]],
  ["all replicas ready", { statefulsets: [object("db", { status: { readyReplicas: 1 } })] }, [replica("db-0", ready)], []],
]) {
  test(`health: ${name}`, async () => {
    const { all: [{ problems }], health } = await open(lists, pods);
    assert.deepEqual(problems, expected);
    assert.equal(health, expected.length ? "1 of 1 workload needs attention." : "1 workload, no problems.");
  });
}

test("a kind that is forbidden is named, and does not hide the others", async () => {
  const { workloads, all } = await open({ cronjobs: "forbidden", deployments: [object("web")] });
  assert.deepEqual([workloads.unreadable.map(({ resource }) => resource), all.length], [["cronjobs"], 1]);
});

test("close ends the watch of every kind", async () => {
  const { page, workloads } = await open({});
  workloads.close();
  assert.deepEqual(page.sockets.map(({ isClosed }) => isClosed), Array(5).fill(true));
});
