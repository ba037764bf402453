"""`martlet dev --faults`: what it does to requests, and the bugs that it finds together with `martlet settle`."""

import collections
import contextlib
import json
import pathlib
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from faulty_plane import FaultyPlane
from members import ask, connect
from plane import API_ONLY, BIN
from seeds import seeds
from small_operators import AGENT, Collector, Creator, Fighter, Operator, RequestError, Stamper
from waiting import eventually

NAMES = [f"p{number}" for number in range(12)]


def faulty(folder: pathlib.Path, seed: int) -> FaultyPlane:
    return FaultyPlane(folder / str(seed), AGENT, seed, "--simulated-nodes=0", *API_ONLY)


def create(plane: FaultyPlane, path: str, name: str) -> None:
    status, response = ask(
        connect(plane), "POST", f"/api/v1/{path}", {"metadata": {"name": name, "labels": {"test": name}}}
    )
    assert status == 201, response


def items(plane: FaultyPlane, path: str) -> list[dict]:
    return ask(connect(plane), "GET", f"/api/v1/namespaces/{path}?labelSelector=test")[1]["items"]


def children(plane: FaultyPlane, namespace: str) -> list[str]:
    return sorted(
        (item["metadata"]["labels"]["test"] for item in items(plane, f"{namespace}/secrets")), key=NAMES.index
    )


def settle(plane: FaultyPlane, *words: str) -> dict:
    """Events can be three seconds late."""
    command = [BIN / "martlet", "settle", "--kubeconfig", plane.kubeconfig, "--for=4s", "--json", *words]
    done = subprocess.run(command, capture_output=True, text=True)
    assert done.stdout, done.stderr
    return json.loads(done.stdout)


def add_families(plane: FaultyPlane, namespace: str) -> None:
    """Each parent exists well before its child."""
    for name in NAMES:
        create(plane, f"namespaces/{namespace}/configmaps", name)
        time.sleep(0.1)
        create(plane, f"namespaces/{namespace}/secrets", name)


def test_a_seed_selects_the_faults_and_each_is_logged(tmp_path: pathlib.Path) -> None:
    def statuses(folder: str, seed: int) -> list[int]:
        (tmp_path / folder).mkdir()
        with faulty(tmp_path / folder, seed) as plane:
            client, found = Operator(plane, "default", is_correct=True), []
            for number in range(100):
                try:
                    found.append(
                        client.send("POST", "secrets", {"metadata": {"name": f"s{number}", "labels": {"test": "a"}}})[0]
                    )
                except RequestError as error:
                    found.append(error.args[0])
                # Other clients get no faults, and change nothing for this one.
                create(plane, "namespaces/kube-system/secrets", f"s{number}")
            faults = eventually(lambda: len(plane.faults) == 100 - found.count(201) and plane.faults)
            assert [int(fault[-3:]) for fault in faults] == [status for status in found if status != 201]
            assert all(fault.startswith("create secrets default by admin (operator/1): ") for fault in faults)
            assert len(items(plane, "default/secrets")) == 100 - sum("refused" in fault for fault in faults)
            return found

    first = statuses("a", 1)
    assert first == statuses("b", 1) != statuses("c", 2)
    assert {201, 429, 500, 504} <= set(first) <= {201, 429, 500, 503, 504}
    assert all(201 in first[start : start + 3] for start in range(98))


@pytest.mark.parametrize(
    ("words", "message"),
    [
        (["serve", "--faults=a"], "--faults"),
        (["dev", "--fault-seed=1"], "needs --faults"),
        (["dev", "--faults", ""], "needs the start of a user name"),
        (["dev", "--faults=a", "--fault-seed=x"], "takes a number"),
    ],
)
def test_wrong_flags_are_rejected(words: list[str], message: str, tmp_path: pathlib.Path) -> None:
    done = subprocess.run([BIN / "martlet", *words], cwd=tmp_path, capture_output=True, text=True)
    assert done.returncode != 0 and message in done.stderr


def test_a_prefix_that_matches_no_client_gets_a_warning() -> None:
    done = subprocess.run([BIN / "martlet", "dev", "--faults=a,b", "--", "true"], capture_output=True, text=True)
    assert done.returncode == 0 and "--faults has matched the user name or User-Agent of no client" in done.stderr


def test_a_timestamp_and_a_fight_are_found(tmp_path: pathlib.Path) -> None:
    with faulty(tmp_path, 1) as plane, contextlib.ExitStack() as stack:
        for namespace in ("stamp", "fight"):
            create(plane, "namespaces", namespace)
            create(plane, f"namespaces/{namespace}/configmaps", "a")
        stack.enter_context(Stamper(plane, "stamp", is_correct=False))
        for name in ("operator-a", "operator-b"):
            stack.enter_context(Fighter(plane, "fight", is_correct=False, name=name))
        found = {one["namespace"]: one for one in settle(plane, "--for=8s", "--timeout=16s")["changing"]}
    [stamp], [fight] = found["stamp"]["fields"], found["fight"]["fields"]
    assert (stamp["path"], stamp["alternates"], found["stamp"]["managers"]) == (".data.checked", False, [AGENT])
    assert (fight["path"], fight["alternates"]) == (".data.mode", True)
    assert set(fight["values"]) - {None} == set(found["fight"]["managers"]) == {"operator-a", "operator-b"}


def test_a_repeated_create_is_found_only_with_faults(tmp_path: pathlib.Path) -> None:
    def has_duplicates(seed: int, agent: str) -> bool:
        with faulty(tmp_path, seed) as plane, Creator(plane, "default", is_correct=False, name=agent):
            for name in NAMES:
                create(plane, "namespaces/default/configmaps", name)
            eventually(lambda: set(children(plane, "default")) == set(NAMES))
            return children(plane, "default") != NAMES

    assert not has_duplicates(0, "spared")
    assert any(has_duplicates(seed, AGENT) for seed in seeds(range(1, 21)))


def test_a_deletion_on_a_stale_cache_is_found(tmp_path: pathlib.Path) -> None:
    def loses_children(seed: int) -> bool:
        with faulty(tmp_path, seed) as plane, Collector(plane, "default", is_correct=False):
            add_families(plane, "default")
            return children(plane, "default") != NAMES and any("late" in fault for fault in plane.faults)

    assert any(map(loses_children, seeds(range(1, 21))))


def test_the_corrected_operators_pass(tmp_path: pathlib.Path) -> None:
    def run(seed: int) -> list[str]:
        with faulty(tmp_path, seed) as plane, contextlib.ExitStack() as stack:
            for namespace in ("create", "collect", "write"):
                create(plane, "namespaces", namespace)
            for operator in (
                Creator(plane, "create", is_correct=True),
                Collector(plane, "collect", is_correct=True),
                Stamper(plane, "write", is_correct=True),
                Fighter(plane, "write", is_correct=True, name="operator-a"),
                Fighter(plane, "write", is_correct=True, name="operator-b"),
            ):
                stack.enter_context(operator)
            create(plane, "namespaces/write/configmaps", "a")
            create(plane, "namespaces/collect/secrets", "orphan")
            for name in NAMES:
                create(plane, "namespaces/create/configmaps", name)
            add_families(plane, "collect")
            eventually(lambda: len(items(plane, "write/configmaps")[0].get("data", {})) == 3)
            eventually(
                lambda: len(items(plane, "create/secrets")) >= len(NAMES) >= len(items(plane, "collect/secrets"))
            )
            assert settle(plane)["atRest"], seed
            assert children(plane, "create") == children(plane, "collect") == NAMES, seed
            return plane.faults

    with ThreadPoolExecutor(5) as pool:
        faults = [fault for some in pool.map(run, seeds(range(1, 21))) for fault in some]
    kinds = collections.Counter(
        word for fault in faults for word in ("refused", "executed", "expires", "late") if word in fault
    )
    assert len(kinds) == 4, kinds
