"""What `martlet dev --faults` does to requests. test_reported_bugs.py has the bugs that it finds."""

import contextlib
import json
import pathlib
import subprocess
from concurrent.futures import ThreadPoolExecutor

import pytest

from faulty_plane import FaultyPlane
from plane import API_ONLY, BIN
from seeds import seeds
from small_operators import AGENT, Client, RequestError


def faults_of(folder: pathlib.Path, seed: int) -> tuple[list[str], list[str]]:
    """What happens to 30 creates, and to the first watch. Checks the log and the count against that."""
    with FaultyPlane(folder / str(seed), AGENT, seed, "--simulated-nodes=0", *API_ONLY) as plane:
        client, other = Client(plane, "default", AGENT, repeats_429=False), Client(plane, "default", "test")
        with contextlib.closing(client.connection), contextlib.closing(other.connection):
            creates = [create(client, other, f"s{number}") for number in range(30)]
            events = watch(client, other)
        plane.process.terminate()
        assert plane.process.wait() == 0
        refused = (creates + events).count("refused") + (creates + events).count("throttled")
        summary = (plane.folder / "stderr.txt").read_text().splitlines()[-1]
        assert f"for operator (admin): refused requests {refused}, lost responses {creates.count('lost')}," in summary
        assert f"expired watches {events.count('ERROR')}," in summary
        logged = [fault for fault in plane.faults if fault.startswith("create secrets default by admin (operator/1): ")]
        assert len(logged) == 30 - creates.count("done")
        return creates, events


def create(client: Client, other: Client, name: str) -> str:
    try:
        client("POST", "secrets", {"metadata": {"name": name}})
    except RequestError as error:
        if other("GET", f"secrets/{name}", accepted=404):
            return {500: "lost", 504: "lost"}[error.args[0]]
        return {429: "throttled", 500: "refused", 503: "refused"}[error.args[0]]
    return "done"


def watch(client: Client, other: Client) -> list[str]:
    version = other("POST", "configmaps", {"metadata": {"name": "a"}})["metadata"]["resourceVersion"]
    other("DELETE", "configmaps/a")
    try:
        response = client.open("GET", f"configmaps?watch=1&timeoutSeconds=4&resourceVersion={version}")
    except RequestError as error:
        return ["throttled" if error.args[0] == 429 else "refused"]
    other("POST", "configmaps", {"metadata": {"name": "b"}})
    return [json.loads(line)["type"] for line in response]


def test_six_seeds_give_each_first_request_every_fault(tmp_path: pathlib.Path) -> None:
    first = seeds([4])[0]
    with ThreadPoolExecutor(6) as pool:
        creates, events = zip(*pool.map(lambda seed: faults_of(tmp_path, seed), range(first, first + 6)), strict=True)
    for number in range(6):
        assert {run[number] for run in creates} == {"done", "throttled", "refused", "lost"}
    assert all("done" in run[start : start + 3] for run in creates for start in range(28))
    assert sorted(run[0] for run in events) == ["DELETED", "DELETED", "ERROR", "ERROR", "refused", "throttled"]
    assert all(run == ["ERROR"] for run in events if "ERROR" in run)
    (tmp_path / "again").mkdir()
    assert faults_of(tmp_path / "again", first)[0] == creates[0]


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


def test_a_prefix_that_matches_no_client_fails_and_names_the_clients() -> None:
    def run(prefix: str, *command: object) -> subprocess.CompletedProcess[str]:
        words = [BIN / "martlet", "dev", "--simulated-nodes=0", *API_ONLY, f"--faults={prefix}", "--", *command]
        return subprocess.run(words, capture_output=True, text=True)

    done = run("a,b", BIN / "martlet-wire", "export", "secrets")
    assert done.returncode == 1 and "begins with a or b; choose from: martlet-wire (kubernetes-admin)" in done.stderr
    # The observer is not under test.
    done = run("kubernetes-admin", BIN / "martlet", "settle", "--for=1ms")
    assert done.returncode == 1 and "At rest" in done.stdout and "faults: 0, because" in done.stderr
    assert run("a", "sh", "-c", "exit 7").returncode == 7


def test_the_write_log_has_rejections_without_a_fixed_name_or_a_kind(tmp_path: pathlib.Path) -> None:
    with FaultyPlane(tmp_path, "nobody", 0, "--simulated-nodes=0", *API_ONLY) as plane:
        client = Client(plane, "shop", AGENT)
        with contextlib.closing(client.connection):
            client("POST", "/api/v1/namespaces", {"metadata": {"name": "shop"}})
            for number in range(3):
                client("POST", "services", {"metadata": {"name": f"a{number}"}}, accepted=422)
                client.open("POST", "/apis/example.com/v1/namespaces/shop/apps", {"spec": {}}, accepted=404).read()
            repeated = client("GET", "/martlet/writes")["repeated"]
            assert sorted((one["code"], one["count"]) for one in repeated) == [(404, 3), (422, 3)]
            client("DELETE", "/api/v1/namespaces/shop")
            assert client("GET", "/martlet/writes")["repeated"] == []
