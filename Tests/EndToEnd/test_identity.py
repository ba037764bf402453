"""A start must fit its data directory, and members must agree on their keys.

MARTLET_SLIPS is the number of slips that a seed selects."""
import base64
import json
import os
import random
import select
import shutil
import subprocess

import pytest

from api_requests import post
from disks import flip
from encryption import write
from etcd import serve
from members import Members, is_leader
from plane import BIN, ROOT, ControlPlane, make_key_and_certificate
from seeds import seeds
from store_commands import fail
from waiting import eventually

API_ONLY = ("--disable", "controllers,scheduler")
DEFAULT = "/api/v1/namespaces/default"
POLICY = "/apis/scheduling.martlet.dev/v1/schedulingpolicies/default"


def martlet(*words):
    return subprocess.run([BIN / "martlet", *words], check=True, stdout=subprocess.PIPE, text=True).stdout


def status(plane):
    return martlet("store", "status", "--kubeconfig", plane.kubeconfig)


def refusal(plane):
    """Starts a server. Returns the last line of its log if it refuses, and "" if it serves."""
    plane.launch()
    eventually(lambda: select.select([plane.process.stdout], [], [], 1)[0])
    if line := plane.process.stdout.readline():
        plane.url = line.split()[1]
        return ""
    code, log = plane.process.wait(), (plane.folder / "stderr.txt").read_text()
    assert code in (64, 65), log[-2000:]
    return log.splitlines()[-1]


def create(plane, resource, name):
    """Repeats the request during an election, and returns the name."""
    body = ("-H", "Content-Type: application/json", "-d", json.dumps({"metadata": {"name": name}}))
    eventually(lambda: plane.curl(f"{DEFAULT}/{resource}", *body)[0] in (201, 409))
    return name


def is_ready(plane):
    return plane.curl("/readyz")[0] == 200


def patch_policy(plane, **spec):
    body = json.dumps({"spec": spec})
    return plane.curl(POLICY, "-XPATCH", "-H", "Content-Type: application/merge-patch+json", "-d", body)


def endpoints(plane):
    subsets = plane.get(f"{DEFAULT}/endpoints/kubernetes")["subsets"]
    return {address["ip"] for subset in subsets for address in subset["addresses"]}


def test_the_commit_is_shown_everywhere(plane):
    commit = plane.get("/version")["gitCommit"]
    assert len(commit) >= 40 or not (ROOT / ".git").exists()
    assert commit[:8] in martlet("--version") and martlet("--version") in status(plane)
    metrics = plane.curl("/metrics")[1]
    assert f'martlet_build_info{{commit="{commit}' in metrics and f'git_commit="{commit}"' in metrics


def test_a_lost_log_or_key_is_not_replaced_silently(tmp_path):
    write(tmp_path / "keys.json", "one")
    flags = (*API_ONLY, "--encryption-provider-config", tmp_path / "keys.json")
    plane = ControlPlane(tmp_path, *flags).start()
    post(plane, f"{DEFAULT}/secrets", {"metadata": {"name": "precious"}})
    martlet("store", "snapshot", tmp_path / "backup.snap", "--kubeconfig", plane.kubeconfig)
    assert plane.stop() == 0
    for name in ("pki/sa.key", "pki/ca.crt", "pki/front-proxy-ca.key"):
        kept = (plane.data / name).rename(tmp_path / "kept")
        assert f"{name} is missing" in refusal(plane) and not (plane.data / name).exists()
        kept.rename(plane.data / name)

    # Earlier versions kept no record.
    (plane.data / "served.json").unlink()
    old_log = (plane.data / "log").rename(tmp_path / "log")
    message = refusal(plane)
    assert "martlet store restore" in message and not (plane.data / "log").exists()
    subprocess.run(message.split("run: ")[1], shell=True, check=True)
    assert plane.start().curl(f"{DEFAULT}/secrets/precious")[0] == 404
    assert plane.stop() == 0

    shutil.rmtree(plane.data / "log")
    old_log.rename(plane.data / "log")
    assert "has another cluster" in refusal(plane)
    shutil.rmtree(plane.data / "log")
    martlet("store", "restore", tmp_path / "backup.snap", "--data-dir", plane.data)
    plane.flags = API_ONLY
    assert "--encryption-provider-config is missing" in refusal(plane)
    plane.flags = flags
    plane.start().get(f"{DEFAULT}/secrets/precious")


@pytest.mark.parametrize("origin", ["restored", "imported", "salvaged", "copied"])
def test_an_existing_cluster_gets_new_keys_only_on_request(tmp_path, etcd, origin):
    urls = etcd().urls if origin == "imported" else None
    old = ControlPlane(tmp_path, *API_ONLY, *(("--etcd-servers", urls) if urls else ())).start()
    for name in ("damaged", "kept", "last"):
        create(old, "configmaps", name)
    martlet("store", "snapshot", tmp_path / "backup.snap", "--kubeconfig", old.kubeconfig)
    assert old.stop() == 0
    (tmp_path / "new").mkdir()
    plane = ControlPlane(tmp_path / "new")
    if origin == "restored":
        martlet("store", "restore", tmp_path / "backup.snap", "--data-dir", plane.data)
    elif origin == "imported":
        assert "copy the cluster's pki/" in martlet("store", "import", "--etcd", urls, "--data-dir", plane.data)
    else:
        shutil.copytree(old.data / "log", plane.data / "log")
    if origin == "salvaged":
        flip(plane, "configmaps/default/damaged")
        martlet("store", "salvage", "--yes", "--data-dir", plane.data)
    assert "pki/ca.crt is missing" in refusal(plane) and not (plane.data / "pki").exists()
    shutil.copytree(old.data / "pki", plane.data / "pki", ignore=shutil.ignore_patterns("sa.key"))
    assert "pki/sa.key is missing" in (message := refusal(plane))
    subprocess.run(message.split("run: ")[1], shell=True, check=True)
    assert plane.start().get(f"{DEFAULT}/configmaps/kept")


def test_a_backup_can_be_inspected_without_its_keys_and_then_still_needs_them(tmp_path):
    old = ControlPlane(tmp_path, *API_ONLY).start()
    create(old, "configmaps", "kept")
    martlet("store", "snapshot", tmp_path / "backup.snap", "--kubeconfig", old.kubeconfig)
    assert old.stop() == 0
    (tmp_path / "new").mkdir()
    plane = ControlPlane(tmp_path / "new", *API_ONLY)
    martlet("store", "restore", tmp_path / "backup.snap", "--data-dir", plane.data)
    assert plane.start().get(f"{DEFAULT}/configmaps/kept") and plane.stop() == 0
    plane.flags = ()
    assert "pki/ca.crt is missing" in refusal(plane) and not (plane.data / "pki").exists()
    shutil.copytree(old.data / "pki", plane.data / "pki")
    plane.start()
    assert (plane.data / "pki/ca.crt").read_text() == (old.data / "pki/ca.crt").read_text()
    martlet("store", "status", "--kubeconfig", plane.kubeconfig)


@pytest.mark.parametrize("remedy", ["copy", "accept"])
def test_a_new_machine_needs_the_keys_of_the_cluster_in_etcd(tmp_path, etcd, remedy):
    urls = etcd().urls
    old = ControlPlane(tmp_path, "--etcd-servers", urls).start()
    eventually(lambda: old.get("/api/v1/namespaces/kube-system/configmaps/kube-root-ca.crt")["data"])
    assert old.stop() == 0
    (tmp_path / "new").mkdir()
    plane = ControlPlane(tmp_path / "new", "--etcd-servers", urls)
    for flags in (API_ONLY, (), ()):
        plane.flags = ("--etcd-servers", urls, *flags)
        assert "is not the CA that the clients of the cluster in etcd trust" in (message := refusal(plane))
    if remedy == "copy":
        shutil.copytree(old.data / "pki", plane.data / "pki", dirs_exist_ok=True)
    else:
        subprocess.run(message.split("run: ")[1], shell=True, check=True)
    assert plane.start().stop() == 0


@pytest.mark.parametrize("damage", ["undecodable", "undecryptable", "no certificate"])
def test_a_new_machine_does_not_guess_the_ca_of_the_cluster_in_etcd(tmp_path, etcd, damage):
    store = etcd()
    old = serve(tmp_path / "old", store, *API_ONLY)
    published = {"metadata": {"name": "kube-root-ca.crt"}, "data": {"ca.crt": "text"}}
    post(old, "/api/v1/namespaces/kube-system/configmaps", published)
    assert old.stop() == 0
    if value := {"undecodable": b"garbage", "undecryptable": b"k8s:enc:aescbc:v1:lost:x"}.get(damage):
        store.put("/registry/configmaps/kube-system/kube-root-ca.crt", value)
    plane = ControlPlane(tmp_path, "--etcd-servers", store.urls, *API_ONLY)
    assert "kube-root-ca.crt in etcd cannot be read" in (message := refusal(plane))
    subprocess.run(message.split("run: ")[1], shell=True, check=True)
    assert plane.start().stop() == 0


def test_a_restored_cluster_rejects_the_keys_of_another(tmp_path):
    """The package starts a new cluster on the machine that the snapshot is then restored on."""
    old = ControlPlane(tmp_path, *API_ONLY).start()
    martlet("store", "snapshot", tmp_path / "backup.snap", "--kubeconfig", old.kubeconfig)
    assert old.stop() == 0
    (tmp_path / "new").mkdir()
    plane = ControlPlane(tmp_path / "new", *API_ONLY).start()
    assert plane.stop() == 0
    shutil.rmtree(plane.data / "log")
    martlet("store", "restore", tmp_path / "backup.snap", "--data-dir", plane.data)
    assert "ca.crt lacks the CA of the restored snapshot" in refusal(plane)
    for name in ("ca.crt", "ca.key"):
        shutil.copy(old.data / "pki" / name, plane.data / "pki")
    assert "sa.key is not the key that signed" in refusal(plane)
    # As during a rotation.
    plane.flags += ("--service-account-key-file", shutil.copy(old.data / "pki/sa.key", plane.folder))
    assert plane.start().stop() == 0
    plane.flags = API_ONLY
    assert plane.start().stop() == 0


def test_the_back_end_changes_only_by_import_and_export(tmp_path, etcd):
    urls = etcd().urls
    on_etcd = (*API_ONLY, "--etcd-servers", urls)
    plane = ControlPlane(tmp_path, *on_etcd).start()
    assert plane.stop() == 0
    plane.flags = (*on_etcd, "--etcd-prefix", "/typo")
    assert "lead to an empty cluster" in refusal(plane)
    plane.flags = API_ONLY
    assert "--etcd-servers is missing" in refusal(plane)
    martlet("store", "import", "--etcd", urls, "--data-dir", plane.data)
    post(plane.start(), f"{DEFAULT}/configmaps", {"metadata": {"name": "later"}})
    assert plane.stop() == 0
    plane.flags = on_etcd
    assert "has served its own store" in refusal(plane)
    assert "raise etcd's revision" in fail("export", plane.data, "--etcd", urls, "--etcd-prefix", "/back")
    plane.flags = (*on_etcd, "--etcd-prefix", "/back")
    plane.start().get(f"{DEFAULT}/configmaps/later")


def test_members_know_each_other(tmp_path):
    first, second, third = planes = Members(tmp_path, 3, *API_ONLY).planes
    for number, plane in enumerate(planes, 1):
        plane.flags += ("--advertise-address", f"192.0.2.{number}")
    first.launch()
    second.start()
    # A member that has never run has published nothing.
    eventually(lambda: "upgrade n3 first" in patch_policy(second, rebalance={"mode": "Plan"})[1])
    eventually(lambda: patch_policy(second, strategy="bin-packing")[0] == 200)
    assert third.start().stop() == 0
    eventually(lambda: patch_policy(second, rebalance={"mode": "Plan"})[0] == 200)

    flags, third.flags = third.flags, ()
    assert "start it with --name n3 --peer-listen 127.0.0.1:" in refusal(third)
    third.flags = ("--name", "n4", "--peer-listen", "127.0.0.1:0")
    assert "belongs to member n3" in refusal(third)

    shutil.copy(make_key_and_certificate(tmp_path, "other")[0], third.data / "pki/sa.key")
    third.flags = (*flags, "--event-ttl", "2h")
    third.start()
    eventually(lambda: "n3 rejects the service account tokens" in third.curl("/readyz/member-keys")[1])
    eventually(lambda: "n3 is not ready, because" in status(second) and is_ready(second))
    assert "2h on n3" in status(second) and not is_ready(third) and third.curl("/livez")[0] == 200
    eventually(lambda: second.curl("/martlet/store/leader?to=n3", "-XPOST") and is_leader(third))
    eventually(lambda: not is_leader(third) and endpoints(second) == {"192.0.2.1", "192.0.2.2"})

    first.kill()
    third.kill()
    eventually(lambda: "the others may be serving" in status(second))
    assert status(second).count(martlet("--version")) == 3


def test_an_initial_member_keeps_its_name_on_a_renamed_host(tmp_path):
    [plane] = Members(tmp_path, 1, *API_ONLY).start().planes
    assert plane.stop() == 0
    plane.flags = plane.flags[2:]
    assert "--name" not in plane.flags and "n1" in status(plane.start())


def test_a_server_with_conflicting_keys_runs_no_controllers_on_etcd(tmp_path, etcd):
    cluster = etcd()
    first, second = serve(tmp_path / "a", cluster, *API_ONLY), serve(tmp_path / "b", cluster)
    eventually(lambda: not is_ready(second))
    lease = "/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/kube-controller-manager"

    def renewals():
        return sum(entry["version"] for entry in cluster.get("--prefix", "/registry/martlet/members/"))

    # A candidate would have taken the Lease before it renews its record.
    before = renewals()
    eventually(lambda: renewals() > before + 2)
    assert first.curl(lease)[0] == 404
    assert first.stop() == 0
    eventually(lambda: second.curl(lease)[0] == 200)


def test_servers_on_etcd_know_each_other(tmp_path, etcd):
    cluster = etcd()

    def start(name, address):
        (tmp_path / name).mkdir()
        flags = ("--name", name, "--advertise-address", address, "--etcd-servers", cluster.urls)
        return ControlPlane(tmp_path / name, *API_ONLY, *flags).start()

    first, second = start("b", "192.0.2.1"), start("a", "192.0.2.2")
    eventually(lambda: "a is not ready, because" in status(first) and is_ready(first) and not is_ready(second))
    eventually(lambda: endpoints(first) == {"192.0.2.1"})
    record = json.loads(base64.b64decode(cluster.get("--prefix", "/registry/martlet/members/a")[0]["value"]))
    assert first.stop() == 0
    eventually(lambda: is_ready(second) and endpoints(second) == {"192.0.2.2"})

    # A version that lacks one nested field.
    record["policyFields"].remove("spec.rebalance.maxEvictionsPerNode")

    def patched(**rebalance):
        cluster.put("/registry/martlet/members/c", json.dumps({**record, "name": "c", "address": "192.0.2.1"}).encode())
        assert endpoints(second), "a linearizable read"
        return patch_policy(second, rebalance=rebalance)

    eventually(lambda: patched(mode="Plan")[0] == 200)
    eventually(lambda: "upgrade c first" in patched(maxEvictionsPerNode=3)[1])
    code, body = patched(maxEvictionsPerNode=3)
    assert code == 422
    assert [cause["field"] for cause in json.loads(body)["details"]["causes"]] == ["spec.rebalance.maxEvictionsPerNode"]

    # The previous release is accepted, and an older one gets one sentence.
    sentence = "c runs 0.4.0, but this version works only with members of 0.5.0 or later: stop c and upgrade it"
    for version, is_named in (("0.5.0", False), ("0.4.0", True)):
        record["version"] = version
        assert patched(mode="Plan")[0] == 200
        assert version in status(second) and ("c runs" in status(second)) == is_named
    assert sentence in status(second) and is_ready(second)
    assert (second.folder / "stderr.txt").read_text().count(sentence) == 1
    cluster.ctl("del", "/registry/martlet/members/c")
    assert endpoints(second) and patch_policy(second, rebalance={"mode": "Off"})[0] == 200, "a stored field can change"


@pytest.mark.parametrize("seed", seeds([1]))
@pytest.mark.parametrize("count", [1, 3])
def test_after_one_slip_a_member_serves_correctly_or_not_at_all(tmp_path, count, seed):
    write(tmp_path / "keys.json", "one")
    write(tmp_path / "other.json", "two")
    shared = (*API_ONLY, "--encryption-provider-config", tmp_path / "keys.json")
    if count > 1:
        shared += ("--service-account-issuer", "https://issuer.example", "--api-audiences", "api")
    planes = Members(tmp_path, count, *shared).start().planes
    witness, victim = planes[0], planes[-1]
    create(witness, "serviceaccounts", "app")
    token = eventually(lambda: post(witness, f"{DEFAULT}/serviceaccounts/app/token", {"spec": {}}))["status"]["token"]
    secrets, authority = {create(witness, "secrets", "first")}, (victim.data / "pki/ca.crt").read_text()
    assert victim.stop() == 0

    flags = dict(zip(victim.flags[::2], victim.flags[1::2], strict=True))
    files = ["log", "log/member", "log/0000000001.log", "pki", "served.json", "admin.kubeconfig"]
    files += sorted(f"pki/{file.name}" for file in (victim.data / "pki").iterdir())
    slips = [({flag: None}, None, None) for flag in flags]
    slips += [({"--initial-cluster": None, "--join-token": None}, None, None), ({"--name": "n2"}, None, None)]
    slips += [({}, file, None) for file in files] + [({}, file, b"") for file in files if "." in file]
    if count > 1:  # A single member has nobody to compare with, and its operator may replace a key.
        slips += [({flag: "https://b.example"}, None, None) for flag in ("--service-account-issuer", "--api-audiences")]
        slips += [({"--encryption-provider-config": tmp_path / "other.json"}, None, None)]
        key = make_key_and_certificate(tmp_path, "other")[0].read_bytes()
        slips += [({}, file, key) for file in files if file.endswith(".key")]
    random.Random(seed).shuffle(slips)

    def serves_correctly():
        listed = eventually(lambda: victim.get(f"{DEFAULT}/secrets"))
        assert {item["metadata"]["name"] for item in listed["items"]} == secrets
        assert victim.curl("/api", token=token)[0] == 200
        assert (victim.data / "pki/ca.crt").read_text() == authority

    for number, (changed, name, content) in enumerate(slips[:int(os.environ.get("MARTLET_SLIPS", "3"))]):
        if count > 1:
            secrets.add(create(witness, "secrets", f"s{number}"))
        victim.flags = [word for pair in {**flags, **changed}.items() if pair[1] for word in pair]
        if name:
            kept = (victim.data / name).rename(tmp_path / f"kept-{number}")
            if content is not None:
                (victim.data / name).write_bytes(content)
        print(changed or name, content and "another key", end=": ")
        if not (problem := refusal(victim)):
            if (verdict := victim.curl("/readyz/member-keys"))[0] == 200:
                serves_correctly()
            else:
                problem = verdict[1]
                assert witness.curl("/readyz/member-keys")[0] == 200
            assert victim.stop() == 0
        print(problem or "serves")
        if name and (problem or not (victim.data / name).exists()):
            kept.replace(victim.data / name)
    victim.flags = [word for pair in flags.items() for word in pair]
    victim.start()
    eventually(lambda: is_ready(victim))
    serves_correctly()
