"""Builds copies of a story on Kubernetes or Martlet, with mocks of their neighbors, and records what happens."""

import base64
import collections
import contextlib
import http.client
import http.server
import json
import pathlib
import socket
import ssl
import threading
import time
from collections.abc import Callable, Iterator

from drain_stories import BARE_POD, CUSTOM, DEPLOYMENT, JOB, PRIMARY, STATEFUL_SET, Story, Workload
from moving import START_DELAY, TERMINATION_DELAY, Object, is_ready
from plane import make_key_and_certificate
from upstream import CONTROLLERS, SCHEDULER, SERVER, MixedCluster
from waiting import eventually

ADMISSION = "/apis/admissionregistration.k8s.io/v1"
GROUPS = {
    "deployments": "apps/v1", "statefulsets": "apps/v1", "daemonsets": "apps/v1", "replicasets": "apps/v1",
    "jobs": "batch/v1", "caches": "example.com/v1", "poddisruptionbudgets": "policy/v1",
    "horizontalpodautoscalers": "autoscaling/v2", "endpointslices": "discovery.k8s.io/v1",
}
STRATEGIES = {
    "surge": {},
    "no-surge": {"rollingUpdate": {"maxSurge": 0, "maxUnavailable": 1}},
    "recreate": {"type": "Recreate"},
}
ATTACHMENTS = "/apis/storage.k8s.io/v1/volumeattachments"
HOSTNAME = "kubernetes.io/hostname"
ZONE = "topology.kubernetes.io/zone"
MOVER = "scheduling.martlet.dev/mover"
READY = "simulated.martlet.dev/ready"
SIDECAR = "proxy"
USER_ID = 1000680000
NODE_MILLICORES = 4000
POD_MILLICORES = 100


def name_of(one: Object) -> str:
    return one["metadata"]["name"]


def app_of(pod: Object) -> str | None:
    return pod["metadata"].get("labels", {}).get("app")


def is_terminating(pod: Object) -> bool:
    return "deletionTimestamp" in pod["metadata"]


def is_serving(pod: Object) -> bool:
    return is_ready(pod) and not is_terminating(pod)


def is_unschedulable(pod: Object) -> bool:
    return any(one.get("reason") == "Unschedulable" for one in pod["status"].get("conditions", []))


def is_moving(pod: Object) -> bool:
    owners = pod["metadata"].get("ownerReferences", [])
    has_deployment = any(owner["kind"] == DEPLOYMENT and owner.get("controller") for owner in owners)
    return not is_terminating(pod) and (has_deployment or MOVER in pod["metadata"].get("labels", {}))


def has_sidecar(pod: Object) -> bool:
    return any(container["name"] == SIDECAR for container in pod["spec"]["containers"])


def matches(selector: dict[str, str], pod: Object) -> bool:
    return selector.items() <= pod["metadata"].get("labels", {}).items()


class Webhook(http.server.BaseHTTPRequestHandler):
    """Passes each request to the copy that has its namespace."""

    protocol_version = "HTTP/1.1"

    def do_POST(self) -> None:
        review = json.loads(self.rfile.read(int(self.headers["content-length"])))
        request = review.pop("request")
        self.server.resources.add(request.get("subResource", "pods"))
        copy = self.server.copies.get(request["namespace"])
        fields = {}
        if copy:
            fields = copy.admit_eviction(request) if "subResource" in request else copy.admit_pod(request)
        body = json.dumps(review | {"response": {"uid": request["uid"], "allowed": True, **(fields or {})}}).encode()
        self.send_response(503 if fields is None else 200)
        self.send_header("content-type", "application/json")
        self.send_header("content-length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *words: object) -> None:
        pass


class Site:
    """The control plane that all copies share."""

    def __init__(self, folder: pathlib.Path, stack: contextlib.ExitStack, maker: str) -> None:
        self.copies: dict[str, Copy] = {}
        self.kubeconfig = folder / "admin.conf"
        self.cluster = MixedCluster(folder)
        stack.callback(self.cluster.close)
        self.cluster.use(SERVER, maker)
        # There is no metrics server, so a copy writes the status of its HorizontalPodAutoscalers.
        self.cluster.use(CONTROLLERS, maker, "--controllers=-horizontal-pod-autoscaler-controller",
                         "--kube-api-qps=200", "--kube-api-burst=200")
        (folder / "scheduler.json").write_text(json.dumps({
            "apiVersion": "kubescheduler.config.k8s.io/v1", "kind": "KubeSchedulerConfiguration",
            "clientConnection": {"kubeconfig": str(folder / "scheduler.conf")}, "podMaxBackoffSeconds": 1,
            "profiles": [{"schedulerName": "default-scheduler"}, {"schedulerName": "other"}],
        }))
        (folder / "scheduler.json").chmod(0o644)
        # No event makes it retry a pod whose affinity was to a deleted pod, and the default is five minutes.
        retry = "--pod-max-in-unschedulable-pods-duration=5s"
        self.cluster.use(SCHEDULER, maker, f"--config={folder}/scheduler.json", retry)
        self.add_custom_resource()
        self.add_policy()
        self.add_webhooks(folder, stack)

    def add_custom_resource(self) -> None:
        version = {"name": "v1", "served": True, "storage": True, "schema": {"openAPIV3Schema": {"type": "object"}}}
        names = {"kind": CUSTOM, "plural": "caches"}
        spec = {"group": "example.com", "scope": "Namespaced", "names": names, "versions": [version]}
        definition = {"metadata": {"name": "caches.example.com"}, "spec": spec}
        self.cluster.must("POST", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", definition)
        eventually(lambda: self.cluster.get("/apis/example.com/v1/caches"))

    def add_policy(self) -> None:
        """It applies to the namespaces that have the label node-name=forbidden."""
        metadata = {"name": "no-node-name"}
        validation = {"expression": "!has(object.spec.nodeName)", "message": "pods must not name their node"}
        policy = {"matchConstraints": {"resourceRules": [creation_of("pods")]}, "validations": [validation]}
        self.cluster.must("POST", f"{ADMISSION}/validatingadmissionpolicies", {"metadata": metadata, "spec": policy})
        namespaces = {"namespaceSelector": {"matchLabels": {"node-name": "forbidden"}}}
        spec = {"policyName": "no-node-name", "validationActions": ["Deny"], "matchResources": namespaces}
        binding = {"metadata": metadata, "spec": spec}
        self.cluster.must("POST", f"{ADMISSION}/validatingadmissionpolicybindings", binding)

    def add_webhooks(self, folder: pathlib.Path, stack: contextlib.ExitStack) -> None:
        key, certificate = make_key_and_certificate(folder, "webhook")
        server = stack.enter_context(http.server.ThreadingHTTPServer(("127.0.0.1", 0), Webhook))
        server.copies = self.copies
        server.resources = set()
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(certificate, key)
        server.socket = context.wrap_socket(server.socket, server_side=True, do_handshake_on_connect=False)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        stack.callback(server.shutdown)
        authority = base64.b64encode(certificate.read_bytes()).decode()
        for kind, resource in (("mutating", "pods"), ("validating", "pods/eviction")):
            webhook = {
                "name": "mock.example.com", "rules": [creation_of(resource)], "admissionReviewVersions": ["v1"],
                "clientConfig": {"url": f"https://127.0.0.1:{server.server_port}/", "caBundle": authority},
                "sideEffects": "None", "failurePolicy": "Ignore", "timeoutSeconds": 30,
            }
            configuration = {"metadata": {"name": "mock"}, "webhooks": [webhook]}
            self.cluster.must("POST", f"{ADMISSION}/{kind}webhookconfigurations", configuration)

        def are_called() -> bool:
            self.try_pod("default")
            self.try_eviction("default", "probe")
            return server.resources == {"pods", "eviction"}

        eventually(are_called)

    def try_pod(self, namespace: str) -> str:
        """The response to a dry run for a pod that names its node."""
        spec = {"nodeName": "probe", "containers": [{"name": "main", "image": "main"}]}
        path = f"/api/v1/namespaces/{namespace}/pods?dryRun=All"
        return str(self.cluster.request("POST", path, {"metadata": {"name": "probe"}, "spec": spec})[1])

    def try_eviction(self, namespace: str, pod: str) -> str:
        eviction = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": pod}}
        path = f"/api/v1/namespaces/{namespace}/pods/{pod}/eviction?dryRun=All"
        return str(self.cluster.request("POST", path, eviction)[1])


def creation_of(resource: str) -> Object:
    return {"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": [resource]}


class Watch:
    """A separate client, which keeps every state of one collection. The collection is empty at first."""

    def __init__(self, cluster: MixedCluster, path: str) -> None:
        #: Each has its time, and the objects by name.
        self.states: list[tuple[float, dict[str, Object]]] = [(time.monotonic(), {})]
        version = cluster.get(path)["metadata"]["resourceVersion"]
        self.connection = http.client.HTTPSConnection("127.0.0.1", cluster.port, context=cluster.tls)
        self.connection.request("GET", f"{path}?watch=1&timeoutSeconds=3600&resourceVersion={version}")
        self.thread = threading.Thread(target=self.follow, args=[self.connection.getresponse()], daemon=True)
        self.thread.start()

    def follow(self, response: http.client.HTTPResponse) -> None:
        with contextlib.suppress(OSError, http.client.HTTPException):
            for event in map(json.loads, response):
                objects = self.states[-1][1] | {name_of(event["object"]): event["object"]}
                if event["type"] == "DELETED":
                    del objects[name_of(event["object"])]
                self.states.append((time.monotonic(), objects))

    @property
    def objects(self) -> list[Object]:
        assert self.thread.is_alive(), "the watch has ended"
        return list(self.states[-1][1].values())

    def since(self, start: float) -> list[tuple[float, list[Object]]]:
        """The state at `start` and all later ones, with the seconds since then."""
        states = list(self.states)
        first = max(index for index, (at, _) in enumerate(states) if at <= start or index == 0)
        return [(max(0, at - start), list(objects.values())) for at, objects in states[first:]]

    def close(self) -> None:
        self.connection.sock.shutdown(socket.SHUT_RDWR)
        self.thread.join()
        self.connection.close()


def endpoints_in(slices: list[Object], service: str) -> set[str]:
    own = [one for one in slices if one["metadata"]["labels"]["kubernetes.io/service-name"] == service]
    ready = [end for one in own for end in one.get("endpoints") or [] if end["conditions"]["ready"]]
    return {end["targetRef"]["name"] if "targetRef" in end else end["hostname"] for end in ready}


class Copy:
    """One copy of a story: a namespace with its own pool of nodes."""

    def __init__(self, site: Site, story: Story, namespace: str) -> None:
        self.site = site
        self.cluster = site.cluster
        self.story = story
        self.namespace = namespace
        self.drained = [self.node(number) for number in story.drained]
        self.stack = contextlib.ExitStack()
        self.is_built = False
        self.has_new_nodes = False
        #: When the drain began.
        self.start: float | None = None
        #: When the webhook begins to allow the evictions of each workload.
        self.busy_until: dict[str, float] = {}
        self.custom_uids: dict[str, str] = {}
        #: The pods that an operator is going to delete.
        self.denied: set[str] = set()

    def node(self, number: int) -> str:
        return f"{self.namespace}-node-{number}"

    def path(self, resource: str) -> str:
        prefix = f"/apis/{GROUPS[resource]}" if resource in GROUPS else "/api/v1"
        return f"{prefix}/namespaces/{self.namespace}/{resource}"

    def create(self, resource: str, name: str, spec: Object) -> Object:
        return self.cluster.must("POST", self.path(resource), {"metadata": {"name": name}, "spec": spec})

    def list_of(self, resource: str) -> list[Object]:
        return self.cluster.get(self.path(resource))["items"]

    def nodes(self) -> list[Object]:
        return self.cluster.get(f"/api/v1/nodes?labelSelector=pool%3D{self.namespace}")["items"]

    def pods_of(self, workload: Workload) -> list[Object]:
        return [pod for pod in self.pods.objects if app_of(pod) == workload.name and not is_terminating(pod)]

    def serving(self, selector: dict[str, str]) -> set[str]:
        return {name_of(pod) for pod in self.pods.objects if matches(selector, pod) and is_serving(pod)}

    def must_leave(self, pod: Object) -> bool:
        return bool(app_of(pod)) and pod["spec"].get("nodeName") in self.drained

    def remaining(self) -> list[Object]:
        return list(filter(self.must_leave, self.pods.objects))

    # Building

    def build(self) -> None:
        """The nodes are cordoned meanwhile, so that the story places the pods instead of the scheduler."""
        self.site.copies[self.namespace] = self
        labels = {"node-name": "forbidden"} if self.story.forbids_node_name else {}
        self.cluster.must("POST", "/api/v1/namespaces", {"metadata": {"name": self.namespace, "labels": labels}})
        self.stack.callback(self.delete)
        self.pods = self.stack.enter_context(contextlib.closing(Watch(self.cluster, self.path("pods"))))
        self.slices = self.stack.enter_context(contextlib.closing(Watch(self.cluster, self.path("endpointslices"))))
        self.launch_nodes("node", self.story.node_count)
        self.await_nodes()
        self.cordon(True)
        eventually(lambda: self.list_of("serviceaccounts"))
        for name, selector in self.story.services.items():
            is_written = "role" in selector and self.story.workload(selector["app"]).writes_endpoint
            self.create("services", name, {"selector": None if is_written else selector, "ports": [{"port": 80}]})
        for workload in self.story.workloads:
            self.add_workload(workload)
        self.add_other_pods()
        for workload in self.story.workloads:
            self.place(workload)
        self.cordon(False)
        self.await_nodes()
        self.add_limits()
        eventually(lambda: self.write_endpoints() or self.is_at_rest(quiet_seconds=1))
        self.is_built = True

    def launch_nodes(self, prefix: str, count: int) -> None:
        flags = [f"--count={count}", f"--prefix={self.namespace}-{prefix}-", f"--label=pool={self.namespace}"]
        flags += ["--no-events", f"--kubeconfig={self.site.kubeconfig}"]
        self.stack.callback(self.cluster.launch("martlet-nodes", "martlet", *flags).stop)

    def await_nodes(self) -> None:
        eventually(lambda: sum(not node["spec"].get("taints") for node in self.nodes()) == self.story.node_count)

    def cordon(self, is_cordoned: bool, nodes: list[str] | None = None) -> None:
        for node in nodes or map(name_of, self.nodes()):
            self.cluster.must("PATCH", f"/api/v1/nodes/{node}", {"spec": {"unschedulable": is_cordoned}})

    def pod_spec(self, millicores: int) -> Object:
        container = {"name": "main", "image": "main", "resources": {"requests": {"cpu": f"{millicores}m"}}}
        return {"nodeSelector": {"pool": self.namespace}, "containers": [container]}

    def template(self, workload: Workload) -> Object:
        labels = {"app": workload.name} | ({"tier": workload.tier} if workload.tier else {})
        annotations = {
            START_DELAY: "1h" if workload.is_broken else f"{workload.start_seconds}s",
            TERMINATION_DELAY: f"{workload.termination_seconds}s",
        }
        spec = self.pod_spec(POD_MILLICORES) | {"terminationGracePeriodSeconds": workload.grace_seconds}
        if workload.kind == JOB:
            annotations["simulated.martlet.dev/run-duration"] = "1h"
            spec["restartPolicy"] = "Never"
        if workload.has_empty_dir:
            spec["volumes"] = [{"name": "scratch", "emptyDir": {}}]
        if workload.has_other_scheduler:
            spec["schedulerName"] = "other"
        if workload.has_anti_affinity or workload.tie == "affinity":
            term = {"topologyKey": HOSTNAME, "labelSelector": {"matchLabels": {"app": workload.name}}}
            rule = "podAffinity" if workload.tie else "podAntiAffinity"
            spec["affinity"] = {rule: {"requiredDuringSchedulingIgnoredDuringExecution": [term]}}
        if workload.has_zone_spread:
            rule = {"maxSkew": 1, "topologyKey": ZONE, "whenUnsatisfiable": "DoNotSchedule"}
            spec["topologySpreadConstraints"] = [rule | {"labelSelector": {"matchLabels": {"app": workload.name}}}]
        if workload.tie == "hostname":
            spec["nodeSelector"][HOSTNAME] = self.node(workload.nodes[0])
        if workload.tie == "disk":
            spec["volumes"] = [{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}]
            # The scheduler would spread the replacements, of which only one could attach the disk.
            nodes = {"key": HOSTNAME, "operator": "In", "values": [self.node(1), self.node(2)]}
            terms = {"nodeSelectorTerms": [{"matchExpressions": [nodes]}]}
            spec["affinity"] = {"nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": terms}}
        if workload.has_lowest_deletion_cost:
            annotations["controller.kubernetes.io/pod-deletion-cost"] = str(-(2**31))
        return {"metadata": {"labels": labels, "annotations": annotations}, "spec": spec}

    def add_workload(self, workload: Workload) -> None:
        name = workload.name
        template = self.template(workload)
        spec = {"replicas": workload.replicas, "selector": {"matchLabels": {"app": name}}, "template": template}
        if workload.tie == "disk":
            self.add_disk()
        if workload.kind == DEPLOYMENT:
            self.create("deployments", name, spec | {"strategy": STRATEGIES[workload.strategy]})
        elif workload.kind == STATEFUL_SET:
            policy = "OrderedReady" if workload.is_ordered else "Parallel"
            self.create("statefulsets", name, spec | {"serviceName": name, "podManagementPolicy": policy})
        elif workload.kind == JOB:
            self.create("jobs", name, {"template": template})
        elif workload.kind == BARE_POD:
            template["metadata"]["name"] = name
            self.cluster.must("POST", self.path("pods"), template)
        else:
            cache = {"apiVersion": GROUPS["caches"], "kind": CUSTOM, "metadata": {"name": name}}
            self.custom_uids[name] = self.cluster.must("POST", self.path("caches"), cache)["metadata"]["uid"]
            self.operate(workload)

    def add_disk(self) -> None:
        """Kubernetes attaches it to one node at a time, and simulated pods wait for that."""
        annotations = {"volumes.kubernetes.io/controller-managed-attach-detach": "true"}
        for node in map(name_of, self.nodes()):
            self.cluster.must("PATCH", f"/api/v1/nodes/{node}", {"metadata": {"annotations": annotations}})
        size = {"storage": "1Gi"}
        common = {"accessModes": ["ReadWriteOnce"], "storageClassName": ""}
        spec = common | {"capacity": size, "csi": {"driver": "disk.example.com", "volumeHandle": self.namespace}}
        self.cluster.must("POST", "/api/v1/persistentvolumes", {"metadata": {"name": self.namespace}, "spec": spec})
        claim = common | {"volumeName": self.namespace, "resources": {"requests": size}}
        self.create("persistentvolumeclaims", "data", claim)
        eventually(lambda: self.list_of("persistentvolumeclaims")[0]["status"]["phase"] == "Bound")

    def add_other_pods(self) -> None:
        """A DaemonSet's, and those that fill the nodes. They have no label `app`."""
        if self.story.has_daemon_set:
            template = {"metadata": {"labels": {"agent": "logs"}}, "spec": self.pod_spec(0)}
            self.create("daemonsets", "logs", {"selector": {"matchLabels": {"agent": "logs"}}, "template": template})
            eventually(lambda: len(self.serving({"agent": "logs"})) == self.story.node_count)
        if self.story.room is None:
            return
        for number in set(range(1, self.story.node_count + 1)) - set(self.story.drained):
            pods = sum(workload.nodes.count(number) for workload in self.story.workloads)
            pods += self.story.room if number == self.story.node_count else 0
            self.create("pods", f"filler-{number}", self.pod_spec(NODE_MILLICORES - pods * POD_MILLICORES))
            self.bind(f"filler-{number}", number)

    def bind(self, pod: str, number: int) -> None:
        """The pod gets the annotations of its Binding, so it starts at once."""
        metadata = {"name": pod, "annotations": {START_DELAY: "0s"}}
        binding = {"metadata": metadata, "target": {"kind": "Node", "name": self.node(number)}}
        self.cluster.must("POST", f"{self.path('pods')}/{pod}/binding", binding)

    def place(self, workload: Workload) -> None:
        names: list[str] = []
        for index, number in enumerate(workload.nodes):
            needed = index + 1 if workload.is_ordered else workload.replicas
            eventually(lambda needed=needed: len(self.pods_of(workload)) >= needed)
            names.append(min(set(map(name_of, self.pods_of(workload))) - set(names)))
            self.bind(names[-1], number)
        eventually(lambda: self.attach(workload) or len(self.serving({"app": workload.name})) == workload.replicas)
        if workload.primary is not None:
            self.patch_pod(names[workload.primary], labels=PRIMARY)
            eventually(lambda: self.serving({"app": workload.name, **PRIMARY}))
        if workload.unready is not None:
            self.patch_pod(names[workload.unready], annotations={READY: "false"})
            eventually(lambda: names[workload.unready] not in self.serving({}))

    def patch_pod(self, name: str, **metadata: Object) -> None:
        status, response = self.cluster.request("PATCH", f"{self.path('pods')}/{name}", {"metadata": metadata})
        assert status in (200, 404), response

    def add_limits(self) -> None:
        for workload in self.story.workloads:
            if workload.budget:
                labels = {"app": workload.name} | (PRIMARY if workload.budget_selects_primary else {})
                spec = workload.budget | {"selector": {"matchLabels": labels}}
                self.create("poddisruptionbudgets", workload.name, spec)
            if workload.has_pod_autoscaler:
                self.add_pod_autoscaler(workload)
        if self.story.quota is not None:
            count = len(self.list_of("pods"))
            self.create("resourcequotas", "pods", {"hard": {"pods": str(count + self.story.quota)}})
            eventually(lambda: self.list_of("resourcequotas")[0]["status"]["used"]["pods"] == str(count))
        if self.story.forbids_node_name:
            eventually(lambda: "must not name their node" in self.site.try_pod(self.namespace))

    def add_pod_autoscaler(self, workload: Workload) -> None:
        """Its pods use more than half of the target, so that an extra pod could add a replica."""

        def metrics(**values: Object) -> list[Object]:
            return [{"type": "Resource", "resource": {"name": "cpu", **values}}]

        self.create("horizontalpodautoscalers", workload.name, {
            "scaleTargetRef": {"apiVersion": "apps/v1", "kind": DEPLOYMENT, "name": workload.name}, "maxReplicas": 9,
            "metrics": metrics(target={"type": "Utilization", "averageUtilization": 80}),
        })
        status = {
            "currentReplicas": workload.replicas, "desiredReplicas": workload.replicas,
            "currentMetrics": metrics(current={"averageUtilization": 75, "averageValue": "75m"}),
        }
        path = f"{self.path('horizontalpodautoscalers')}/{workload.name}/status"
        self.cluster.must("PATCH", path, {"status": status})

    def delete(self) -> None:
        del self.site.copies[self.namespace]
        for resource in ("deployments", "replicasets", "statefulsets", "daemonsets", "jobs"):
            self.cluster.must("DELETE", f"{self.path(resource)}?propagationPolicy=Background")
        self.cluster.must("DELETE", f"/api/v1/namespaces/{self.namespace}")
        self.cluster.must("DELETE", f"{self.path('pods')}?gracePeriodSeconds=0")
        self.cluster.must("DELETE", f"/api/v1/nodes?labelSelector=pool%3D{self.namespace}")

    # Mocks

    def admit_pod(self, request: Object) -> Object | None:
        """Returns None if the webhook is down."""
        pod = request["object"]
        if not app_of(pod):
            return {}
        workload = self.story.workload(app_of(pod))
        if workload.injector == "down" and self.is_built:
            return None
        patch = []
        if workload.injector == "twice" or workload.injector and not has_sidecar(pod):
            patch.append({"op": "add", "path": "/spec/containers/-", "value": {"name": SIDECAR, "image": SIDECAR}})
        if workload.gets_user_id and "system:masters" not in request["userInfo"]["groups"]:
            patch.append({"op": "add", "path": "/spec/securityContext", "value": {"runAsUser": USER_ID}})
        return {"patchType": "JSONPatch", "patch": base64.b64encode(json.dumps(patch).encode()).decode()}

    def admit_eviction(self, request: Object) -> Object:
        """A workload is busy until some seconds after the drain has first asked."""
        for workload in self.story.workloads:
            if workload.denial and request["name"].startswith(workload.name):
                if not request.get("dryRun"):
                    self.denied.add(request["name"])
                if request["name"] in map(name_of, self.remaining()):
                    return {"allowed": False, "status": {"code": workload.denial, "message": "the operator moves it"}}
                # kubectl repeats its request by name, and must not get the replacement.
                return {"allowed": False, "status": {"code": 404, "reason": "NotFound", "message": "it has moved"}}
        busy = [one for one in self.story.workloads if one.busy_seconds and request["name"].startswith(one.name)]
        if not busy:
            return {}
        now = time.monotonic()
        if self.start is not None and now > self.busy_until.setdefault(busy[0].name, now + busy[0].busy_seconds):
            return {}
        return {"allowed": False, "status": {"code": 429, "message": "another zone is not ready"}}

    def run_mocks(self) -> None:
        """Takes one step of the operators and the node autoscaler."""
        self.write_endpoints()
        for pod in self.remaining():
            if name_of(pod) in self.denied and not is_terminating(pod):
                options = {"preconditions": {"uid": pod["metadata"]["uid"]}}
                status, response = self.cluster.request("DELETE", f"{self.path('pods')}/{name_of(pod)}", options)
                assert status in (200, 404, 409), response
        for workload in self.story.workloads:
            self.attach(workload)
            if workload.kind == CUSTOM:
                self.operate(workload)
            if workload.has_failover:
                self.fail_over(workload)
        if self.story.has_node_autoscaler and not self.has_new_nodes and any(map(is_unschedulable, self.pods.objects)):
            self.has_new_nodes = True
            self.launch_nodes("new", len(self.drained))

    def attach(self, workload: Workload) -> None:
        for one in self.cluster.get(ATTACHMENTS)["items"] if workload.tie == "disk" else []:
            if not one["status"]["attached"]:
                path = f"{ATTACHMENTS}/{name_of(one)}/status"
                status, response = self.cluster.request("PATCH", path, {"status": {"attached": True}})
                assert status in (200, 404), response

    def write_endpoints(self) -> None:
        for workload in (one for one in self.story.workloads if one.writes_endpoint):
            service = f"{workload.name}-primary"
            pods = [pod for pod in self.pods_of(workload) if matches(PRIMARY, pod) and is_serving(pod)]
            if endpoints_in(self.slices.objects, service) == set(map(name_of, pods)):
                continue
            endpoints = [
                {"addresses": [pod["status"]["podIP"]], "hostname": name_of(pod), "conditions": {"ready": True}}
                | ({"targetRef": {"kind": "Pod", "name": name_of(pod)}} if workload.writes_endpoint == "name" else {})
                for pod in pods
            ]
            metadata = {"name": service, "labels": {"kubernetes.io/service-name": service}}
            body = {"metadata": metadata, "addressType": "IPv4", "endpoints": endpoints}
            if self.cluster.request("POST", self.path("endpointslices"), body)[0] != 201:
                self.cluster.must("PATCH", f"{self.path('endpointslices')}/{service}", body)

    def operate(self, workload: Workload) -> None:
        owner = {"apiVersion": GROUPS["caches"], "kind": CUSTOM, "name": workload.name, "controller": True}
        owner["uid"] = self.custom_uids[workload.name]
        wanted = {f"{workload.name}-{index}" for index in range(workload.replicas)}
        for name in wanted - set(map(name_of, self.pods.objects)):
            pod = self.template(workload)
            pod["metadata"] |= {"name": name, "ownerReferences": [owner]}
            status, response = self.cluster.request("POST", self.path("pods"), pod)
            assert status in (201, 409) or "quota" in response["message"], response

    def fail_over(self, workload: Workload) -> None:
        """Waits until the Service has lost its endpoint, so that the gap shows however busy the machine is."""
        service = f"{workload.name}-primary"
        if self.serving(self.story.services[service]) or endpoints_in(self.slices.objects, service):
            return
        if candidates := self.serving({"app": workload.name}):
            self.patch_pod(min(candidates), labels=PRIMARY)

    # Observing

    def nodes_of_bystanders(self, name: str) -> set[str]:
        """Where somebody else's pods land now, if they prefer to spread. They are deleted again."""
        labels = {"bystander": name}
        spread = {"maxSkew": 1, "topologyKey": HOSTNAME, "whenUnsatisfiable": "ScheduleAnyway"}
        spec = self.pod_spec(0) | {"topologySpreadConstraints": [spread | {"labelSelector": {"matchLabels": labels}}]}
        path = f"{self.path('pods')}?labelSelector=bystander"
        for number in range(2 * self.story.node_count):
            pod = {"metadata": {"name": f"{name}-{number}", "labels": labels}, "spec": spec}
            self.cluster.must("POST", self.path("pods"), pod)
        eventually(lambda: all("nodeName" in pod["spec"] for pod in self.cluster.get(path)["items"]))
        nodes = {pod["spec"]["nodeName"] for pod in self.cluster.get(path)["items"]}
        self.cluster.must("DELETE", f"{path}&gracePeriodSeconds=0")
        return nodes

    def begin(self) -> None:
        self.start = time.monotonic()

    def wait(self, check: Callable[[], object], **options: float) -> None:
        """The mocks run meanwhile."""
        eventually(lambda: self.run_mocks() or check(), **options)

    def await_rest(self, quiet_seconds: float) -> None:
        self.wait(lambda: self.is_at_rest(quiet_seconds))

    def is_at_rest(self, quiet_seconds: float) -> bool:
        """Whether the controllers, the scheduler, the nodes and the watches have nothing left to do."""
        recent = self.pods.since(time.monotonic() - quiet_seconds)
        return all(outline(pods) == outline(recent[0][1]) for _, pods in recent) and not any(self.unfinished_work())

    def unfinished_work(self) -> Iterator[str]:
        for workload in self.story.workloads:
            pods = self.pods_of(workload)
            is_held_up = workload.is_ordered and not all(map(is_ready, pods))
            # The Job controller replaces a pod only after a backoff.
            if len(pods) < workload.replicas and workload.kind not in (JOB, BARE_POD) and not is_held_up:
                yield f"{workload.name} lacks a pod"
            for pod in pods:
                if is_unschedulable(pod):
                    is_final = self.story.may_lack_node(workload)
                else:
                    never_starts = workload.is_broken and "nodeName" in pod["spec"]
                    is_final = is_ready(pod) or never_starts or READY in pod["metadata"]["annotations"]
                if not is_final:
                    yield f"{name_of(pod)} is starting"
        yield from (f"{name_of(pod)} is terminating" for pod in self.pods.objects if is_terminating(pod))
        for name, selector in self.story.services.items():
            if endpoints_in(self.slices.objects, name) != self.serving(selector):
                yield f"the endpoints of {name} are stale"
        if outline(self.list_of("pods")) != outline(self.pods.objects):
            yield "the watch lags"
        for budget in self.list_of("poddisruptionbudgets"):
            healthy = len(self.serving(budget["spec"]["selector"]["matchLabels"]))
            if "observedGeneration" not in budget["status"] or budget["status"]["currentHealthy"] != healthy:
                yield f"the budget {name_of(budget)} is stale"
        for one in self.list_of("deployments") + self.list_of("statefulsets"):
            available = one["status"].get("availableReplicas", 0)
            if not self.is_built and available != len(self.serving({"app": name_of(one)})):
                yield f"the status of {name_of(one)} is stale"

    def broken_constraints(self) -> set[str]:
        """The required rules that the pods' present nodes violate."""
        zones = {name_of(node): node["metadata"]["labels"][ZONE] for node in self.nodes()}
        broken = set()
        for workload in self.story.workloads:
            nodes = [pod["spec"]["nodeName"] for pod in self.pods_of(workload) if "nodeName" in pod["spec"]]
            by_zone = collections.Counter(zones[node] for node in nodes)
            counts = [by_zone[zone] for zone in zones.values()]
            rules = {
                "spread over zones": workload.has_zone_spread and max(counts) - min(counts) > 1,
                "anti-affinity": workload.has_anti_affinity and len(set(nodes)) < len(nodes),
                "need for one node": workload.tie is not None and len(set(nodes)) > 1,
            }
            broken |= {f"the {rule} of {workload.name}" for rule, is_broken in rules.items() if is_broken}
        return broken

    def is_blocked(self, pod: Object) -> bool:
        """Whether a budget rejects the pod's eviction."""
        return "disruption budget" in self.site.try_eviction(self.namespace, name_of(pod))

    def ready_history(self, selector: dict[str, str]) -> list[tuple[float, set[str]]]:
        """The ready pods since the drain began. Unlike EndpointSlices, it cannot skip a short gap."""
        return changes([
            (at, {name_of(pod) for pod in pods if matches(selector, pod) and is_serving(pod)})
            for at, pods in self.pods.since(self.start)
        ])

    def endpoint_history(self, service: str) -> list[tuple[float, set[str]]]:
        return changes([(at, endpoints_in(slices, service)) for at, slices in self.slices.since(self.start)])

    def fewest_ready(self, workload: Workload) -> int:
        return min(len(names) for _, names in self.ready_history({"app": workload.name}))

    def has_lost(self, service: str) -> bool:
        history = self.endpoint_history(service) + self.ready_history(self.story.services[service])
        return not all(names for _, names in history)


def outline(pods: list[Object]) -> set[tuple[object, ...]]:
    """Omits annotations, which Martlet writes at each attempt to evict a pod."""
    return {
        (pod["metadata"]["uid"], pod["spec"].get("nodeName"), is_ready(pod), is_terminating(pod), is_moving(pod))
        for pod in pods
    }


def changes(history: list[tuple[float, set[str]]]) -> list[tuple[float, set[str]]]:
    return [entry for index, entry in enumerate(history) if index == 0 or entry[1] != history[index - 1][1]]
