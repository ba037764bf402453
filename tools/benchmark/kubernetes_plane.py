"""Kubernetes' own kube-apiserver, etcd and kube-scheduler, as one server under test."""
import contextlib
import json
import subprocess
from collections.abc import Iterator
from pathlib import Path

from etcd import Etcd
from process import Process
from server import TOKEN, KubeAPIServer, Server, StartFailed

#: kube-scheduler's default of 50 requests per second would be all that is measured.
REQUESTS_PER_SECOND = 5_000


def write_kubeconfig(server: Server, directory: Path) -> Path:
    path = directory / "bench.kubeconfig"
    path.write_text(json.dumps({
        "apiVersion": "v1", "kind": "Config", "current-context": "bench",
        "clusters": [{"name": "bench", "cluster": {
            "server": f"https://127.0.0.1:{server.port}", "insecure-skip-tls-verify": True}}],
        "users": [{"name": "bench", "user": {"token": TOKEN}}],
        "contexts": [{"name": "bench", "context": {"cluster": "bench", "user": "bench"}}]}))
    return path


@contextlib.contextmanager
def component(server: Server, program: Path, *flags: str) -> Iterator[subprocess.Popen[bytes]]:
    """Runs kube-scheduler or kube-controller-manager. It is an error if it exits by itself."""
    with subprocess.Popen([program, "--secure-port=0", *flags], stdout=server.log, stderr=server.log) as child:
        try:
            yield child
        finally:
            if child.poll() is not None:
                raise StartFailed(f"{program.name} has exited:\n" + Path(server.log.name).read_text()[-2000:])
            child.kill()


def start_components(programs: Path, server: Server, work: Path, stack: contextlib.ExitStack,
                     has_default_rates: bool = False) -> list[Process]:
    """Starts kube-scheduler and kube-controller-manager for the kube-apiserver whose directory is `work`."""
    flags = [f"--kubeconfig={write_kubeconfig(server, work)}", "--leader-elect=false"]
    if not has_default_rates:
        flags += [f"--kube-api-qps={REQUESTS_PER_SECOND}", f"--kube-api-burst={REQUESTS_PER_SECOND}"]
    scheduler = stack.enter_context(component(server, programs / "kube-scheduler", *flags))
    controllers = stack.enter_context(component(
        server, programs / "kube-controller-manager", *flags, f"--flex-volume-plugin-dir={work}/volumes",
        f"--root-ca-file={work}/apiserver.crt"))
    return [Process(scheduler.pid), Process(controllers.pid)]


class KubernetesPlane(KubeAPIServer):
    """Its CPU time and memory are those of all three processes."""

    def __init__(self, api_server: str, scheduler: str, etcd: Etcd, work: str) -> None:
        super().__init__(api_server, work, etcd)
        self.etcd = etcd
        kubeconfig = write_kubeconfig(self, Path(work))
        configuration = Path(work) / "scheduler.json"
        configuration.write_text(json.dumps({
            "apiVersion": "kubescheduler.config.k8s.io/v1", "kind": "KubeSchedulerConfiguration",
            "leaderElection": {"leaderElect": False},
            "clientConnection": {
                "kubeconfig": str(kubeconfig), "qps": REQUESTS_PER_SECOND, "burst": REQUESTS_PER_SECOND}}))
        self.scheduler = subprocess.Popen(
            [scheduler, "--config", str(configuration), "--secure-port", "0"], stdout=self.log, stderr=self.log)

    def __exit__(self, *details: object) -> None:
        self.scheduler.kill()
        self.scheduler.wait()
        self.process.kill()
        super().__exit__(*details)

    def check(self) -> None:
        if self.scheduler.poll() is not None:
            raise StartFailed("kube-scheduler has exited:\n" + Path(self.log.name).read_text()[-2000:])

    def processes(self) -> list[Process]:
        return [Process(self.process.pid), Process(self.scheduler.pid), self.etcd.process]

    @property
    def cpu_s(self) -> float:
        return float(sum(process.cpu_s for process in self.processes()))

    @property
    def memory_mb(self) -> float:
        return float(sum(process.resident_mb for process in self.processes()))
