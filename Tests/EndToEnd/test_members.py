"""A cluster of three members on this machine, as its clients see it."""
import concurrent.futures
import contextlib
import http.client
import json
import os
import re
import signal
import subprocess
import time

import pytest

import members as cluster
from config_maps import create, wait_for_write
from disks import flip
from kubectl import Kubectl
from members import COLLECTION, Members, ask, connect, free_ports
from plane import BIN, ControlPlane
from production import is_populated
from seeds import seeds
from waiting import PATIENCE_SECONDS, eventually


@pytest.fixture(scope="module")
def three(tmp_path_factory):
    members = Members(tmp_path_factory.mktemp("members"), 3, "--simulated-nodes", "1").start()
    eventually(lambda: is_populated(members.planes[0], "default"))
    yield members
    assert all(status == 0 for status in members.stop())


def test_every_member_takes_writes_and_shows_those_of_the_others(three):
    for number, plane in enumerate(three.planes):
        status, _ = create(plane, f"from-{number}", "x")
        assert status == 201
        for other in three.planes:
            status, answer = ask(connect(other), "GET", f"{COLLECTION}/from-{number}")
            assert status == 200, answer


def test_every_member_removes_an_object_with_its_last_finalizer(three):
    for plane in three.planes:
        connection = connect(plane)
        held = {"metadata": {"name": "held", "finalizers": ["example.com/a"]}}
        assert ask(connection, "POST", COLLECTION, held)[0] == 201
        marked = ask(connection, "DELETE", f"{COLLECTION}/held")[1]["metadata"]
        status, answer = ask(connection, "PUT", f"{COLLECTION}/held", {"metadata": {**marked, "finalizers": []}})
        assert (status, answer["metadata"].get("resourceVersion")) == (200, marked["resourceVersion"]), answer
        assert ask(connection, "GET", f"{COLLECTION}/held")[0] == 404


def test_credentials_of_one_member_are_good_at_another(three):
    first, second = three.planes[:2]
    status, answer = ask(connect(first), "POST",
                         "/api/v1/namespaces/default/serviceaccounts/default/token", {"spec": {}})
    assert status == 201, answer
    connection = connect(second)
    connection.request("GET", "/apis/authentication.k8s.io/v1", headers={
        "Authorization": f"Bearer {answer['status']['token']}"})
    assert connection.getresponse().status == 200


def test_a_quota_is_exact_when_all_members_write_at_once(three):
    quotas, maps = (f"/api/v1/namespaces/limited/{name}" for name in ("resourcequotas", "configmaps"))
    assert ask(connect(three.planes[0]), "POST", "/api/v1/namespaces", {"metadata": {"name": "limited"}})[0] == 201
    quota = {"metadata": {"name": "maps"}, "spec": {"hard": {"configmaps": "50"}}}
    assert ask(connect(three.planes[0]), "POST", quotas, quota)[0] == 201
    root = f"{maps}/kube-root-ca.crt"
    for plane in three.planes:
        eventually(lambda: ask(connect(plane), "GET", root)[0] == 200)
        eventually(lambda: ask(connect(plane), "GET", f"{quotas}/maps")[1]["status"]["used"] == {"configmaps": "1"})

    def create(number):
        return ask(connect(three.planes[number % 3]), "POST", maps, {"metadata": {"name": f"m{number}"}})[0]

    with concurrent.futures.ThreadPoolExecutor(20) as pool:
        statuses = list(pool.map(create, range(100)))
    stored = {item["metadata"]["name"] for item in eventually(lambda: ask(connect(plane), "GET", maps)[1]["items"])}
    assert len(stored) == 50
    # A busy machine causes elections, which leave the outcome of some writes unknown.
    for number, status in enumerate(statuses):
        assert status >= 500 or status == (201 if f"m{number}" in stored else 403)
    for plane in three.planes:
        assert ask(connect(plane), "GET", f"{quotas}/maps")[1]["status"]["used"] == {"configmaps": "50"}


def test_a_watch_goes_on_at_another_member_when_the_leader_is_killed(three):
    leader = three.leader()
    first = three.planes[leader]
    status, answer = create(first, "watched-1", "x")
    assert status == 201
    version = answer["metadata"]["resourceVersion"]
    first.kill()
    survivor = three.planes[(leader + 1) % 3]
    wait_for_write(survivor, "watched-2")
    connection = connect(survivor)
    connection.request("GET", f"{COLLECTION}?watch=true&resourceVersion={version}",
                       headers={"Authorization": "Bearer admin-token"})
    answer = connection.getresponse()
    assert answer.status == 200
    event = json.loads(answer.readline())
    assert (event["type"], event["object"]["metadata"]["name"]) == ("ADDED", "watched-2")
    first.start()
    status, answer = ask(connect(first), "GET", f"{COLLECTION}/watched-2")
    assert status == 200, answer


def test_controllers_go_on_where_the_new_leader_is(three):
    leader = three.leader()
    three.planes[leader].kill()
    survivor = three.planes[(leader + 1) % 3]
    deadline = time.monotonic() + PATIENCE_SECONDS
    while ask(connect(survivor), "POST", "/api/v1/namespaces", {
            "metadata": {"name": "taken-over"}})[0] not in (201, 409):
        assert time.monotonic() < deadline
    # The service account of a namespace is a controller's work.
    path = "/api/v1/namespaces/taken-over/serviceaccounts/default"
    while ask(connect(survivor), "GET", path)[0] != 200:
        assert time.monotonic() < deadline
        time.sleep(0.05)
    three.planes[leader].start()


def test_every_member_logs_a_change_of_leader(three):
    logs = [plane.folder / "stderr.txt" for plane in three.planes]
    leader = three.planes[three.leader()]
    sizes = [log.stat().st_size for log in logs]
    eventually(lambda: store(leader, "transfer")[0] == 0)

    def logged():
        return [set(re.findall(r"store: (n\d)(?: \(this member\))? is the leader in term (\d+)",
                               log.read_bytes()[size:].decode())) for log, size in zip(logs, sizes)]

    eventually(lambda: set.intersection(*logged()))


def test_without_a_majority_writes_are_refused_and_nothing_is_lost_afterwards(three):
    leader = three.leader()
    alone = three.planes[leader]
    others = [plane for plane in three.planes if plane is not alone]
    assert create(alone, "before", "x")[0] == 201
    for plane in others:
        plane.kill()
    for _ in range(2):  # the first may have been decided before the leader knew
        begun = time.monotonic()
        connection = connect(alone)
        connection.request("POST", COLLECTION, json.dumps({"metadata": {"name": "without"}}), {
            "Authorization": "Bearer admin-token", "Content-Type": "application/json"})
        answer = connection.getresponse()
        body = json.loads(answer.read())
        assert answer.status == 500 and answer.getheader("Retry-After") is None, body
        assert body["kind"] == "Status" and time.monotonic() - begun < 45, "it does not wait for the request's timeout"
    assert body["message"] == "etcdserver: no leader"
    # kubectl says it at once, and does not try again for a minute.
    refused = Kubectl(alone).run("get", "configmap", "before")
    assert refused.stderr == "Error from server: etcdserver: no leader\n"
    # Whoever is content with any version is served.
    assert ask(connect(alone), "GET", f"{COLLECTION}/before?resourceVersion=0")[0] == 200
    for plane in others:
        plane.start()
    for plane in three.planes:
        status, answer = ask(connect(plane), "GET", f"{COLLECTION}/before")
        assert status == 200, answer


def store(plane, *words):
    """What `martlet store` prints."""
    done = subprocess.run([BIN / "martlet", "store", *words, "--kubeconfig", plane.kubeconfig],
                          capture_output=True, text=True)
    return done.returncode, done.stdout, done.stderr


def roles(plane):
    _, text, errors = store(plane, "status", "--json")
    assert text, errors
    return {member["name"]: "leader" if member["leader"] else "voter" if member["voter"] else "learner"
            for member in json.loads(text)["members"]}


def wait_for(plane, condition):
    eventually(lambda: condition(roles(plane)))


def test_a_member_joins_a_running_cluster_gets_the_log_and_votes(three, tmp_path):
    leader = three.planes[three.leader()]
    other = next(plane for plane in three.planes if plane is not leader)
    assert create(leader, "before-n4", "x")[0] == 201
    # Any member does, and asks the leader.
    status, text, errors = store(other, "member", "add", "n4")
    assert status == 0, errors
    join = re.search(r"--join (\S+)", text)[1]
    token = re.search(r"--join-token (\S+)", text)[1]
    (tmp_path / "n4").mkdir()
    fourth = ControlPlane(tmp_path / "n4", "--name", "n4", "--join", join, "--join-token", token,
                          "--peer-listen", f"127.0.0.1:{free_ports(1)[0]}").start()
    assert ask(connect(fourth), "GET", f"{COLLECTION}/before-n4")[0] == 200
    assert create(fourth, "from-n4", "x")[0] == 201
    wait_for(leader, lambda found: found.get("n4") == "voter")
    assert "n4" in store(leader, "status")[1]
    # A token works once.
    (tmp_path / "again").mkdir()
    again = subprocess.run(
        [BIN / "martlet", "serve", "--name", "n4", "--data-dir", tmp_path / "again", "--join", join,
         "--join-token", token, "--peer-listen", f"127.0.0.1:{free_ports(1)[0]}", "--listen", "127.0.0.1:0"],
        capture_output=True, text=True, timeout=PATIENCE_SECONDS)
    assert again.returncode == 64 and again.stderr.startswith("--join-token"), again.stderr
    status, _, errors = store(other, "member", "promote", "n4")
    assert status == 1 and "is not a learner" in errors, "the leader's own words"
    assert store(other, "member", "remove", "n4")[0] == 0
    wait_for(leader, lambda found: "n4" not in found)
    assert fourth.process.wait(timeout=PATIENCE_SECONDS) == 0
    assert "this member was removed from the cluster" in (fourth.folder / "stderr.txt").read_text()
    again = subprocess.run([BIN / "martlet", "serve", "--name", "n4", "--data-dir", fourth.data],
                           capture_output=True, text=True, timeout=PATIENCE_SECONDS)
    assert again.returncode == 64 and "it is of a member that was removed" in again.stderr, again.stderr


def test_members_move_to_other_addresses(tmp_path):
    """One with its data while the others run, and then all of them."""
    members = Members(tmp_path).start()

    def move(planes):
        initial = dict(entry.split("=") for entry in members.initial.split(","))
        for plane, port in zip(planes, free_ports(len(planes))):
            initial[plane.folder.name] = f"https://127.0.0.1:{port}"
        text = ",".join(f"{name}={url}" for name, url in initial.items())
        for plane in planes:
            plane.flags = [text if flag == members.initial else flag for flag in plane.flags]
        return {name: url.removeprefix("https://") for name, url in initial.items()}

    def is_recorded(addresses):
        rows = [line.split() for line in store(members.planes[0], "status")[1].splitlines()]
        return addresses == {row[0]: word for row in rows for word in row[1:] if word in addresses.values()}

    assert create(members.planes[0], "before", "x")[0] == 201
    last = members.planes[2]
    assert last.stop() == 0
    addresses = move([last])
    last.start()
    assert ask(connect(last), "GET", f"{COLLECTION}/before")[0] == 200
    eventually(lambda: is_recorded(addresses))
    assert "this member has moved from" in (last.folder / "stderr.txt").read_text()
    assert members.stop() == [0, 0, 0]
    for plane in members.planes:
        plane.flags = [members.initial if flag.startswith("n1=") else flag for flag in plane.flags]
    addresses = move(members.planes)
    members.start()
    assert ask(connect(last), "GET", f"{COLLECTION}/before")[0] == 200
    eventually(lambda: is_recorded(addresses))
    assert members.stop() == [0, 0, 0]


def test_the_leader_tells_which_members_are_in_step(three):
    leader = three.planes[three.leader()]
    other, third = (plane for plane in three.planes if plane is not leader)

    def states():
        lines = store(leader, "status")[1].splitlines()
        return {line.split()[0]: line for line in lines if " up to date " in line or " unreachable " in line}

    def wait_for_state(word):
        eventually(lambda: word in states()[other.folder.name])

    wait_for_state("up to date")
    other.kill()
    wait_for_state("unreachable")
    eventually(lambda: "up to date" in states()[leader.folder.name])
    lines = store(third, "status")[1].splitlines()
    assert any(other.folder.name in line and "unreachable" in line for line in lines), "it asks the leader"
    other.start()
    wait_for_state("up to date")


def log_bytes(plane):
    connection = connect(plane)
    connection.request("GET", "/metrics", headers={"Authorization": "Bearer admin-token"})
    text = connection.getresponse().read().decode()
    return int(re.search(r"^etcd_mvcc_db_total_size_in_bytes (\d+)$", text, re.M)[1])


def test_a_member_that_was_away_for_long_gets_the_log_of_another(three):
    leader = three.planes[three.leader()]
    late = next(plane for plane in three.planes if plane is not leader)
    late.kill()
    wait_for_write(leader, "grown")
    connection = connect(leader)
    for number in range(300):
        body = {"metadata": {"name": "grown"}, "data": {"text": f"{number} " + "x" * 20_000}}
        status, answer = ask(connection, "PUT", f"{COLLECTION}/grown", body)
        assert status == 200, answer
    full = log_bytes(leader)
    deadline = time.monotonic() + PATIENCE_SECONDS
    while log_bytes(leader) >= full:
        assert store(leader, "compact")[0] == 0 and time.monotonic() < deadline
        assert ask(connection, "PUT", f"{COLLECTION}/grown", body)[0] == 200
    late.start()
    status, answer = ask(connect(late), "GET", f"{COLLECTION}/grown")
    assert status == 200 and answer["data"]["text"].startswith("299 ")
    said = (late.folder / "stderr.txt").read_text()
    assert "the log of another member takes this one's place" in said


def numbers(plane):
    _, text, errors = store(plane, "status", "--json")
    assert text, errors
    return {member["name"]: member["id"] for member in json.loads(text)["members"]}


def wait_until_let_in(members, plane, number):
    """Until a member whose log was damaged votes again under another number, and has all."""
    name, other = plane.folder.name, next(one for one in members.planes if one is not plane)
    eventually(lambda: numbers(other)[name] != number and roles(other)[name] != "learner")
    eventually(lambda: cluster.listed(plane) == cluster.listed(other))


def test_a_member_with_a_damaged_log_gets_it_from_the_others(three):
    plane = three.planes[1]
    wait_for_write(three.planes[0], "not-to-rot-1")
    wait_for_write(three.planes[0], "not-to-rot-2")
    assert ask(connect(plane), "GET", f"{COLLECTION}/not-to-rot-2")[0] == 200
    number = numbers(plane)[plane.folder.name]
    assert plane.stop() == 0
    flip(plane, "not-to-rot-1")
    plane.start()
    wait_until_let_in(three, plane, number)
    assert ask(connect(plane), "GET", f"{COLLECTION}/not-to-rot-1")[0] == 200
    assert "the log is damaged: " in (plane.folder / "stderr.txt").read_text()


@pytest.mark.parametrize("leads", [True, False])
def test_a_member_whose_log_rots_while_it_runs_is_let_in_anew(three, leads):
    leader = three.leader()
    plane = three.planes[leader if leads else (leader + 1) % 3]
    other = three.planes[(leader + 2) % 3]
    name = f"rotten-{leads}".lower()
    wait_for_write(other, name)
    assert ask(connect(plane), "GET", f"{COLLECTION}/{name}")[0] == 200
    number = numbers(other)[plane.folder.name]
    flip(plane, name)
    with contextlib.suppress(OSError, http.client.HTTPException):  # It may restart before it has responded.
        assert ask(connect(plane), "GET", f"{COLLECTION}/{name}")[0] >= 500
    wait_until_let_in(three, plane, number)
    status, answer = ask(connect(plane), "GET", f"{COLLECTION}/{name}")
    assert status == 200 and answer["data"] == {"text": "x"}, answer


def test_leadership_goes_where_the_operator_wants_it(three):
    leader = three.leader()
    target = three.planes[(leader + 1) % 3]
    name = target.folder.name
    status, _, errors = store(target, "transfer", name)
    assert status == 0, errors
    wait_for(target, lambda found: found.get(name) == "leader")


def test_a_paused_leader_is_replaced_after_the_election_timeout(three):
    leader = three.planes[three.leader()]
    began = time.monotonic()
    # Every follower hears from the leader after this time.
    for plane in three.planes:
        wait_for_write(plane, f"heard-by-{plane.folder.name}")
    leader.process.send_signal(signal.SIGSTOP)
    try:
        eventually(lambda: any(cluster.is_leader(plane) for plane in three.planes if plane is not leader))
    finally:
        leader.process.send_signal(signal.SIGCONT)
    assert time.monotonic() - began > 1.5, "the default timeout is at most a second"
    wait_for_write(leader, "resumed")


def test_a_paused_leader_is_replaced_with_the_default_election_timeout(tmp_path, monkeypatch):
    monkeypatch.setattr(ControlPlane, "member_flags", ())
    members = Members(tmp_path, 3).start()
    assert not any("--election-timeout" in str(plane.process.args) for plane in members.planes)
    leader = members.planes[members.leader()]
    others = [plane for plane in members.planes if plane is not leader]
    leader.process.send_signal(signal.SIGSTOP)
    eventually(lambda: any(map(cluster.is_leader, others)))
    wait_for_write(others[0], "meanwhile")
    leader.process.send_signal(signal.SIGCONT)
    eventually(lambda: leader.get(f"{COLLECTION}/meanwhile"))


def test_who_may_not_look_at_the_store_is_told_so(three):
    connection = connect(three.planes[0])
    connection.request("GET", "/martlet/store/status", headers={"Authorization": "Bearer nobody-token"})
    answer = connection.getresponse()
    assert answer.status == 403, answer.read()


@pytest.mark.parametrize("seed", seeds([1]))
def test_members_are_killed_in_turn_while_clients_write(tmp_path, monkeypatch, seed):
    """With the default election timeout. Further elections on a busy machine must lose nothing either."""
    monkeypatch.setattr(ControlPlane, "member_flags", ())
    figures = cluster.run(tmp_path, int(os.environ.get("MARTLET_MEMBER_ROUNDS", "3")), seed)
    assert figures["lost"] == [] and figures["writes"] > 0


def test_a_member_that_waits_for_a_majority_ends_when_it_is_told_to(tmp_path):
    alone = Members(tmp_path, 3).planes[0]
    alone.launch()
    deadline = time.monotonic() + PATIENCE_SECONDS
    while not (alone.data / "log/member").exists() and time.monotonic() < deadline:
        time.sleep(0.01)
    assert alone.stop() == 0
    assert "stopped before it was ready" in (alone.folder / "stderr.txt").read_text()
