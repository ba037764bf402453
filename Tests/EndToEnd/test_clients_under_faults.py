"""Martlet's own clients and components under `martlet dev --faults`.

Kubernetes' components show that the faults are legal."""

import contextlib
import json
import pathlib
import shutil
import subprocess
import sys
from collections.abc import Iterator

import pytest

from faulty_plane import FaultyPlane
from moving import APPS, PODS, Cluster, app, is_ready
from plane import API_ONLY, BIN, ROOT
from seeds import seeds
from upstream import CONTROLLERS, KUBERNETES, SCHEDULER, Process, needs_kubernetes
from waiting import PATIENCE_SECONDS, eventually

#: The user of the kubeconfig.
ADMIN = "kubernetes-admin"
JOBS = "/apis/batch/v1/namespaces/default/jobs"
#: Writes for longer than a watch lasts.
FOLLOWER = """
import sys, threading, time
from martlet.bulk import Client, Create, Selection, Snapshot

def write():
    for batch in range(40):
        maps = [{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"generateName": "m-"},
                 "data": {"n": f"{batch}-{n}"}} for n in range(5)]
        outcomes.extend(client.submit(map(Create, maps), namespace="default"))
        time.sleep(0.4)

with Client(sys.argv[1]) as client:
    selection, outcomes, seen = Selection("v1", "configmaps", namespace="default"), [], set()
    writer = threading.Thread(target=write)
    writer.start()
    for event in client.follow(selection):
        seen.update(one["data"]["n"] for one in (event.objects if isinstance(event, Snapshot) else [event.object]))
        if len(seen) == 200:
            break
    writer.join()
    assert all(outcome.ok for outcome in outcomes), outcomes
    assert all(len(client.read(selection).objects) == 200 for _ in range(30))
"""


def martlet(plane: FaultyPlane, *words: object, program: str = "martlet") -> str:
    done = subprocess.run(
        [BIN / program, *map(str, words), "--kubeconfig", plane.kubeconfig],
        capture_output=True,
        text=True,
        timeout=2 * PATIENCE_SECONDS,
    )
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


@pytest.mark.parametrize("seed", seeds([1, 2]))
def test_drain_and_rebalance_finish_without_downtime(tmp_path: pathlib.Path, seed: int) -> None:
    with FaultyPlane(tmp_path, ADMIN, seed, "--simulated-nodes=4") as plane:
        cluster = Cluster(plane)
        for number in range(8):
            cluster.run(f"web-{number}", "100m", kind="deployments")
        cluster.run("db", "100m", replicas=4, kind="statefulsets")
        pods, since = cluster.pods(), cluster.revision()

        martlet(plane, "scheduler", "advise")
        martlet(plane, "drain", "node-1", "--yes", "--probation=0s")
        assert "node-1" not in {node for _, node in cluster.places()}
        said = martlet(plane, "rebalance", "--yes", "--probation=0s", "--no-survive-node-loss", "--allow=SoftRules")
        eventually(lambda: sum(map(is_ready, cluster.pods())) == len(cluster.pods()) == len(pods))
        assert len({node for _, node in cluster.places()}) == 2, said
        assert sorted(map(app, cluster.pods())) == sorted(map(app, pods)) and not cluster.tainted()
        assert all(pod["metadata"].get("ownerReferences") for pod in cluster.pods())
        cluster.assert_always_ready(pods, since)
        assert any("executed" in fault for fault in plane.faults)


@pytest.mark.parametrize("seed", seeds([1, 2]))
@pytest.mark.parametrize("words", [["submit"], ["apply"], ["submit", "--atomic"]], ids=["create", "apply", "atomic"])
def test_submit_creates_each_object_once(tmp_path: pathlib.Path, seed: int, words: list[str]) -> None:
    count = 5 if "--atomic" in words else 100
    objects = [
        {
            "apiVersion": "v1",
            "kind": "ConfigMap",
            "data": {"number": str(number)},
            "metadata": {"name": f"m{number}"} if number % 2 or words != ["submit"] else {"generateName": "m-"},
        }
        for number in range(count)
    ]
    with FaultyPlane(tmp_path, ADMIN, seed, "--simulated-nodes=0", *API_ONLY) as plane:
        (tmp_path / "maps.json").write_text("\n".join(map(json.dumps, objects)))
        martlet(plane, *words, "-f", tmp_path / "maps.json", program="martlet-wire")
        stored = json.loads(plane.curl("/api/v1/namespaces/default/configmaps")[1])["items"]
        assert sorted(int(one["data"]["number"]) for one in stored) == list(range(count))
        assert martlet(plane, "export", "configmaps", program="martlet-wire").count("number:") == count


@pytest.mark.parametrize("seed", seeds([1]))
def test_the_python_client_writes_and_follows(tmp_path: pathlib.Path, seed: int) -> None:
    package = shutil.copytree(ROOT / "packaging/python", tmp_path / "python")
    subprocess.run(
        [
            sys.executable,
            "-m",
            "grpc_tools.protoc",
            "-I",
            ROOT / "proto",
            f"--python_out={package}",
            "martlet/bulk/v1/bulk.proto",
        ],
        check=True,
    )
    with FaultyPlane(tmp_path / "plane", ADMIN, seed, "--simulated-nodes=0", *API_ONLY) as plane:
        subprocess.run(
            [sys.executable, "-c", FOLLOWER, plane.kubeconfig],
            env={"PYTHONPATH": package},
            check=True,
            timeout=PATIENCE_SECONDS,
        )
        assert any("watch" in fault for fault in plane.faults)


@contextlib.contextmanager
def components(plane: FaultyPlane, maker: str) -> Iterator[None]:
    with contextlib.ExitStack() as stack:
        running = []
        for name in (CONTROLLERS, SCHEDULER):
            program = [KUBERNETES / name] if maker == "kubernetes" else [BIN / "martlet", name]
            flags = [
                f"--kubeconfig={plane.kubeconfig}",
                "--secure-port=0",
                "--leader-elect-lease-duration=60s",
                "--leader-elect-renew-deadline=50s",
            ]
            if name == CONTROLLERS:
                flags.append(f"--flex-volume-plugin-dir={plane.folder}/volumes")
            running.append(Process([*program, *flags], plane.folder / f"{name}.txt"))
            stack.callback(running[-1].stop)
        yield
        assert [one.process.poll() for one in running] == [None, None]


@pytest.mark.parametrize("seed", seeds([1]))
@pytest.mark.parametrize("maker", ["martlet", pytest.param("kubernetes", marks=needs_kubernetes)])
def test_separate_controllers_and_schedulers_converge(tmp_path: pathlib.Path, maker: str, seed: int) -> None:
    with FaultyPlane(tmp_path, ADMIN, seed, *API_ONLY) as plane, components(plane, maker):
        cluster = Cluster(plane)

        def running() -> dict[str, list[str]]:
            found: dict[str, list[str]] = {}
            for pod in cluster.must("GET", PODS)["items"]:
                if pod["status"]["phase"] != "Succeeded":
                    found.setdefault(app(pod), []).append(is_ready(pod) and pod["spec"]["containers"][0]["image"])
            return found

        def endpoints() -> int:
            slices = cluster.must(
                "GET", "/apis/discovery.k8s.io/v1/namespaces/default/endpointslices?labelSelector=app"
            )
            return len({end["targetRef"]["name"] for one in slices["items"] for end in one.get("endpoints") or []})

        cluster.create("web", "10m", replicas=6, kind="deployments")
        cluster.create("db", "10m", replicas=3, kind="statefulsets")
        cluster.create("agent", "10m", kind="daemonsets")
        cluster.must(
            "POST",
            "/api/v1/namespaces/default/services",
            {
                "metadata": {"name": "web", "labels": {"app": "web"}},
                "spec": {"selector": {"app": "web"}, "ports": [{"port": 80}]},
            },
        )
        template = {
            "metadata": {"labels": {"app": "task"}},
            "spec": {"restartPolicy": "Never", "containers": [{"name": "main", "image": "task"}]},
        }
        cluster.must(
            "POST",
            JOBS,
            {
                "metadata": {"name": "task"},
                "spec": {"completionMode": "Indexed", "completions": 6, "parallelism": 3, "template": template},
            },
        )
        eventually(lambda: running() == {"web": ["main"] * 6, "db": ["main"] * 3, "agent": ["main"] * 3})

        containers = [{"name": "main", "image": "new"}]
        cluster.must(
            "PATCH",
            f"{APPS}/deployments/web",
            {"spec": {"replicas": 4, "template": {"spec": {"containers": containers}}}},
        )
        cluster.must("DELETE", f"{APPS}/daemonsets/agent")
        cluster.must("PATCH", f"{APPS}/statefulsets/db", {"spec": {"replicas": 2}})
        eventually(lambda: running() == {"web": ["new"] * 4, "db": ["main"] * 2} and endpoints() == 4)
        eventually(lambda: cluster.must("GET", f"{JOBS}/task")["status"].get("completedIndexes") == "0-5")
        assert len(cluster.must("GET", f"{APPS}/replicasets")["items"]) == 2
        assert any("executed" in fault for fault in plane.faults)
