"""What `martlet dev --faults` does to requests. test_reported_bugs.py has the bugs that it finds."""

import contextlib
import json
import pathlib
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from faulty_plane import FaultyPlane
from plane import API_ONLY, BIN
from seeds import seeds
from small_operators import AGENT, Client, RequestError
from waiting import PATIENCE_SECONDS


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


def test_a_run_passes_only_if_each_prefix_has_got_a_fault(tmp_path: pathlib.Path) -> None:
    def run(prefixes: str, seed: int, **counts: int) -> tuple[int, str]:
        with FaultyPlane(tmp_path / f"{prefixes}{seed}", prefixes, seed, "--simulated-nodes=0", *API_ONLY) as plane:
            for name, count in counts.items():
                client = Client(plane, "default", name, repeats_429=False)
                with contextlib.closing(client.connection):
                    for _ in range(count):
                        with contextlib.suppress(RequestError):
                            client("GET", "secrets")
            plane.process.terminate()
            return plane.process.wait(), (plane.folder / "stderr.txt").read_text().splitlines()[-1]

    # Two of six seeds give a single read a fault.
    results = [run("busy,idle", seed, busy=6, idle=1) for seed in range(6)]
    assert sorted(status for status, _ in results) == [0, 0, 1, 1, 1, 1]
    for seed, (status, summary) in enumerate(results):
        assert summary.startswith(f"faults: 0 with seed {seed} for idle," if status else "faults: 3 ")
    status, summary = run("busy,bsuy", 1, busy=6)
    assert status == 1 and summary.startswith("faults: 0, because") and "with bsuy; choose from: busy" in summary


def start_settle(plane: FaultyPlane, *words: str) -> subprocess.Popen[str]:
    command = [BIN / "martlet", "settle", "--kubeconfig", plane.kubeconfig, *words]
    return subprocess.Popen(command, stdout=subprocess.PIPE, text=True)


@pytest.mark.parametrize(("resource", "code"), [("secrets", 504), ("leases", 503)], ids=["lost", "lease"])
def test_settle_takes_no_request_for_a_retry(tmp_path: pathlib.Path, resource: str, code: int) -> None:
    """Another worker polls all the time, which also must not keep the cluster from rest."""
    with FaultyPlane(tmp_path, AGENT, 1, "--simulated-nodes=0", *API_ONLY) as plane:
        client = Client(plane, "default", AGENT, repeats_429=False)

        def status(method: str, path: str, body: dict[str, object] | None = None) -> int:
            try:
                client(method, path, body)
            except RequestError as error:
                return error.args[0]
            return 200

        with contextlib.closing(client.connection):
            # Past the cycle, where failures are random.
            stored = 0
            for number in range(1000):
                failed = time.monotonic()
                found = status("POST", resource, {"metadata": {"name": f"a{stored}"}})
                if found == code and number >= 6:
                    break
                stored += found in (200, 409, 504)
            else:
                pytest.fail("no such fault was injected")
            with start_settle(plane, "--for=100ms", f"--timeout={PATIENCE_SECONDS}s") as settle:
                while settle.poll() is None:
                    status("GET", resource)
                assert settle.returncode == 0 and time.monotonic() - failed >= 10, settle.stdout.read()


def test_settle_awaits_the_retry_of_a_failed_write_that_is_still_needed(tmp_path: pathlib.Path) -> None:
    hooks = "/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations"
    rule = {"apiGroups": [""], "apiVersions": ["v1"], "operations": ["*"], "resources": ["configmaps"]}
    hook = {"name": "a.example.com", "rules": [rule], "sideEffects": "None", "admissionReviewVersions": ["v1"]}
    hook["clientConfig"] = {"service": {"namespace": "default", "name": "absent"}}
    with FaultyPlane(tmp_path, "nobody", 0, "--simulated-nodes=0", *API_ONLY) as plane:
        client, other = Client(plane, "default", AGENT), Client(plane, "default", "test")

        def unfinished() -> set[str]:
            return {write["name"] for write in other("GET", "/martlet/writes")["repeated"] if write["unfinished"]}

        with contextlib.closing(client.connection), contextlib.closing(other.connection):
            names = ("exists", "updated", "deleted", "orphaned")
            maps = {name: other("POST", "configmaps", {"metadata": {"name": name}}) for name in names}
            other("POST", hooks, {"metadata": {"name": "down"}, "webhooks": [hook]})
            writes = [
                ("POST", "configmaps", {"metadata": {"name": "new"}}),
                ("PUT", "configmaps/updated", maps["updated"] | {"data": {"a": "b"}}),
                ("DELETE", "configmaps/deleted", None),
            ]
            # A client with a stale cache does not repeat the first, and another deletes the object of the second.
            needless = [("POST", "configmaps", {"metadata": {"name": "exists"}}), ("DELETE", "configmaps/orphaned")]
            for write in writes + needless:
                assert not client(*write, accepted=500)
            other("DELETE", f"{hooks}/down")
            other("DELETE", "configmaps/orphaned")
            assert unfinished() == {"new", "updated", "deleted"}
            with start_settle(plane, "--for=100ms", "--timeout=10s") as settle:
                assert "create by operator (admin) was rejected with 500 and not repeated" in settle.stdout.read()
            assert settle.returncode == 1
            for write in writes:
                client(*write)
        with start_settle(plane, "--for=100ms") as settle:
            assert settle.stdout.read().startswith("At rest")


def test_settle_awaits_a_rejected_write_until_it_succeeds(tmp_path: pathlib.Path) -> None:
    roles = "/apis/rbac.authorization.k8s.io/v1/clusterroles"
    with FaultyPlane(tmp_path, "nobody", 0, "--simulated-nodes=0", *API_ONLY) as plane:
        client = Client(plane, "default", AGENT)
        with contextlib.closing(client.connection):
            for _ in range(5):
                client("POST", roles, {"metadata": {"name": "a"}, "rules": [{}]}, accepted=422)
            with start_settle(plane, "-n=default", "--for=100ms", "--timeout=10s") as settle:
                assert "ClusterRole a: create by operator (admin) was rejected" in settle.stdout.read()
            assert settle.returncode == 1
            client("POST", roles, {"metadata": {"name": "a"}})
        with start_settle(plane, "-n=default", "--for=100ms") as settle:
            assert settle.stdout.read().startswith("At rest")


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
