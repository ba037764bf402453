"""Keeps two clusters under steady churn, and checks that the memory of each member levels off.

`tools/faults/stress soak` runs it. One cluster has the built-in store, and the other has etcd. Both have three members.
"""
import argparse
import os
import pathlib
import random
import shutil
import signal
import sys
import tempfile
import threading
import time
from concurrent.futures import FIRST_EXCEPTION, ThreadPoolExecutor, wait

sys.path.append(str(pathlib.Path(__file__).resolve().parent.parent / "EndToEnd"))

from churn import Churn  # noqa: E402
from client import ClusterError, Endpoint  # noqa: E402
from etcd import Etcd  # noqa: E402
from members import Members, free_ports  # noqa: E402
from memory import Memory, measure  # noqa: E402
from plane import ControlPlane  # noqa: E402
from trend import SLOPE_MAX_MB_PER_MINUTE, Sample, levels_off, slope  # noqa: E402

# Fractions of the run. The member that runs the controllers is dead between the first two.
KILL_AT = 0.1
RESTART_AT = 0.35
#: Where the judged part of the run begins. Caches fill the heap first. The log has its full size within minutes, but
#: its floor and ceiling vary by a segment, which a shorter part would take for growth.
JUDGED_FROM = {"heap": 0.6, "segments": 0.0}
#: Events and history are kept for this fraction of the run, so that both reach their full size early.
RETENTION = 1 / 30
ROUND_SECONDS = 2.5
SAMPLES = 240
PROGRESS_LINES = 20


class Soak:
    """The run of one cluster."""

    def __init__(self, store: str, folder: pathlib.Path, minutes: float, seed: int, stop: threading.Event) -> None:
        self.store = store
        self.folder = folder
        self.minutes = minutes
        self.chance = random.Random(seed)
        self.stop = stop
        self.planes: list[ControlPlane] = []
        self.etcd: Etcd | None = None
        self.dead: ControlPlane | None = None
        self.samples: dict[ControlPlane, list[tuple[float, Memory]]] = {}
        self.summary = ""

    def start(self) -> None:
        self.folder.mkdir()
        retention = f"{max(1, round(self.minutes * 60 * RETENTION))}s"
        flags = ["--simulated-nodes", "4", "--event-ttl", retention, "--etcd-compaction-interval", retention]
        if self.store == "built-in":
            members = Members(self.folder, 3, *flags)
            self.planes = members.planes
            members.start()
            return
        self.etcd = Etcd(self.folder)
        for number, port in enumerate(free_ports(3), 1):
            folder = self.folder / f"n{number}"
            folder.mkdir()
            if self.planes:
                # The servers of one cluster share their CA and their key for tokens.
                (folder / "data/pki").mkdir(parents=True)
                for name in ("ca.crt", "ca.key", "sa.key"):
                    shutil.copy(self.planes[0].data / "pki" / name, folder / "data/pki")
            self.planes.append(ControlPlane(
                folder, "--name", folder.name, "--listen", f"127.0.0.1:{port}", "--etcd-servers", self.etcd.urls,
                *flags))
            self.planes[-1].start()

    def close(self) -> None:
        for plane in self.planes:
            if plane.process is not None:
                plane.kill()
        if self.etcd is not None:
            self.etcd.stop()

    @property
    def running(self) -> list[ControlPlane]:
        return [plane for plane in self.planes if plane is not self.dead]

    @property
    def endpoints(self) -> list[Endpoint]:
        return [Endpoint(int(plane.url.rsplit(":", 1)[1]), str(plane.data / "pki/ca.crt")) for plane in self.running]

    def controller_member(self) -> ControlPlane:
        if self.etcd is None:
            return next((plane for plane in self.planes if "etcd_server_is_leader 1\n" in plane.curl("/metrics")[1]),
                        self.planes[0])
        lease = self.planes[0].get("/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/kube-controller-manager")
        holder = lease["spec"]["holderIdentity"]
        return next(plane for plane in self.planes if holder.startswith(plane.folder.name))

    def run(self) -> None:
        self.start()
        self.samples = {plane: [] for plane in self.planes}
        churn = Churn(self.endpoints, self.chance)
        begin = time.monotonic()
        was_killed = False
        samples = 0
        while (fraction := (time.monotonic() - begin) / 60 / self.minutes) < 1 and not self.stop.is_set():
            round_end = time.monotonic() + ROUND_SECONDS
            if fraction >= KILL_AT and not was_killed:
                was_killed = True
                self.dead = self.controller_member()
                self.dead.kill()
            elif fraction >= RESTART_AT and self.dead is not None:
                self.dead.start()
                self.dead = None
            churn.client.endpoints = self.endpoints
            churn.step()
            if fraction * SAMPLES >= samples:
                self.measure(fraction * self.minutes, says_progress=samples % (SAMPLES // PROGRESS_LINES) == 0)
                samples += 1
            self.stop.wait(round_end - time.monotonic())
        self.summary = (f"{self.store}: {churn.round} rounds, {churn.client.requests} requests, "
                        f"{churn.client.retries} retries, {churn.completed_jobs} of {churn.jobs} jobs completed")
        if churn.completed_jobs <= churn.jobs / 2 and not self.stop.is_set():
            raise ClusterError(f"{self.summary}, which is too few")

    def measure(self, minute: float, says_progress: bool) -> None:
        for plane in self.running:
            if plane.process.poll() is not None:
                raise ClusterError(f"{self.store} {plane.folder.name} exited with status {plane.process.returncode}")
            self.samples[plane].append((minute, measure(plane.process.pid)))
        if says_progress:
            sizes = ["  dead" if plane is self.dead else f"{self.samples[plane][-1][1].heap:6.1f}"
                     for plane in self.planes]
            print(f"minute {minute:4.1f}  {self.store:8} {' '.join(sizes)} MB of heap", file=sys.stderr, flush=True)

    def report(self) -> bool:
        """Prints two rows for each member, and returns whether the memory of all has levelled off.

        The segments swing by more than a slow leak adds to the heap, so each has its own slope."""
        verdicts = []
        for plane, measured in self.samples.items():
            rows = [("minute", *Memory._fields), *((minute, *memory) for minute, memory in measured)]
            (plane.folder / "memory.csv").write_text("".join(",".join(map(str, row)) + "\n" for row in rows))
            descriptors = len(os.listdir(f"/proc/{plane.process.pid}/fd"))
            samples = {part: [Sample(minute, getattr(memory, part)) for minute, memory in measured]
                       for part in JUDGED_FROM}
            parts = {part: [sample for sample in samples[part] if sample.minute >= fraction * self.minutes]
                     for part, fraction in JUDGED_FROM.items()}
            if any(len(judged) < 2 for judged in parts.values()):
                raise ClusterError("the run was too short to measure a slope: raise --minutes")
            verdicts.append(levels_off(*parts.values()))
            for part, judged in parts.items():
                print(f"{self.store:8} {plane.folder.name:6} {descriptors:11} {part:8} {judged[0].minute:11.0f} "
                      f"{judged[0].megabytes:8.1f} {judged[-1].megabytes:8.1f} "
                      f"{max(sample.megabytes for sample in samples[part]):8.1f} {slope(judged):+10.3f}  "
                      f"{'level' if verdicts[-1] else 'GROWS'}")
        return all(verdicts)


def main() -> int:
    parser = argparse.ArgumentParser(prog="tools/faults/stress soak")
    parser.add_argument("--minutes", type=float, default=60)
    parser.add_argument("--store", choices=["built-in", "etcd"])
    parser.add_argument("--seed", type=int, default=random.randrange(1 << 32))
    options = parser.parse_args()
    if not 0 < options.minutes < float("inf"):
        parser.error("--minutes must be a positive number")
    folder = pathlib.Path(tempfile.mkdtemp(prefix="martlet-soak-"))
    print(f"seed {options.seed}; logs and data in {folder}", file=sys.stderr, flush=True)
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    stop = threading.Event()
    soaks = [Soak(store, folder / store, options.minutes, options.seed, stop)
             for store in ([options.store] if options.store else ["built-in", "etcd"])]
    try:
        with ThreadPoolExecutor() as threads:
            runs = [threads.submit(soak.run) for soak in soaks]
            try:
                wait(runs, return_when=FIRST_EXCEPTION)
            finally:
                stop.set()
        for run in runs:
            run.result()
        print(*(soak.summary for soak in soaks), sep="\n")
        print("Memory in MB: the resident heap and stacks, and the mapped segments of the store.")
        print(f"Together, the two may rise by {SLOPE_MAX_MB_PER_MINUTE} MB per minute.")
        print("store    member descriptors memory   from minute    first     last     peak      slope")
        is_level = all([soak.report() for soak in soaks])
    except ClusterError as error:
        print(error, file=sys.stderr)
        is_level = False
    finally:
        for soak in soaks:
            soak.close()
    if is_level:
        shutil.rmtree(folder)
    return 0 if is_level else 1


if __name__ == "__main__":
    sys.exit(main())
