"""Operators with the bugs of public reports, each reduced to its mechanism, and with its correction."""

import contextlib
import time
import uuid

from small_operators import Object, Operator, RequestError
from waiting import eventually

POD = {"containers": [{"name": "main", "image": "main"}]}


def child(app: Object, name: str = "a", **fields: object) -> Object:
    owner = {"apiVersion": "example.com/v1", "kind": "App", "name": "a", "uid": app["metadata"]["uid"]}
    return {"metadata": {"name": name, "ownerReferences": [owner]}, **fields}


def workload(app: Object) -> Object:
    template = {"metadata": {"labels": {"app": "a"}}, "spec": POD}
    return child(app, spec={"replicas": 1, "selector": {"matchLabels": {"app": "a"}}, "template": template})


# Operators that never come to rest.


class Restless(Operator):
    """Creates a workload, and then keeps it as it wants it."""

    #: What the first lines of the report must have, besides the operator's name.
    symptom: str

    def reconcile(self, app: Object) -> None:
        [kind] = self.watched
        if not (found := self.cached(kind)):
            self.send("POST", kind, workload(app), accepted=409)
        elif self.adjust(found):
            self.send("PUT", f"{kind}/a", found)

    def adjust(self, found: Object) -> bool:
        raise NotImplementedError


class MapOrder(Restless):
    """stacklok/toolhive#5063"""

    watched, symptom = ("statefulsets",), ".env changes its order"

    def adjust(self, found: Object) -> bool:
        container = found["spec"]["template"]["spec"]["containers"][0]
        old, names = container.get("env"), sorted("ABCDEFGH", key=None if self.is_correct else lambda _: uuid.uuid4())
        container["env"] = [{"name": name} for name in names]
        return old != container["env"]


class ReplacedAnnotations(Restless):
    """paperclipinc/openclaw-operator#29"""

    watched, symptom = ("deployments",), "deployment.kubernetes.io/revision"

    def adjust(self, found: Object) -> bool:
        old = found["metadata"].get("annotations", {})
        found["metadata"]["annotations"] = (old if self.is_correct else {}) | {"team": "a"}
        return old != found["metadata"]["annotations"]


class AgainstAutoscaler(Restless):
    """apache/superset-kubernetes-operator#151"""

    watched, symptom = ("deployments",), ".spec.replicas alternates"

    def prepare(self) -> None:
        super().prepare()
        target = {"apiVersion": "apps/v1", "kind": "Deployment", "name": "a"}
        spec = {"scaleTargetRef": target, "minReplicas": 2, "maxReplicas": 2}
        self.test("POST", "horizontalpodautoscalers", {"metadata": {"name": "a"}, "spec": spec})

    def adjust(self, found: Object) -> bool:
        old, found["spec"]["replicas"] = found["spec"]["replicas"], 1
        return old != 1 and not self.is_correct


class RecreatedPod(Restless):
    """VirtusLab/jenkins-operator#4"""

    watched, symptom = ("pods",), "deleted"

    def reconcile(self, app: Object) -> None:
        if not (pod := self.cached("pods")):
            self.send("POST", "pods", child(app, spec=POD), accepted=409)
            return
        found, wanted = pod["spec"]["containers"][0], POD["containers"][0]
        if found["image"] != wanted["image"] if self.is_correct else found != wanted:
            self.send("DELETE", "pods/a", accepted=404)


class EmptyUpdates(Restless):
    """valkey-io/valkey-operator#317"""

    watched, symptom, requeue = ("deployments",), "changed nothing", 0.5

    def adjust(self, found: Object) -> bool:
        old, found["spec"]["template"]["spec"] = found["spec"]["template"]["spec"], POD
        return old["containers"][0]["image"] != "main" if self.is_correct else old != POD


class RejectedService(Restless):
    """Has no public report."""

    watched, symptom = ("services",), "was rejected with 422"

    def reconcile(self, app: Object) -> None:
        ports = [{"port": port, "name": f"p{port}" if self.is_correct else ""} for port in (80, 443)]
        if not self.cached("services"):
            self.send("POST", "services", child(app, spec={"ports": ports}), accepted=409)


class ImmutableClaims(Restless):
    """OT-CONTAINER-KIT/redis-operator#1321"""

    watched, symptom = ("statefulsets",), "was rejected with 422"

    def adjust(self, found: Object) -> bool:
        spec = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
        found["spec"]["volumeClaimTemplates"] = [{"metadata": {"name": "a", "annotations": {"a": "b"}}, "spec": spec}]
        return not self.is_correct


class TransitionTime(Restless):
    """Hostzero-GmbH/keycloak-operator#121. A reconcile takes a second, as if it called another server."""

    symptom = ".lastTransitionTime changes"

    def reconcile(self, app: Object) -> None:
        if not self.is_correct or "status" not in app:
            time.sleep(1)
            self.set_status(app, conditions=[{"type": "Ready", "lastTransitionTime": time.strftime("%FT%TZ")}])


class ErrorInStatus(Restless):
    """gravitational/teleport#34092"""

    symptom = ".status.conditions"

    def reconcile(self, app: Object) -> None:
        conditions = [{"type": "Valid", "status": "True"}, {"type": "Reconciled", "status": "False"}]
        for count in [2] if self.is_correct else [1, 2]:
            self.set_status(app, conditions=conditions[:count])
            app["status"] = {"conditions": conditions[:count]}


# Operators whose tests pass without faults.


class Finalizing(Operator):
    """Has a Secret that it must delete itself."""

    watched = ("secrets",)

    def reconcile(self, app: Object) -> None:
        if "deletionTimestamp" in app["metadata"]:
            self.clean_up()
            self.send("PATCH", "apps/a", {"metadata": {"finalizers": None}}, accepted=404)
        elif not app["metadata"].get("finalizers"):
            self.send("PATCH", "apps/a", {"metadata": {"finalizers": ["example.com/a"]}})
        elif not self.cached("secrets"):
            self.send("POST", "secrets", {"metadata": {"name": "a"}}, accepted=409)

    def clean_up(self) -> None:
        self.send("DELETE", "secrets/a", accepted=404)

    def act(self) -> None:
        self.test("DELETE", "apps/a")

    def holds(self) -> bool:
        return not self.stored("apps/a") and not self.stored("secrets")["items"]


class TrustedCache(Finalizing):
    """pingcap/tidb-operator#6532. The test deletes the App as soon as its Secret exists."""

    def prepare(self) -> None:
        super().prepare()
        eventually(lambda: self.stored("secrets/a"))
        self.test("DELETE", "apps/a")

    def act(self) -> None:
        pass

    def clean_up(self) -> None:
        if self.is_correct or self.cached("secrets"):
            super().clean_up()


class IgnoredCleanup(Finalizing):
    """openkube-hub/KubeUser#54"""

    def clean_up(self) -> None:
        with contextlib.suppress(*([] if self.is_correct else [RequestError])):
            super().clean_up()


class Resized(Operator):
    def act(self) -> None:
        self.test("PATCH", "apps/a", {"spec": {"size": 2}})


class TwoWrites(Resized):
    """rabbitmq/cluster-operator#782: after the first write, nothing shows that the second is due."""

    def reconcile(self, app: Object) -> None:
        data = {"size": str(app["spec"]["size"])}
        if not (found := self.send("GET", "configmaps/set", accepted=404)):
            self.send("POST", "configmaps", child(app, "claim", data=data), accepted=409)
            self.send("POST", "configmaps", child(app, "set", data=data))
        elif found["data"] != data:
            for name in ("claim", "set") if self.is_correct else ("set", "claim"):
                self.send("PATCH", f"configmaps/{name}", {"data": data})

    def holds(self) -> bool:
        return self.stored("configmaps/claim").get("data") == {"size": "2"}


class ReplacedPassword(Resized):
    """TryQuiet/quiet#3290, as an operator"""

    def reconcile(self, app: Object) -> None:
        with contextlib.suppress(*([] if self.is_correct else [RequestError])):
            if self.send("GET", "secrets/a", accepted=404):
                return
        secret = child(app, stringData={"password": str(uuid.uuid4())})
        if not self.send("POST", "secrets", secret, accepted=409):
            self.send("PUT", "secrets/a", secret)

    def act(self) -> None:
        self.password = eventually(lambda: self.stored("secrets/a"))["data"]
        super().act()

    def holds(self) -> bool:
        return self.stored("secrets/a")["data"] == self.password


class Reporting(Operator):
    def reconcile(self, app: Object) -> None:
        self.set_status(app, phase="Ready")

    def holds(self) -> bool:
        return self.stored("apps/a").get("status") == {"phase": "Ready"}


class IgnoredStatus(Reporting):
    """maistra/istio-operator#203"""

    def reconcile(self, app: Object) -> None:
        with contextlib.suppress(*([] if self.is_correct else [RequestError])):
            super().reconcile(app)


class AfterPod(Operator):
    """Deletes a pod's Secret when the pod is gone."""

    watched, is_due = ("pods",), False

    def prepare(self) -> None:
        eventually(lambda: self.stored("serviceaccounts/default"))
        self.test("POST", "pods", {"metadata": {"name": "a"}, "spec": POD})
        self.test("POST", "secrets", {"metadata": {"name": "a"}})
        super().prepare()

    def reconcile(self, app: Object) -> None:
        if self.is_due:
            self.send("DELETE", "secrets/a", accepted=404)

    def act(self) -> None:
        eventually(lambda: self.cached("pods"))
        self.test("DELETE", "pods/a")

    def holds(self) -> bool:
        return not self.stored("secrets/a")


class UnseenTermination(AfterPod):
    """instaclustr/cassandra-operator#398"""

    def on_event(self, kind: str, found: Object) -> None:
        self.is_due |= "deletionTimestamp" in found["metadata"]

    def on_deletion(self, kind: str, name: str, *, is_tombstone: bool) -> None:
        self.is_due |= self.is_correct


class DroppedTombstone(AfterPod):
    """kubefleet-dev/kubefleet#899"""

    def on_deletion(self, kind: str, name: str, *, is_tombstone: bool) -> None:
        self.is_due |= self.is_correct or not is_tombstone


class ReusedObject(Reporting):
    """operator-framework/helm-operator-plugins#378: the retry finds its own edit, and sends nothing."""

    def reconcile(self, app: Object) -> None:
        try:
            super().reconcile(app)
        except RequestError:
            super().reconcile(app if self.is_correct else app | {"status": {"phase": "Ready"}})


class AbortedForever(Reporting):
    """Altinity/clickhouse-operator#2026"""

    phase = None

    def reconcile(self, app: Object) -> None:
        try:
            if not self.phase and not self.send("GET", "configmaps/a", accepted=404):
                self.send("POST", "configmaps", child(app))
            self.phase = self.phase or "Ready"
        except RequestError:
            if self.is_correct:
                raise
            self.phase = "Aborted"
        self.set_status(app, phase=self.phase)


class ThrottledStart(Reporting):
    """operator-framework/java-operator-sdk#2526"""

    repeats_429 = False

    def on_informer_error(self, kind: str, error: Exception) -> None:
        if error.args[:1] == (429,) and kind not in self.caches and not self.is_correct:
            self.stopped.set()


class ExistingPodIsFatal(Reporting):
    """grpc/test-infra#105"""

    watched, phase = ("pods",), "Ready"

    def reconcile(self, app: Object) -> None:
        is_there = self.cached("pods") or self.send("POST", "pods", child(app, spec=POD), accepted=409)
        if not is_there and not self.is_correct:
            self.phase = "Errored"
        self.set_status(app, phase=self.phase)


class SurplusPods(Operator):
    """ray-project/kuberay#715"""

    watched = ("pods",)

    def reconcile(self, app: Object) -> None:
        if not self.caches["pods"] and not (self.is_correct and self.send("GET", "pods")["items"]):
            self.send("POST", "pods", child(app, str(uuid.uuid4()), spec=POD))
        self.set_status(app, phase="Ready")

    def holds(self) -> bool:
        return len(self.stored("pods")["items"]) == 1


class LostLease(Resized):
    """minio/operator#2458: hangs after an outage that outlasts its lease, here ten renewals."""

    requeue, failures = 1, 0

    def reconcile(self, app: Object) -> None:
        if self.failures >= 10 and not self.is_correct:
            return
        self.failures += 1
        if not self.send("PATCH", "leases/a", {"spec": {"holderIdentity": "a"}}, accepted=404):
            self.send("POST", "leases", child(app))
        self.failures = 0
        self.set_status(app, size=app["spec"]["size"])

    def holds(self) -> bool:
        return self.stored("apps/a").get("status") == {"size": 2}


class TimeTravel(Resized):
    """elastic/cloud-on-k8s#4956: would scale down if a list returned an older App than it has seen."""

    watched, has_deleted = ("secrets",), False

    def reconcile(self, app: Object) -> None:
        size = (self.send("GET", "apps/a") if self.is_correct else app)["spec"]["size"]
        if size == 2 and not self.cached("secrets"):
            self.send("POST", "secrets", child(app), accepted=409)
        elif size == 1 and self.cached("secrets"):
            self.has_deleted = True
            self.send("DELETE", "secrets/a", accepted=404)

    def holds(self) -> bool:
        return bool(self.stored("secrets/a")) and not self.has_deleted


#: The tools were designed for these.
KNOWN = [
    *(MapOrder, ReplacedAnnotations, AgainstAutoscaler, RecreatedPod, EmptyUpdates, RejectedService, TrustedCache),
    *(TwoWrites, IgnoredCleanup, ReplacedPassword, IgnoredStatus, UnseenTermination, DroppedTombstone),
]
#: These give the manual's figure.
OTHERS = [
    *(ImmutableClaims, TransitionTime, ErrorInStatus, ReusedObject, AbortedForever, ThrottledStart),
    *(ExistingPodIsFatal, SurplusPods, LostLease, TimeTravel),
]
