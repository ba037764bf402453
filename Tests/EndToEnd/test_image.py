"""The OCI image of tools/package. Each component runs in its unpacked files, as an ordinary user."""

import os
import pathlib
import shutil
import subprocess

import pytest

from image import unpack
from skips import skip_on_this_machine
from upstream import COMPONENTS, SCHEDULER, MixedCluster, Process
from waiting import PATIENCE_SECONDS

pytestmark = pytest.mark.release

#: Gives the root what a container runtime would, and the node's files at their own path.
ENTER = """
root=$1 node=$2
shift 2
mkdir -p "$root/proc" "$root/dev" "$root$node"
mount --rbind /proc "$root/proc" && mount --rbind /dev "$root/dev" && mount --bind "$node" "$root$node" || exit
exec chroot --userspec 65534:65534 "$root" "$@"
"""


class Containers(MixedCluster):
    def launch(self, name, maker, *flags, environment=None):
        tools = os.pathsep.join([self.environment["PATH"], "/usr/sbin", "/usr/bin", "/sbin", "/bin"])
        words = [
            pathlib.Path(shutil.which("unshare")),
            "--mount",
            "sh",
            "-c",
            ENTER,
            "sh",
            self.root,
            self.folder,
            name,
            *flags,
        ]
        return Process(words, self.folder / f"{name}.txt", {"PATH": tools, **(environment or {})}, user={})


def test_the_three_components_run_a_cluster(tmp_path):
    if subprocess.run(["unshare", "--mount", "true"], capture_output=True).returncode:
        skip_on_this_machine("cannot create a mount namespace")
    (tmp_path / "node").mkdir()
    cluster = Containers(tmp_path / "node")
    try:
        cluster.root = tmp_path / "root"
        cluster.environment = unpack(cluster.root)
        for component in COMPONENTS[:2]:
            cluster.use(component, "martlet")
        cluster.start_nodes()
        # The scheduler has no kubeconfig, but a service account, as in a pod.
        cluster.kubectl(
            "create", "clusterrolebinding", "a", "--clusterrole=cluster-admin", "--serviceaccount=default:default"
        )
        account = cluster.root / "var/run/secrets/kubernetes.io/serviceaccount"
        account.mkdir(parents=True)
        (account / "token").write_text(cluster.until(lambda: cluster.kubectl("create", "token", "default")))
        shutil.copyfile(cluster.folder / "pki/ca.crt", account / "ca.crt")
        cluster.running[SCHEDULER] = cluster.launch(
            SCHEDULER,
            "martlet",
            "--strategy=bin-packing",
            "--secure-port=0",
            environment={"KUBERNETES_SERVICE_HOST": "127.0.0.1", "KUBERNETES_SERVICE_PORT": str(cluster.port)},
        )
        cluster.until(lambda: len(cluster.get("/api/v1/nodes")["items"]) == 2)
        pod = {
            "containers": [{"name": "a", "image": "a", "resources": {"requests": {"cpu": "1"}}}],
            "restartPolicy": "Never",
        }
        cluster.must(
            "POST",
            "/apis/batch/v1/namespaces/default/cronjobs",
            {
                "metadata": {"name": "a"},
                "spec": {
                    "schedule": "0 0 1 1 *",
                    "timeZone": "Europe/Paris",
                    "jobTemplate": {"spec": {"template": {"spec": pod}}},
                },
            },
        )
        for name in "abc":
            cluster.must("POST", "/api/v1/namespaces/default/pods", {"metadata": {"name": name}, "spec": pod})
        assert (
            len(cluster.until(lambda: {pod["spec"]["nodeName"] for pod in cluster.get("/api/v1/pods")["items"]})) == 1
        )
        for component in reversed(COMPONENTS):
            process = cluster.running[component].process
            assert "Uid:\t65534" in pathlib.Path(f"/proc/{process.pid}/status").read_text()
            process.terminate()
            assert process.wait(PATIENCE_SECONDS) == 0
    finally:
        cluster.close()
