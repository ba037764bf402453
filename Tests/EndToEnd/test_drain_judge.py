"""`martlet drain` is never worse than `kubectl drain`, and its plan is true. So is that of `martlet rebalance`.

Each seed generates a cluster. kubectl drains one copy of it, and Martlet another, on Kubernetes' components or on
Martlet's.

A drain that waits for a budget or a replacement never ends. The test interrupts it when the cluster's state explains
each pod that is left, so that no verdict depends on the machine's speed. With --allow-downtime, only a budget may then
keep a pod.
"""

import concurrent.futures
import contextlib
import json
import os
import pathlib
import signal
import subprocess
import time
from collections.abc import Callable, Iterator

import pytest

from drain_site import USER_ID, Copy, Site, app_of, has_sidecar, is_moving, is_serving, is_terminating, matches, name_of
from drain_stories import (
    JOB,
    PRIMARY,
    STATEFUL_SET,
    Story,
    Workload,
    generate,
    generate_for_rebalancing,
    generate_with_timeout,
)
from kubectl import kubectl_program
from moving import Object
from plane import BIN
from seeds import seeds
from upstream import needs_kubernetes
from waiting import PATIENCE_SECONDS

pytestmark = needs_kubernetes

#: Together they have nearly all ingredients, and little waiting. A change of the generator needs a new choice.
SEEDS = [70, 83, 226, 321]
SEED_WITH_TIMEOUT = 20
SEED_FOR_REBALANCING = 1
FLAGS = ["--ignore-daemonsets", "--delete-emptydir-data", "--force"]
#: Only a failing test waits this long.
TIMEOUT_SECONDS = 2 * PATIENCE_SECONDS
#: kubectl repeats an eviction after five seconds.
RETRY_SECONDS = 6
#: Longer than Martlet waits for a missing pod or keeps quiet about a wait, and than a mock waits for anything.
PATIENT_SECONDS = 15


@pytest.fixture(scope="module", params=["martlet", "kubernetes"])
def site(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    with contextlib.ExitStack() as stack:
        yield Site(tmp_path_factory.mktemp(request.param), stack, request.param)


class Trial:
    """Drains two copies of a story, and compares them."""

    def __init__(self, site: Site, story: Story, folder: pathlib.Path) -> None:
        self.story = story
        self.timeout = f"--timeout={story.timeout_seconds or TIMEOUT_SECONDS}s"
        self.folder = folder
        self.theirs = Copy(site, self.story, f"kubectl-{story.seed}-{story.timeout_seconds or 0}")
        self.ours = Copy(site, self.story, f"martlet-{story.seed}-{story.timeout_seconds or 0}")
        self.plan: Object = {}
        self.result: Object = {}

    def run(self, copy: Copy, log: str, words: list[object], is_stuck: Callable[[], bool] = lambda: False) -> int:
        """Returns the exit status. Standard output and standard error are appended to two files."""
        command = [*words, *FLAGS, "--kubeconfig", copy.site.kubeconfig]
        with open(self.folder / f"{log}.out", "a") as output, open(self.folder / f"{log}.err", "a") as errors:
            process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=output, stderr=errors)
        try:
            copy.wait(lambda: process.poll() is not None or is_stuck(), seconds=TIMEOUT_SECONDS + PATIENCE_SECONDS)
            process.terminate()
            copy.wait(lambda: process.poll() is not None)
        finally:
            process.kill()
        return process.wait()

    def read(self, log: str) -> str:
        return (self.folder / log).read_text()

    def drain_with_kubectl(self) -> None:
        """Like one call for all nodes, it cordons them first, and continues with the next node after a failure."""
        copy = self.theirs
        copy.build()
        copy.begin()
        copy.cordon(True, copy.drained)
        for node in copy.drained:

            def is_stuck(node: str = node) -> bool:
                pods = [pod for pod in copy.remaining() if pod["spec"]["nodeName"] == node]
                return bool(pods) and copy.is_at_rest(RETRY_SECONDS) and all(map(copy.is_blocked, pods))

            words = [kubectl_program(), "drain", node, self.timeout]
            status = self.run(copy, "kubectl", [*words, "--cache-dir", os.environ["KUBECACHEDIR"]], is_stuck)
            assert status in (0, -signal.SIGTERM) or self.story.timeout_seconds, "kubectl has failed"
        self.kubectl_seconds = time.monotonic() - copy.start
        copy.await_rest(quiet_seconds=1)

    def drain_with_martlet(self) -> None:
        copy = self.ours
        copy.build()
        words = [BIN / "martlet", "drain", *copy.drained, "--json"]
        words += [] if self.story.timeout_seconds else ["--probation=1s"]
        self.specs = self.workload_specs()
        before = self.fingerprint()
        self.run(copy, "plan", [*words, "--dry-run"])
        self.dry_run_is_harmless = self.fingerprint() == before
        self.plan = json.loads(self.read("plan.out"))
        copy.begin()
        self.status = self.run(copy, "martlet", [*words, "--yes", self.timeout], self.is_stuck)
        self.left_at_exit = list(filter(copy.must_leave, copy.list_of("pods")))
        self.result = json.loads(self.read("martlet.out"))
        self.lost_at_exit = self.lost()
        copy.await_rest(quiet_seconds=2)

    def is_stuck(self) -> bool:
        copy = self.ours
        pods = copy.remaining()
        nodes = [node for node in copy.nodes() if name_of(node) in copy.drained]
        if not pods or not all(node["spec"].get("unschedulable") for node in nodes):
            return False
        return copy.is_at_rest(PATIENT_SECONDS) and all(copy.is_blocked(pod) or self.excuses(pod) for pod in pods)

    def lost(self) -> set[str]:
        """The titles of the workloads and Services that have been without a ready pod, or have lost their majority."""
        copy = self.ours

        def is_lost(workload: Workload) -> bool:
            counts = [len(names) for _, names in copy.ready_history({"app": workload.name})]
            return min(counts) == 0 or min(counts) < workload.majority <= counts[0]

        lost = [(one.kind, one.name) for one in self.story.workloads if one.kind != JOB and is_lost(one)]
        lost += [("Service", name) for name in self.story.services if copy.has_lost(name)]
        return {f"{kind} {copy.namespace}/{name}" for kind, name in lost}

    def workload_specs(self) -> Object:
        workloads = self.ours.list_of("deployments") + self.ours.list_of("statefulsets")
        return {name_of(one): (one["metadata"]["generation"], one["spec"]) for one in workloads}

    def fingerprint(self) -> list[object]:
        keys = ("uid", "labels", "annotations", "ownerReferences", "deletionTimestamp")
        pods = [[pod["metadata"].get(key) for key in keys] for pod in self.ours.list_of("pods")]
        nodes = [(node["spec"].get("unschedulable"), node["spec"].get("taints")) for node in self.ours.nodes()]
        return [pods, nodes, self.workload_specs()]

    def workload_of(self, pod: Object) -> Workload:
        return self.story.workload(app_of(pod))

    def is_listed(self, kind: str, name: str) -> bool:
        return f"{kind} {self.ours.namespace}/{name}" in self.plan["downtime"]

    def excuses(self, pod: Object) -> set[str]:
        """The reasons to keep a pod that the story and the cluster's state confirm, by the word that names each."""
        workload = self.workload_of(pod)
        found = {"lack"} if workload.injector == "down" and has_sidecar(pod) else set()
        if not is_serving(pod) or workload.kind == JOB:
            return found
        old = {one["metadata"]["uid"] for one in self.ours.pods.since(self.ours.start)[0][1]}
        new = [one for one in self.ours.pods_of(workload) if one["metadata"]["uid"] not in old]

        def may_stay_incomplete(one: Workload) -> bool:
            is_stalled = one.is_broken or one.unready is not None or self.story.may_lack_node(one)
            return is_stalled or one.can_surge and self.story.may_lack_extra_pod(one)

        is_awaited = workload.is_broken and any(not is_serving(one) and "nodeName" in one["spec"] for one in new)
        if is_awaited:
            found.add("downtime")
        is_needed = len(self.ours.serving({"app": workload.name})) <= max(1, workload.majority)
        if is_needed and may_stay_incomplete(workload) and not self.is_listed(workload.kind, workload.name):
            found.add("downtime")
        for name, selector in self.story.services.items():
            is_last = self.ours.serving(selector) == {name_of(pod)}
            has_cause = any(map(may_stay_incomplete, self.story.behind(name)))
            if is_last and has_cause and not self.is_listed("Service", name):
                found.add("downtime")
        return found

    def faults(self) -> Iterator[str]:
        yield from self.faults_of_plan()
        yield from self.faults_of_services()
        yield from self.faults_of_workloads()
        yield from self.faults_of_remaining_pods()
        yield from self.faults_of_new_pods()
        yield from self.faults_of_budgets()
        for rule in self.ours.broken_constraints() - self.theirs.broken_constraints():
            yield f"{rule} is broken, unlike with kubectl"
        # It changes the cluster, so it comes last.
        yield from self.faults_with_allowed_downtime()

    def faults_of_budgets(self) -> Iterator[str]:
        for workload in (one for one in self.story.workloads if one.budget):
            selector = {"app": workload.name} | (PRIMARY if workload.budget_selects_primary else {})
            counts = [len(names) for _, names in self.ours.ready_history(selector)]
            if min(counts) < min(counts[0], workload.ready_by_budget):
                yield f"{workload.name} had {min(counts)} ready pods, which breaks its budget"

    def faults_with_allowed_downtime(self) -> Iterator[str]:
        copy = self.ours

        def is_stuck() -> bool:
            pods = copy.remaining()
            return bool(pods) and copy.is_at_rest(RETRY_SECONDS) and all(map(copy.is_blocked, pods))

        if all(map(copy.is_blocked, copy.remaining())):
            return
        words = [BIN / "martlet", "drain", *copy.drained, "--yes", "--allow-downtime", f"--timeout={TIMEOUT_SECONDS}s"]
        status = self.run(copy, "forced", words, is_stuck)
        left = list(filter(copy.must_leave, copy.list_of("pods")))
        if status != (1 if left else 0) or not all(map(copy.is_blocked, left)):
            yield f"with --allow-downtime, the exit status is {status}, and {sorted(map(name_of, left))} are left"
        yield from self.faults_of_budgets()

    def faults_of_plan(self) -> Iterator[str]:
        if not self.dry_run_is_harmless:
            yield "--dry-run has changed the cluster"
        observed = {title for title in self.result["downtime"] if not title.startswith(("PodDisruptionBudget ", JOB))}
        if not self.lost_at_exit <= observed <= self.lost():
            yield f"the result lists the downtime of {sorted(observed)}, instead of {sorted(self.lost_at_exit)}"
        if self.workload_specs() != self.specs:
            yield "the spec of a workload has changed"
        left = set(map(name_of, self.left_at_exit))
        if self.status != (1 if left else 0):
            yield f"the exit status is {self.status}, and these pods are left: {sorted(left)}"
        if (reported := {pod["name"] for pod in self.result["pods"] if not pod["hasLeft"]}) != left:
            yield f"the result says that {sorted(reported)} are left, instead of {sorted(left)}"
        said = self.read("martlet.err")
        yield from (f"the drain does not say why it waits for {name}" for name in left - self.terminating_at_exit()
                    if f"{name} stays while" not in said and not self.was_machine_too_slow())

    def terminating_at_exit(self) -> set[str]:
        return set(map(name_of, filter(is_terminating, self.left_at_exit)))

    def was_machine_too_slow(self) -> bool:
        """kubectl needs a few seconds for a story with a timeout. If it took far longer, that timeout says nothing."""
        return bool(self.story.timeout_seconds) and self.kubectl_seconds > self.story.timeout_seconds / 3

    def faults_of_services(self) -> Iterator[str]:
        for name in self.story.services:
            if not self.ours.has_lost(name):
                continue
            if not self.is_listed("Service", name):
                yield f"Service {name} lost its last endpoint, and the plan does not list it"
            if not self.theirs.has_lost(name) and not self.was_kubectl_lucky(name):
                yield f"Service {name} lost its last endpoint, which kubectl kept"

    def was_kubectl_lucky(self, service: str) -> bool:
        """Whether kubectl has kept an endpoint only by winning a race, so that another run could lose it."""
        workloads = self.story.behind(service)
        first = self.theirs.ready_history(self.story.services[service])[0][1]
        pods = [pod for pod in self.theirs.pods.since(self.theirs.start)[0][1] if name_of(pod) in first]
        if any(pod["spec"]["nodeName"] not in self.theirs.drained for pod in pods):
            return False
        refusals = [line for line in self.read("kubectl.err").splitlines() if "disruption budget" in line]
        if not any(f'"{name}"' in line for name in first for line in refusals):
            # A replacement was ready before kubectl came to the last pod.
            return True
        # The budget allowed only some evictions, and those of other pods came first.
        is_partly_drained = any(0 < self.count_left(self.theirs, one) < self.count_at_first(one) for one in workloads)
        return is_partly_drained and "role" in self.story.services[service] and not workloads[0].budget_selects_primary

    def count_at_first(self, workload: Workload) -> int:
        return sum(node in self.story.drained for node in workload.nodes)

    def count_left(self, copy: Copy, workload: Workload) -> int:
        return sum(matches({"app": workload.name}, pod) for pod in copy.remaining())

    def faults_of_workloads(self) -> Iterator[str]:
        for workload in self.story.workloads:
            fewest = self.ours.fewest_ready(workload)
            if fewest == 0 and workload.can_surge and not self.story.may_lack_extra_pod(workload):
                yield f"{workload.name} lost its last ready pod, although it can surge"
            if workload.kind == JOB or self.is_listed(workload.kind, workload.name):
                continue
            if fewest == 0:
                yield f"{workload.name} lost its last ready pod, and the plan does not list it"
            elif workload.kind == STATEFUL_SET and fewest < workload.majority:
                yield f"{workload.name} lost its majority, and the plan does not list it"

    def faults_of_remaining_pods(self) -> Iterator[str]:
        """Compares workloads instead of nodes, so that one pod that blocks both drains does not excuse the others."""
        reasons = {pod["name"]: pod.get("reason", "") for pod in self.result["pods"]}
        for pod in self.ours.remaining():
            workload = self.workload_of(pod)
            reason = reasons.get(name_of(pod), "")
            if not reason:
                yield f"{name_of(pod)} stays without a reason"
            left_by_kubectl = self.count_left(self.theirs, workload)
            if self.count_left(self.ours, workload) <= left_by_kubectl or self.was_machine_too_slow():
                continue
            # A race decides which workloads get the last room, and with that, which budgets recover.
            is_race = left_by_kubectl > 0 or self.story.room and not self.story.has_node_autoscaler
            if is_race and self.ours.is_blocked(pod):
                continue
            if not any(word in reason for word in self.excuses(pod)):
                valid = sorted(self.excuses(pod)) or "none"
                yield f"{name_of(pod)} stays, unlike with kubectl. Its reason: {reason!r}. Valid reasons: {valid}"

    def faults_of_new_pods(self) -> Iterator[str]:
        for workload in self.story.workloads:
            pods = self.ours.pods_of(workload)
            if len(pods) > workload.replicas:
                yield f"{workload.name} has {len(pods)} pods instead of {workload.replicas}"
            for pod in pods:
                if is_moving(pod):
                    yield f"{name_of(pod)} is left in the middle of a move"
                if workload.injector and not has_sidecar(pod):
                    yield f"{name_of(pod)} has no sidecar"
                if workload.gets_user_id and pod["spec"]["securityContext"].get("runAsUser") != USER_ID:
                    yield f"{name_of(pod)} has no user ID"

    def report(self) -> Iterator[str]:
        yield f"== story\n{self.story}"
        for title, outcome in (("plan", self.plan), ("result", self.result)):
            yield f"== {title}\ndowntime: {outcome.get('downtime')}"
            yield from (json.dumps(pod) for pod in outcome.get("pods", []))
        for log in ("plan.err", "martlet.err", "forced.out", "kubectl.out", "kubectl.err"):
            if (self.folder / log).exists():
                yield f"== {log}\n{self.read(log).rstrip()}"
        for copy in (self.theirs, self.ours):
            if copy.start is None:
                continue
            yield f"== ready endpoints in {copy.namespace}"
            for service in self.story.services:
                yield f"Service {service}"
                for seconds, names in copy.endpoint_history(service):
                    yield f"  {seconds:5.1f} s  {' '.join(sorted(names)) or 'NONE'}"
            yield f"== pods in {copy.namespace}"
            for pod in sorted(copy.pods.objects, key=name_of):
                yield f"{name_of(pod)} on {pod['spec'].get('nodeName')}{'' if is_serving(pod) else ', not ready'}"
            yield from copy.unfinished_work()


@pytest.mark.parametrize("seed", seeds(SEEDS))
def test_a_drain_is_no_worse_than_kubectl_and_its_plan_is_true(site: Site, seed: int, tmp_path: pathlib.Path) -> None:
    judge(Trial(site, generate(seed), tmp_path))


@pytest.mark.parametrize("seed", seeds([SEED_WITH_TIMEOUT]))
def test_a_drain_finishes_within_the_timeout_of_kubectl(site: Site, seed: int, tmp_path: pathlib.Path) -> None:
    judge(Trial(site, generate_with_timeout(seed), tmp_path))


def judge(trial: Trial) -> None:
    with trial.theirs.stack, trial.ours.stack:
        try:
            with concurrent.futures.ThreadPoolExecutor() as pool:
                for drain in [pool.submit(trial.drain_with_kubectl), pool.submit(trial.drain_with_martlet)]:
                    drain.result()
            faults = list(trial.faults())
        finally:
            # pytest shows it after a failure, or with -rP.
            print("\n".join(trial.report()))
    if faults:
        pytest.fail("\n".join(faults), pytrace=False)


@pytest.mark.parametrize("goal", ["pack", "balance"])
@pytest.mark.parametrize("seed", seeds([SEED_FOR_REBALANCING]))
def test_a_rebalancing_harms_nobody(site: Site, seed: int, goal: str, tmp_path: pathlib.Path) -> None:
    story = generate_for_rebalancing(seed)
    print(story)
    copy = Copy(site, story, f"{goal}-{seed}")
    words = [BIN / "martlet", "rebalance", "--yes", "--json", "--probation=2s", "--kubeconfig", site.kubeconfig]
    words += [f"--node-selector=pool={copy.namespace}", "--balance" if goal == "balance" else "--allow=SoftRules"]
    with copy.stack, open(tmp_path / "result", "w") as output:
        copy.build()
        usual = copy.nodes_of_bystanders("before")
        copy.await_rest(quiet_seconds=1)
        old = {pod["metadata"]["uid"] for pod in copy.pods.objects}
        empty = set(map(name_of, copy.nodes())) - {pod["spec"]["nodeName"] for pod in copy.pods.objects}
        copy.begin()
        process = copy.stack.enter_context(subprocess.Popen(words, stdout=output))
        copy.stack.callback(process.kill)
        copy.wait(lambda: process.poll() is not None or {pod["metadata"]["uid"] for pod in copy.pods.objects} != old)
        # However slow the machine is, the bystanders arrive during the run.
        process.send_signal(signal.SIGSTOP)
        reached = copy.nodes_of_bystanders("during")
        process.send_signal(signal.SIGCONT)
        copy.wait(lambda: process.poll() is not None, seconds=TIMEOUT_SECONDS)
        copy.await_rest(quiet_seconds=2)
        result = json.loads((tmp_path / "result").read_text())
        faults = [f"Service {name} lost its last endpoint" for name in story.services if copy.has_lost(name)]
        # To balance, a run closes overloaded nodes, of which a story has none, and to separate replicas the empty ones.
        separates = any(move.get("balances") == "Nodes" for move in result["plan"].get("moves", []))
        closed = empty - set(result["plan"].get("openedNodes", [])) if separates else empty if goal == "pack" else set()
        avoided = usual - reached - set(result["plan"].get("freedNodes", [])) - closed
        faults += [f"bystanders avoid {node}, which the run does not leave empty" for node in sorted(avoided)]
        faults += [f"{name_of(node)} keeps a taint" for node in copy.nodes() if node["spec"].get("taints")]
        faults += [f"{name_of(pod)} is left in the middle of a move" for pod in copy.pods.objects if is_moving(pod)]
        faults += [
            f"{one.name} lacked a pod, although it can surge"
            for one in story.workloads if one.can_surge and copy.fewest_ready(one) < one.replicas
        ]
    assert not faults, "\n".join(faults)
    assert any(pod["hasLeft"] for pod in result["pods"]) or seed != SEED_FOR_REBALANCING, "nothing has moved"
