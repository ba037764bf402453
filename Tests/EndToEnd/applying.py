"""Namespaces in which martlet-wire and kubectl write the same manifests, on Martlet and on kube-apiserver."""

import json
import subprocess

import pytest

from kubectl import Kubectl
from plane import BIN, ControlPlane
from repositories import RENDERERS, manifest
from upstream import SERVER, MixedCluster, needs_kubernetes

KINDS = "deployments,services,configmaps,boats"


def definition(kind="Boat", scope="Namespaced"):
    crew = {
        "type": "array",
        "x-kubernetes-list-type": "map",
        "x-kubernetes-list-map-keys": ["name"],
        "items": {"type": "object", "required": ["name"], "properties": {"name": {"type": "string"}}},
    }
    spec = {"type": "object", "properties": {"sails": {"type": "integer", "default": 1}, "crew": crew}}
    schema = {"openAPIV3Schema": {"type": "object", "properties": {"spec": spec}}}
    fields = {
        "group": "example.com",
        "scope": scope,
        "names": {"plural": f"{kind.lower()}s", "kind": kind},
        "versions": [{"name": "v1", "served": True, "storage": True, "schema": schema}],
    }
    name = f"{kind.lower()}s.example.com"
    return manifest("CustomResourceDefinition", name, f"spec: {json.dumps(fields)}", "apiextensions.k8s.io/v1")


def settings(name="settings", **data):
    return manifest("ConfigMap", name, f"data: {json.dumps(data)}")


def joined(*documents):
    return "\n---\n".join(documents)


def encoded(text):
    words = [BIN / "martlet-wire", "encode", "--validate=warn"]
    return subprocess.run(words, input=text.encode(), capture_output=True, check=True).stdout


def version_of_shop(chance, slip):
    def some(**fields):
        return {key: value for key, value in fields.items() if chance.random() < 0.6}

    def entries():
        return some(**{key: chance.choice("pq") for key in "abc"})

    def one(kind, version, **rest):
        metadata = {"name": "shop", **some(labels=entries(), annotations=entries())}
        return {"apiVersion": version, "kind": kind, "metadata": metadata, **rest}

    ports = chance.sample([80, 443, 8080], chance.randint(1, 3))
    container = {"name": "web", "image": f"web:{chance.randint(1, 2)}"} | some(
        env=[{"name": name, "value": value} for name, value in entries().items()],
        ports=[{"containerPort": port} for port in ports],
        resources={"limits": some(cpu=chance.choice(["500m", "1"]), memory="1Gi")},
        args=chance.sample(["-a", "-b"], chance.randint(0, 2)),
    )
    container |= {"imagePullPolicy": "Never"} if chance.random() < 0.1 else {}
    containers = [container, *some(log={"name": "log", "image": "log:1"}).values()]
    pod = {"containers": containers, **some(automountServiceAccountToken=False), **slip}
    spec = {"selector": {"matchLabels": {"app": "web"}}, **some(replicas=chance.randint(0, 2), paused=False)}
    spec["template"] = {"metadata": {"labels": {"app": "web"}, **some(creationTimestamp=None)}, "spec": pod}
    return [
        one("Deployment", "apps/v1", spec=spec),
        one("Service", "v1", spec={"ports": [{"name": f"p{port}", "port": port} for port in ports]}),
        one("ConfigMap", "v1", **some(data=entries())),
        one("Boat", "example.com/v1", spec=some(sails=chance.randint(1, 3), crew=[{"name": n} for n in entries()])),
    ]


class Namespace:
    def __init__(self, kubeconfig, name):
        self.kubeconfig, self.name = kubeconfig, name
        self.kubectl = Kubectl(kubeconfig, "-n", name)
        self.kubectl("create", "namespace", name)

    def run(self, *words, source="", command="apply", cwd=None):
        return subprocess.run(
            [BIN / "martlet-wire", command, "--kubeconfig", self.kubeconfig, "-n", self.name, *words],
            input=source if isinstance(source, bytes) else source.encode(),
            capture_output=True,
            timeout=300,
            cwd=cwd,
            env={"PATH": RENDERERS},
        )

    def apply(self, source, *flags, status=0, command="apply"):
        done = self.run(*flags, "-f", "-", source=source, command=command)
        assert done.returncode == status, done.stderr.decode()
        return done.stderr.decode()

    def output(self, source, *flags, status=0, command="apply"):
        done = self.run(*flags, "-f", "-", source=source, command=command)
        assert done.returncode == status, (done.stdout + done.stderr).decode()
        return done.stdout.decode()

    def data(self):
        maps = self.kubectl.json("get", "configmaps")["items"]
        return {one["metadata"]["name"]: one.get("data") for one in maps if one["metadata"]["name"][:5] != "kube-"}

    def state(self, kinds=KINDS):
        """The objects and their owners, without what differs between two namespaces."""
        text = self.kubectl("get", kinds, "--show-managed-fields", "-o", "json").replace(self.name, "NAMESPACE")
        objects = json.loads(text)["items"]
        for one in objects:
            metadata = one["metadata"]
            for key in ("uid", "resourceVersion", "creationTimestamp"):
                del metadata[key]
            owners = [{**entry, "time": ""} for entry in metadata.get("managedFields", [])]
            metadata["managedFields"] = sorted(owners, key=lambda entry: json.dumps(entry, sort_keys=True))
            # Their order has no meaning, and kubectl does not keep the file's.
            metadata.get("finalizers", []).sort()
            for key in ("clusterIP", "clusterIPs"):
                one.get("spec", {}).pop(key, None)
        return objects


@pytest.fixture(
    name="kubeconfig", scope="module", params=["martlet", pytest.param("kubernetes", marks=needs_kubernetes)]
)
def either_server(request, tmp_path_factory):
    """Neither server has controllers, whose writes would differ between the namespaces."""
    folder = tmp_path_factory.mktemp("server")
    if request.param == "martlet":
        plane = ControlPlane(folder, "--disable", "controllers,scheduler").start()
        path, close = plane.kubeconfig, plane.stop
    else:
        cluster = MixedCluster(folder)
        cluster.use(SERVER, "kubernetes")
        path, close = folder / "admin.conf", cluster.close
    Kubectl(path)("create", "-f", "-", stdin=definition())
    Kubectl(path)("wait", "--for=condition=Established", "crd/boats.example.com", "--timeout=120s")
    yield path
    close()


@pytest.fixture(name="place")
def own_namespace(kubeconfig, request):
    return Namespace(kubeconfig, request.node.originalname.replace("_", "-")[:63].rstrip("-"))
