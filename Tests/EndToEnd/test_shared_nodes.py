"""Simulated nodes in a cluster with several members, which ask for different numbers of them."""
import pathlib
import shutil
from collections.abc import Iterator

import pytest

from etcd import Etcd
from members import Members, ask, connect
from plane import ControlPlane
from waiting import eventually

PODS = "/api/v1/namespaces/default/pods"
LEASE = "/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/martlet-simulated-nodes"
RECORD = "/api/v1/namespaces/kube-system/configmaps/martlet-simulated-nodes"
COUNTS = (3, 1, 0)


@pytest.fixture(params=["built-in", "etcd"])
def planes(request: pytest.FixtureRequest, tmp_path: pathlib.Path) -> Iterator[list[ControlPlane]]:
    if request.param == "etcd":
        etcd = Etcd(tmp_path)
        request.addfinalizer(etcd.stop)
        planes = []
        for name in ("n1", "n2", "n3"):
            (tmp_path / name).mkdir()
            planes.append(ControlPlane(tmp_path / name, "--name", name, "--etcd-servers", etcd.urls))
    else:
        members = Members(tmp_path)
        planes = members.planes
    for plane, count in zip(planes, COUNTS, strict=True):
        plane.flags += ("--simulated-nodes", str(count))
    if request.param == "etcd":
        planes[0].start()
        for plane in planes[1:]:
            shutil.copytree(planes[0].data / "pki", plane.data / "pki")
            plane.start()
    else:
        members.start()
    yield planes
    for plane in planes:
        plane.kill()


def run_pods(plane: ControlPlane, prefix: str) -> dict[str, tuple[str, str]]:
    """Runs a new pod on each node. Returns the address and the resource version of all pods."""
    for number in range(1, max(COUNTS) + 1):
        spec = {"nodeName": f"node-{number}", "containers": [{"name": "c", "image": "i"}]}
        pod = {"metadata": {"name": f"{prefix}-{number}"}, "spec": spec}
        # The namespace may not have its service account yet.
        eventually(lambda pod=pod: ask(connect(plane), "POST", PODS, pod)[0] in (201, 409))
    eventually(lambda: all(pod["status"]["phase"] == "Running" for pod in plane.get(PODS)["items"]))
    return {pod["metadata"]["name"]: (pod["status"]["podIP"], pod["metadata"]["resourceVersion"])
            for pod in plane.get(PODS)["items"]}


def test_one_member_runs_the_nodes_of_all_and_another_takes_over(planes: list[ControlPlane]) -> None:
    most, fewer, none = planes
    eventually(lambda: len(none.get("/api/v1/nodes")["items"]) == max(COUNTS))
    # The member with the most nodes may have lost a conflict, and not have recorded its number yet.
    eventually(lambda: str(max(COUNTS)) in none.get(RECORD)["data"].values())
    pods = run_pods(none, "first")
    for stopped, other in ((most, fewer), (fewer, most)):
        assert stopped.stop() == 0
        later = run_pods(none, f"without-{stopped.folder.name}")
        assert none.get(LEASE)["spec"]["holderIdentity"].startswith(other.folder.name)
        assert pods.items() < later.items(), "running pods are not written again"
        assert len({address for address, _ in later.values()}) == len(later)
        pods = later
        stopped.start()
