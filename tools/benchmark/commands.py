"""The servers' CPU time for commands that admins run, on Martlet and on kube-apiserver. tools/bench calls this."""

import argparse
import base64
import contextlib
import http.client
import json
import ssl
import statistics
import subprocess
import sys
import tempfile
import time
from collections import defaultdict
from pathlib import Path
from random import Random
from typing import Any

import varied
import yardstick
from arguments import positive
from kubernetes_plane import write_kubeconfig
from mix import databases, objects, planes
from mix.cluster import PROPAGATION_SECONDS
from mix.objects import Application, Object, collection_of, new
from mix.session import JSON
from server import TOKEN, StartFailed

NAMESPACE = "team"
CORE = f"/api/v1/namespaces/{NAMESPACE}"
TABLE = "application/json;as=Table;v=v1;g=meta.k8s.io"
#: The request of each of these commands is sent on an open connection.
REQUESTS = {
    "helm list": (f"{CORE}/secrets?labelSelector=owner%3Dhelm", JSON),
    "a table of custom resources": (f"/apis/{databases.VERSION}/namespaces/{NAMESPACE}/databases?limit=500", TABLE),
    "a field selector that rejects all pods": ("/api/v1/pods?fieldSelector=status.phase%3DFailed&limit=500", TABLE),
}
#: kubectl runs these, each with a new connection.
COMMANDS = [
    "get all", "get secrets", "get nodes -o wide", "get events --sort-by=.lastTimestamp", "get configmaps -o json",
    "get databases -o yaml", "get pods -o name", f"get pods -l {objects.NAME_LABEL}!=none -o name",
    "get databases --field-selector=spec.engine=none", "get customresourcedefinitions -o yaml",
    "auth can-i --list", "api-resources", "get --raw /metrics"]
#: For each unit of --scale.
APPLICATIONS = 45
PODS = 500
RELEASES = 20
NODES = 20
RELEASE_BYTES = 60_000
#: Small commands are repeated for at least so long, since a server also works in the background.
SAMPLE_SECONDS_MIN = 0.5


def release(number: int, random: Random) -> Object:
    """Helm stores compressed manifests as Base64 text."""
    text = base64.b64encode(random.randbytes(RELEASE_BYTES * 3 // 4))
    labels = {"owner": "helm", "name": f"release-{number}", "status": "deployed", "version": "1"}
    return new("v1", "Secret", f"sh.helm.release.v1.release-{number}.v1", NAMESPACE, metadata={"labels": labels},
               type="helm.sh/release.v1", data={"release": base64.b64encode(text).decode()})


def event(pod: Object, number: int) -> Object:
    name = pod["metadata"]["name"]
    return new("v1", "Event", f"{name}.1", NAMESPACE, reason="Pulled", type="Normal", message=f"Pulled image {number}",
               involvedObject={"apiVersion": "v1", "kind": "Pod", "name": name, "namespace": NAMESPACE},
               source={"component": "kubelet"}, lastTimestamp=objects.timestamp(number), count=1)


def definition() -> Object:
    crd = databases.definition()
    crd["spec"]["versions"][0] |= {"selectableFields": [{"jsonPath": ".spec.engine"}], "additionalPrinterColumns": [
        {"name": "Engine", "type": "string", "jsonPath": ".spec.engine"},
        {"name": "Storage", "type": "integer", "jsonPath": ".spec.storage"},
        {"name": "Age", "type": "date", "jsonPath": ".metadata.creationTimestamp"}]}
    return crd


def contents(scale: int, seed: int) -> list[list[Object]]:
    """Lists of one kind each, in the order of their creation."""
    random = Random(seed)
    applications = [Application(number, NAMESPACE, random) for number in range(APPLICATIONS * scale)]
    pods = [applications[number % len(applications)].pod(str(number)) for number in range(PODS * scale)]
    dependencies = [one.dependencies(random) for one in applications]
    return [
        *([own[kind] for own in dependencies] for kind in range(3)),
        [objects.node(f"node-{number}", random) for number in range(NODES * scale)],
        [release(number, random) for number in range(RELEASES * scale)],
        [databases.database(one) for one in applications], [one.deployment() for one in applications], pods,
        [event(pod, number) for number, pod in enumerate(pods)]]


class Side:
    """A filled API server without controllers."""

    def __init__(self, name: str, asked: argparse.Namespace, stack: contextlib.ExitStack) -> None:
        print(f"starting and filling {name}", file=sys.stderr)
        self._work = asked.work / name
        [self._server], self._processes = planes.start(name == "Martlet", asked, self._work, stack, False)
        self._kubectl = [asked.kubectl, f"--kubeconfig={write_kubeconfig(self._server, self._work)}", "-n", NAMESPACE]
        for one in (new("v1", "Namespace", NAMESPACE), definition()):
            self._server.expect("POST", collection_of(one), one)
        time.sleep(PROPAGATION_SECONDS)
        for kind in contents(asked.scale, asked.seed):
            varied.create(self._server, collection_of(kind[0]), kind)

    def cost(self, title: str) -> float:
        """Returns the CPU time of a request or a command in milliseconds, after an earlier one."""
        with contextlib.closing(self._connect()) as connection, tempfile.TemporaryDirectory(dir=self._work) as cache:
            def run() -> None:
                if title in REQUESTS:
                    self._send(connection, *REQUESTS[title])
                else:
                    self._run_kubectl(f"--cache-dir={cache}", *title.split())

            run()
            count = 0
            before = self._cpu_seconds()
            end = time.monotonic() + SAMPLE_SECONDS_MIN
            while time.monotonic() < end:
                run()
                count += 1
            return (self._cpu_seconds() - before) * 1e3 / count

    def _connect(self) -> http.client.HTTPSConnection:
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        tls.check_hostname = False
        tls.verify_mode = ssl.CERT_NONE
        return http.client.HTTPSConnection("127.0.0.1", self._server.port, context=tls)

    @staticmethod
    def _send(connection: http.client.HTTPSConnection, path: str, accept: str) -> None:
        connection.request("GET", path, headers={
            "Authorization": f"Bearer {TOKEN}", "Accept": accept, "Accept-Encoding": "gzip"})
        response = connection.getresponse()
        body = response.read()
        if response.status != 200:
            raise SystemExit(f"GET {path}: {response.status} {body[:1000]!r}")

    def _run_kubectl(self, *arguments: str) -> None:
        done = subprocess.run([*self._kubectl, *arguments], stdout=subprocess.DEVNULL, stderr=subprocess.PIPE,
                              text=True, check=False)
        if done.returncode != 0:
            raise SystemExit(f"kubectl {' '.join(arguments)} has failed: {done.stderr}")

    def _cpu_seconds(self) -> float:
        return float(sum(process.exact_cpu_s for process in self._processes))


def measure(asked: argparse.Namespace) -> dict[str, dict[str, list[float]]]:
    """Returns the cost in each round by command and side."""
    rounds: dict[str, dict[str, list[float]]] = {title: defaultdict(list) for title in (*REQUESTS, *COMMANDS)}
    with contextlib.ExitStack() as stack:
        sides = {name: Side(name, asked, stack) for name in ("Martlet", "Kubernetes")[:2 if asked.kubernetes else 1]}
        for number in range(asked.rounds):
            print(f"round {number + 1} of {asked.rounds}", file=sys.stderr)
            for title, costs in rounds.items():
                for name, side in sides.items():
                    costs[name].append(side.cost(title))
    return rounds


def show(figures: dict[str, Any]) -> None:
    print("| ms of server CPU time | Martlet | Kubernetes | ratio |\n|---|---:|---:|---:|")
    for title, costs in figures["rounds"].items():
        own, other = costs["Martlet"], costs.get("Kubernetes")
        against = " | "
        if other:
            ratio = statistics.median(mine / theirs for mine, theirs in zip(own, other, strict=True))
            against = f"{statistics.median(other):,.1f} | {ratio:.2f}"
        print(f"| {title if title in REQUESTS else f'kubectl {title}'} | {statistics.median(own):,.1f} | {against} |")
    print("\nMedians of the rounds, and of their ratios.", yardstick.sentence(figures["machine"]))


def main() -> None:
    parser = argparse.ArgumentParser(prog="tools/bench commands")
    parser.add_argument("--martlet", required=True)
    parser.add_argument("--work", type=Path, required=True)
    parser.add_argument("--kubectl", required=True)
    parser.add_argument("--etcd")
    parser.add_argument("--kubernetes", type=lambda text: Path(text).absolute())
    parser.add_argument("--scale", type=positive, default=10)
    parser.add_argument("--rounds", type=positive, default=3)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--json", action="store_true")
    parser.set_defaults(members=1, on_etcd=False)
    asked = parser.parse_args()
    planes.check_programs(parser, asked, "apiserver")
    machine = yardstick.measure(asked.work)
    try:
        figures = {"rounds": measure(asked), "machine": machine}
    except StartFailed as failure:
        raise SystemExit(str(failure)) from failure
    if asked.json:
        print(json.dumps(figures))
    else:
        show(figures)


if __name__ == "__main__":
    main()
