"""An API server with the settings of examples/production, and the objects, users and watches of a small cluster."""

import base64
import os
import subprocess
import sys
import time
from collections.abc import Iterable
from pathlib import Path
from random import Random

import yaml

from fixtures import PROTOBUF
from mix import databases, objects
from mix.objects import Application, Object, collection_of, new, path_of
from mix.session import JSON, Exchange, Request, Session, User
from server import TOKEN

EXAMPLE = Path(__file__).resolve().parents[3] / "examples/production"
NODES = [f"node-{number}" for number in range(48)]
TEAMS = [f"team-{number}" for number in range(24)]
#: The namespace of the operators, whose objects are listed and never change.
PLATFORM = "platform"
ADMIN = User("kubectl", TOKEN)
SCHEDULER = User("kube-scheduler", "scheduler")
TOKEN_FILE_LINES = ["scheduler,system:kube-scheduler,scheduler",
                    *(f"{node},system:node:{node},{node},system:nodes" for node in NODES)]
OPERATOR_RULES = [
    {"apiGroups": [""], "resources": ["pods", "nodes", "events", "configmaps", "secrets"],
     "verbs": ["get", "list", "watch"]},
    {"apiGroups": ["apps", "coordination.k8s.io", "authorization.k8s.io", databases.GROUP], "resources": ["*"],
     "verbs": ["*"]}]
#: kube-apiserver learns about policies, quotas, CRDs and the pods of nodes in the background.
PROPAGATION_SECONDS = 3


def server_flags(directory: Path) -> list[str]:
    """The same for both servers. Writes new keys into `directory`."""
    template = (EXAMPLE / "encryption.template.yaml").read_text()
    (directory / "encryption.yaml").write_text(template.replace("<KEY>", base64.b64encode(os.urandom(32)).decode()))
    key = directory / "tokens.key"
    subprocess.run(["openssl", "genrsa", "-out", key, "2048"], check=True, capture_output=True)
    return [f"--audit-policy-file={EXAMPLE}/audit-policy.yaml", f"--audit-log-path={directory}/audit.log",
            f"--encryption-provider-config={directory}/encryption.yaml",
            f"--admission-control-config-file={EXAMPLE}/admission.yaml", "--enable-admission-plugins=NodeRestriction",
            f"--service-account-key-file={key}", f"--service-account-signing-key-file={key}"]


def kubelet(node: str) -> User:
    return User("kubelet", node)


def create(user: User, value: Object, content_type: str = JSON) -> Request:
    return Request(user, "POST", collection_of(value), value, content_type)


def update_status(user: User, value: Object, status: Object, content_type: str = JSON) -> Request:
    return Request(user, "PUT", f"{path_of(value)}/status", value | {"status": status}, content_type)


def patch_status(node: str, value: Object, patch: Object) -> Request:
    return Request(kubelet(node), "PATCH", f"{path_of(value)}/status", patch, "application/strategic-merge-patch+json",
                   PROTOBUF)


def bind(pod: Object, node: str, content_type: str = JSON) -> Request:
    binding = new("v1", "Binding", pod["metadata"]["name"], target={"kind": "Node", "name": node})
    return Request(SCHEDULER, "POST", f"{path_of(pod)}/binding", binding, content_type)


def request_token(pod: Object, content_type: str = JSON) -> Request:
    account = new("v1", "ServiceAccount", pod["spec"]["serviceAccountName"], pod["metadata"]["namespace"])
    body = new("authentication.k8s.io/v1", "TokenRequest",
               spec={"expirationSeconds": 3607, "boundObjectRef": objects.reference_to(pod)})
    return Request(kubelet(pod["spec"]["nodeName"]), "POST", f"{path_of(account)}/token", body, content_type)


class Cluster:
    """Fills an empty server. The same seed gives the same objects."""

    def __init__(self, session: Session, seed: int) -> None:
        random = Random(seed)
        self.session = session
        self.applications = [Application(number, team, random) for number, team in enumerate(2 * TEAMS)]
        self.platform = [Application(number, PLATFORM, random) for number in range(16)]
        self._add_namespaces()
        self._add_permissions_and_policies(random)
        self.deployment_controller = self._controller("deployment-controller")
        self.replica_set_controller = self._controller("replicaset-controller")
        self.nodes = session.objects(create(kubelet(name), objects.node(name, random)) for name in NODES)
        self.node_leases = session.objects(
            create(kubelet(name), objects.lease(name, "kube-node-lease", ownerReferences=[objects.reference_to(node)]))
            for name, node in zip(NODES, self.nodes, strict=True))
        time.sleep(PROPAGATION_SECONDS)
        self.pods = self._run_pods(self.applications)
        operator_pods = self._run_pods(8 * self.platform)[:8]
        time.sleep(PROPAGATION_SECONDS)
        self.operators = [User(f"operator-{number}", issued["status"]["token"])
                          for number, issued in enumerate(session.objects(map(request_token, operator_pods)))]
        self._add_objects_of_operators()
        self._watches: dict[tuple[User, str, str], Exchange] = {}

    def operator_of(self, application: Application) -> User:
        return self.operators[self.applications.index(application) % len(self.operators)]

    def read(self, values: Iterable[Object]) -> list[Object]:
        return self.session.objects(Request(ADMIN, "GET", path_of(value)) for value in values)

    def apply(self, value: Object) -> Request:
        return Request(self.operators[0], "PATCH", f"{path_of(value)}?fieldManager=gitops&force=true", value,
                       "application/apply-patch+yaml", JSON)

    def watch_query(self) -> str:
        (listed,) = self.session.objects([Request(ADMIN, "GET", "/api/v1/namespaces?limit=1")])
        version = listed["metadata"]["resourceVersion"]
        return f"watch=true&allowWatchBookmarks=true&timeoutSeconds=3600&resourceVersion={version}"

    def open_watches(self) -> None:
        """Also replaces the watches that the server has ended."""
        missing = [key for key in self._watchers() if key not in self._watches or self._watches[key].has_ended]
        if missing and self._watches:
            print(f"a server has ended {len(missing)} watches: the machine may be too busy", file=sys.stderr)
        query = self.watch_query()
        requests = [Request(user, "GET", f"{path}{'&' if '?' in path else '?'}{query}", accept=accept)
                    for user, path, accept in missing]
        self._watches.update(zip(missing, self.session.send(requests, keeps_watches=True), strict=True))

    def _watchers(self) -> list[tuple[User, str, str]]:
        core = ["/api/v1/pods", "/api/v1/nodes"]
        deployments = "/apis/apps/v1/deployments"
        custom = f"/apis/{databases.VERSION}/databases"
        watchers = [
            (SCHEDULER, core, PROTOBUF),
            (self.operators[0], ["/api/v1/pods", deployments, custom], JSON),
            (self.operators[1], [custom], JSON),
            (self.operators[2], [*core, deployments, "/api/v1/events"], PROTOBUF),
            (self.operators[3], [*core, deployments, "/api/v1/secrets", f"/apis/{objects.LEASES}/leases"], PROTOBUF)]
        watchers += [(kubelet(node), [f"/api/v1/pods?fieldSelector=spec.nodeName%3D{node}",
                                      f"/api/v1/nodes?fieldSelector=metadata.name%3D{node}"], PROTOBUF)
                     for node in NODES]
        return [(user, path, accept) for user, paths, accept in watchers for path in paths]

    def _create(self, values: Iterable[Object]) -> None:
        self.session.send(create(ADMIN, value) for value in values)

    def _add_namespaces(self) -> None:
        for name in [*TEAMS, PLATFORM]:
            namespace, quota, *others = yaml.safe_load_all((EXAMPLE / "team.yaml").read_text().replace("team-a", name))
            # No controller computes the status, or releases the usage of deleted pods.
            hard = dict.fromkeys(quota["spec"]["hard"], "1P")
            quota["spec"]["hard"] = hard
            self._create([namespace])
            self._create([quota, *others])
            self.session.send([update_status(ADMIN, quota, {"hard": hard, "used": dict.fromkeys(hard, "0")})])

    def _add_permissions_and_policies(self, random: Random) -> None:
        self._create([databases.definition(), *yaml.safe_load_all((EXAMPLE / "image-policy.yaml").read_text())])
        for one in self.platform[:8]:
            self._create(objects.role_and_binding(f"{one.name}-operator", "", one.account, OPERATOR_RULES))
        self._create(value for one in self.applications + self.platform for value in one.dependencies(random))

    def _controller(self, name: str) -> User:
        account = new("v1", "ServiceAccount", name, "kube-system")
        self._create([account])
        (issued,) = self.session.objects([Request(ADMIN, "POST", f"{path_of(account)}/token", {"spec": {}})])
        return User("kube-controller-manager", issued["status"]["token"])

    def _run_pods(self, applications: list[Application]) -> list[Object]:
        pods = self.session.objects(create(self.replica_set_controller, one.pod(str(number)))
                                    for number, one in enumerate(applications))
        for number, pod in enumerate(pods):
            pod["spec"]["nodeName"] = NODES[number % len(NODES)]
        self.session.send(bind(pod, pod["spec"]["nodeName"]) for pod in pods)
        self.session.send(patch_status(pod["spec"]["nodeName"], pod, objects.pod_status(pod, 0)) for pod in pods)
        return pods

    def _add_objects_of_operators(self) -> None:
        session = self.session
        session.send(create(self.operator_of(one), objects.lease(one.name, one.namespace)) for one in self.applications)
        session.send(self.apply(one.deployment()) for one in self.applications)
        created = session.objects(self.apply(databases.database(one)) for one in self.applications + self.platform)
        session.send(update_status(self.operators[1], one, databases.status(0)) for one in created)
