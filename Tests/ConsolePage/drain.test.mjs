import assert from "node:assert/strict";
import test from "node:test";
import { pod } from "./support/objects.mjs";
import { load } from "./support/page.mjs";

const { evictable, lossesOf, replacementsOf } = await load("model/drain.js");

const cache = pod("cache", { owner: "StatefulSet/cache" });
cache.spec.volumes = [{ emptyDir: {} }];
const evicted = evictable([
  pod("web", { owner: "ReplicaSet/web" }),
  cache,
  pod("debug"),
  pod("logs", { owner: "DaemonSet/logs" }),
  pod("etcd", { annotations: { "kubernetes.io/config.mirror": "" } }),
  pod("report", { owner: "Job/report", status: { phase: "Succeeded" } }),
]);

test("DaemonSet pods, static pods and finished pods stay", () => {
  assert.deepEqual(evicted.map(({ metadata }) => metadata.name), ["web", "cache", "debug"]);
});

test("pods without a controller and local data are lost", () => {
  assert.deepEqual(lossesOf(evicted), { unmanaged: ["shop/debug"], withLocalData: ["shop/cache"] });
});

test("only pods that are evicted and recreated count in the forecast", () => {
  const [web, full, ...others] = [["web", "b"], ["cache"], ["debug", "b"], ["pending-anyway"]]
    .map(([name, node]) => ({ namespace: "shop", name, node }));
  assert.deepEqual(replacementsOf(evicted, [web, full, ...others]), { scheduled: [web], pending: [full] });
});
