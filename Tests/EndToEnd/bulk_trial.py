"""A client creates Jobs while members of a cluster of three are killed and stalled. Each Job must exist exactly once.

MARTLET_TRIAL_JOBS is the number of Jobs in one run of the client. `pytest -s` shows the faults and the times.
"""
import collections
import itertools
import os
import signal
import subprocess
import time

from members import Members, ask, connect, is_leader
from waiting import eventually

JOBS = int(os.environ.get("MARTLET_TRIAL_JOBS", "1000"))
#: After each of its faults, the serving member is a follower, so that the next one hits another member.
FAULTS = [("kill", "leader"), ("kill", "serving"), ("stall", "leader"), ("stall", "serving"), ("kill", "other"),
          ("stall", "other")]
#: The client runs again until it has met the faults of the leader and of the serving member.
FAULTS_MIN = 4
FAULTS_PER_RUN_MAX = 24


def run_trial(folder, command):
    """`command(kubeconfig, namespace, count)` returns the words of a client that numbers its Jobs in `args`."""
    members = Members(folder, 3, "--disable", "controllers,scheduler").start()
    faults = itertools.cycle(FAULTS)
    fault_count = 0
    count = JOBS
    for number in itertools.count():
        namespace = f"run-{number}"
        serving = members.planes[(members.leader() + 1) % 3]
        create_namespace(serving, namespace)
        words = command(serving.kubeconfig, namespace, count)
        began = time.monotonic()
        met = []
        with subprocess.Popen(words) as client:
            try:
                while has_progressed(client, serving, namespace, count):
                    met.append(next(faults))
                    inject(*met[-1], members, serving)
                assert client.wait() == 0, met
            finally:
                client.kill()
        print(f"{count} Jobs in {time.monotonic() - began:.0f} s through", *(f"{a} {b}," for a, b in met))
        stored = collections.Counter(numbers(serving, namespace))
        assert [job for job in range(count) if stored[job] != 1] == [] and len(stored) == count, met
        fault_count += len(met)
        if fault_count >= FAULTS_MIN:
            break
        if not met:
            count *= 2
    assert all(status == 0 for status in members.stop())


def create_namespace(plane, name):
    eventually(lambda: ask(connect(plane), "POST", "/api/v1/namespaces", {"metadata": {"name": name}})[0] in (201, 409))


def has_progressed(client, plane, namespace, count):
    """Waits until more Jobs are stored. Returns whether the client has work left then."""
    def stored():
        page = plane.get(f"/apis/batch/v1/namespaces/{namespace}/jobs?limit=1")
        return len(page["items"]) + page["metadata"].get("remainingItemCount", 0)

    goal = min(count, eventually(lambda: [stored()])[0] + count // FAULTS_PER_RUN_MAX)
    seen = eventually(lambda: [count] if client.poll() is not None else [now for now in [stored()] if now >= goal])
    return seen[0] < count


def inject(fault, role, members, serving):
    """Returns when the member is back."""
    leader = members.planes[members.leader()]
    other = next(plane for plane in members.planes if plane not in (leader, serving))
    victim = {"leader": leader, "serving": serving, "other": other}[role]
    # Writes pile up at a stopped member, also before it is killed.
    victim.process.send_signal(signal.SIGSTOP)
    time.sleep(0.3)
    if fault == "kill":
        victim.kill()
    eventually(lambda: any(is_leader(plane) for plane in members.planes if plane is not victim))
    if fault == "kill":
        victim.start()
    else:
        victim.process.send_signal(signal.SIGCONT)


def numbers(plane, namespace):
    token = ""
    while True:
        path = f"/apis/batch/v1/namespaces/{namespace}/jobs?limit=5000&continue={token}"
        page = eventually(lambda path=path: plane.get(path))
        yield from (int(job["spec"]["template"]["spec"]["containers"][0]["args"][0]) for job in page["items"])
        if not (token := page["metadata"].get("continue")):
            return
