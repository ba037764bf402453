"""Which bugs of public reports `martlet settle` and six seeds of `--faults` find.

MARTLET_SEEDS=1 runs all operators with the seeds 1 to 6, and `-s` shows which find each. Otherwise it is a sample.
"""

import contextlib
import json
import pathlib
import subprocess
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

import reported_bugs as bugs
from faulty_plane import FaultyPlane
from plane import BIN
from seeds import seeds, selected
from small_operators import AGENT, Client, Operator
from waiting import PATIENCE_SECONDS, eventually

SAMPLE = [bugs.MapOrder, bugs.EmptyUpdates, bugs.RejectedService, bugs.TwoWrites, bugs.DroppedTombstone]
CHOSEN = bugs.KNOWN + bugs.OTHERS if selected() else SAMPLE
RESTLESS = [kind for kind in CHOSEN if issubclass(kind, bugs.Restless)]
FRAGILE = [kind for kind in CHOSEN if kind not in RESTLESS]
SCHEMA = {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}
DEFINITION = {
    "metadata": {"name": "apps.example.com"},
    "spec": {
        "group": "example.com",
        "scope": "Namespaced",
        "names": {"plural": "apps", "kind": "App"},
        "versions": [{"name": "v1", "served": True, "storage": True, "schema": SCHEMA, "subresources": {"status": {}}}],
    },
}


@contextlib.contextmanager
def cluster(folder: pathlib.Path, seed: int | None) -> Iterator[FaultyPlane]:
    """Without a seed, the operators get no faults."""
    with FaultyPlane(folder / str(seed), "nobody" if seed is None else AGENT, seed or 0) as plane:
        client = Client(plane, "default", "test")
        with contextlib.closing(client.connection):
            client("POST", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", DEFINITION)
            eventually(lambda: client.open("GET", "apps", accepted=404).read().count(b"AppList"))
        yield plane


def settle(plane: FaultyPlane, *words: str) -> str:
    command = [BIN / "martlet", "settle", "--kubeconfig", plane.kubeconfig, *words]
    done = subprocess.run(command, capture_output=True, text=True)
    return done.stdout or done.stderr


def failing(folder: pathlib.Path, seed: int | None) -> set[type[Operator]]:
    """Runs the tests of the fragile operators, beside those of the corrected ones, which must pass."""
    with cluster(folder, seed) as plane, contextlib.ExitStack() as stack:
        wrong = [stack.enter_context(kind(plane, is_correct=False)) for kind in FRAGILE]
        corrected = [stack.enter_context(kind(plane, is_correct=True)) for kind in (CHOSEN if selected() else FRAGILE)]
        for step in ("prepare", "act"):
            with ThreadPoolExecutor(8) as pool:
                for task in [pool.submit(getattr(one, step)) for one in wrong + corrected]:
                    task.result()
            report = json.loads(settle(plane, f"--timeout={PATIENCE_SECONDS}s", "--json"))
            # An operator that ignores an error may never repeat its write.
            given_up = {write["namespace"] for write in report["repeatedWrites"] if write["code"] > 422}
            assert given_up <= {one.namespace for one in wrong}, (seed, report)
            assert report["atRest"] or given_up and not report["changing"], (seed, report)
        eventually(lambda: all(one.holds() for one in corrected))
        return {type(one) for one in wrong if not one.holds()}


def test_six_seeds_find_the_bugs_and_accuse_no_corrected_operator(tmp_path: pathlib.Path) -> None:
    first = seeds([1])[0]
    runs = [None, *range(first, first + 6)]
    with ThreadPoolExecutor(2 if selected() else 7) as pool:
        results = dict(zip(runs, pool.map(lambda seed: failing(tmp_path, seed), runs), strict=True))
    for kind in FRAGILE:
        print(kind.__name__, [seed for seed in runs if kind in results[seed]])
    assert not results.pop(None)
    missed = set(FRAGILE).difference(*results.values())
    assert not missed.intersection(SAMPLE)
    assert len(missed.intersection(bugs.KNOWN)) <= 2 and len(missed.intersection(bugs.OTHERS)) <= 2, missed


def test_settle_begins_with_the_cause_and_its_author(tmp_path: pathlib.Path) -> None:
    def report(kind: type[bugs.Restless]) -> str:
        # The autoscaler acts every 15 seconds.
        quiet = 20 if kind is bugs.AgainstAutoscaler else 6
        with kind(plane, is_correct=False) as operator:
            operator.prepare()
            return settle(plane, "-n", operator.namespace, f"--for={quiet}s", f"--timeout={2 * quiet + 6}s")

    with cluster(tmp_path, None) as plane, ThreadPoolExecutor(5) as pool:
        reports = list(pool.map(report, RESTLESS))
    print(*reports, sep="\n")
    for kind, text in zip(RESTLESS, reports, strict=True):
        top = "\n".join(text.splitlines()[:5])
        assert top.startswith("Not at rest") and len(text.splitlines()) <= 40, text
        assert kind.symptom in top and f"by {AGENT}-{kind.__name__.lower()} (admin)" in top, text
