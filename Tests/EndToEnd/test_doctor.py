"""`martlet doctor` with healthy and ill clusters."""

import json
import signal
import subprocess
from pathlib import Path

import pytest
import yaml

from dead_webhook import WEBHOOKS, add_dead_webhook
from members import COLLECTION, Members, ask, connect
from plane import BIN, ROOT, ControlPlane, make_key_and_certificate
from ports import free_ports
from skips import skip_on_this_machine
from waiting import eventually

API_ONLY = "--disable=controllers,scheduler"
RBAC = "/apis/rbac.authorization.k8s.io/v1"


def run(kubeconfig, *words):
    command = [BIN / "martlet", *words, "--kubeconfig", kubeconfig]
    return subprocess.run(command, capture_output=True, text=True, check=False, timeout=600)


def doctor(kubeconfig):
    done = run(kubeconfig, "doctor", "--json")
    assert not done.stderr
    report = json.loads(done.stdout)
    assert done.returncode == report["needsAction"] == any(found["status"] == "problem" for found in report["findings"])
    return report


def said(report, check, status="problem"):
    return "\n".join(
        f"{','.join(found['members'])}: {found['message']} -> {found['remedy']}"
        for found in report["findings"]
        if (found["check"], found["status"]) == (check, status)
    )


def states(report):
    return [member["state"] for member in report["members"]]


def changed_kubeconfig(plane, *, user=None, cluster=None):
    config = yaml.safe_load(Path(plane.kubeconfig).read_text())
    if user:
        config["users"][0]["user"] = user
    if cluster:
        config["clusters"][0]["cluster"] = {"server": plane.url, **cluster}
    path = plane.folder / "changed.kubeconfig"
    path.write_text(yaml.safe_dump(config))
    return path


def test_problems_go_away_with_their_remedies(plane):
    add_dead_webhook(plane, "Ignore")
    report = doctor(plane.kubeconfig)
    assert "--snapshot-interval" in said(report, "backups")
    assert "validatingwebhookconfiguration/ignore" in said(report, "webhooks")
    text = run(plane.kubeconfig, "doctor").stdout
    assert all(part in text for part in ["PROBLEM", "-> Set --snapshot-interval", "LARGEST RESOURCES"]), text

    assert run(plane.kubeconfig, "store", "snapshot", plane.folder / "one.snap").returncode == 0
    assert ask(connect(plane), "DELETE", f"{WEBHOOKS}/ignore")[0] == 200
    report = doctor(plane.kubeconfig)
    # This machine's disk may be nearly full.
    assert {found["status"] for found in report["findings"] if found["check"] != "space"} == {"ok"}, report
    assert report["complete"]


def test_settings_for_nodes_follow_the_flags_and_are_reported_once_edited(tmp_path):
    maps = "/api/v1/namespaces/kube-system/configmaps"
    plane = ControlPlane(tmp_path, API_ONLY).start()
    proxy = eventually(lambda: plane.get(f"{maps}/kube-proxy"))
    proxy["data"]["config.conf"] += "mode: nftables\n"
    assert ask(connect(plane), "PUT", f"{maps}/kube-proxy", proxy)[0] == 200
    eventually(lambda: plane.get(f"{maps}/kubeadm-config")["data"])
    assert plane.stop() == 0
    plane.flags = (API_ONLY, "--allocate-node-cidrs", "--cluster-cidr=198.19.0.0/16")
    plane.start()
    eventually(lambda: "198.19.0.0/16" in plane.get(f"{maps}/kubeadm-config")["data"]["ClusterConfiguration"])
    stale = "clusterCIDR in the ConfigMap kube-system/kube-proxy is missing, but the server has 198.19.0.0/16"
    eventually(lambda: stale in said(doctor(plane.kubeconfig), "network"))
    assert plane.get(f"{maps}/kube-proxy")["data"] == proxy["data"]
    assert ask(connect(plane), "DELETE", f"{maps}/kube-proxy")[0] == 200
    eventually(lambda: not said(doctor(plane.kubeconfig), "network"))


def test_a_name_that_the_certificate_lacks_and_overlapping_ranges_are_reported(tmp_path):
    maps = "/api/v1/namespaces/kube-system/configmaps"
    plane = ControlPlane(tmp_path, API_ONLY)
    plane.flags = (
        API_ONLY,
        "--control-plane-endpoint=api.test",
        "--apiserver-cert-extra-sans=*.alias.test",
        "--allocate-node-cidrs",
        "--cluster-cidr=198.19.0.0/16",
        "--service-cluster-ip-range=198.19.0.0/20",
    )
    plane.start()
    eventually(lambda: plane.get(f"{maps}/kube-proxy")["data"] and plane.get(f"{maps}/kubeadm-config")["data"])
    for name, key, host in [
        ("kubeadm-config", "ClusterConfiguration", "valid.alias.test"),
        ("kube-proxy", "kubeconfig.conf", "old.test"),
    ]:
        found = plane.get(f"{maps}/{name}")
        found["data"][key] = found["data"][key].replace("api.test", host)
        assert ask(connect(plane), "PUT", f"{maps}/{name}", found)[0] == 200
    eventually(lambda: "kube-system/kube-proxy is https://old.test:" in said(doctor(plane.kubeconfig), "network"))
    network = said(doctor(plane.kubeconfig), "network")
    assert "the pod CIDR 198.19.0.0/16 overlaps the Service CIDR 198.19.0.0/20" in network
    assert "alias.test" not in network


@pytest.mark.clients("iproute2")
def test_a_new_cluster_avoids_the_machines_network_and_a_later_overlap_is_reported(tmp_path):
    if subprocess.run(["unshare", "--net", "--pid", "--fork", "--mount-proc", "true"], check=False).returncode:
        skip_on_this_machine("gives the tests no network namespace")
    script = """
        ip link set lo up && ip link add eth0 type veth peer name cable && ip link set cable up && ip link set eth0 up
        ip address add 10.0.0.4/24 dev eth0 && ip route add default dev eth0
        "$0" serve --data-dir data --disable=controllers,scheduler >out &
        until grep -qs ^ready out; do sleep 0.1; kill -0 $!; done
        ip address add 10.96.0.4/24 dev eth0
        "$0" doctor --json --kubeconfig data/admin.kubeconfig
    """
    namespaces = ["unshare", "--net", "--pid", "--fork", "--mount-proc", "--kill-child"]
    command = [*namespaces, "sh", "-ec", script, (BIN / "martlet").resolve()]
    done = subprocess.run(command, cwd=tmp_path, stdout=subprocess.PIPE, check=False)
    assert "CIDR 10.96.0.0/16 overlaps the machine's network 10.96.0.0/24" in said(json.loads(done.stdout), "network")


def test_a_proc_of_another_pid_namespace_is_reported():
    namespace = ["unshare", "--pid", "--fork"]
    if subprocess.run([*namespace, "--mount-proc", "true"], check=False).returncode:
        skip_on_this_machine("gives the tests no PID namespace")

    def warning(*options):
        return subprocess.run([*namespace, *options, BIN / "martlet", "--version"], capture_output=True).stderr

    assert b"/proc is missing or belongs to another PID namespace" in warning()
    assert warning("--mount-proc") == b""


def test_a_dead_conversion_webhook_is_named_by_its_definition(tmp_path):
    plane = ControlPlane(tmp_path, API_ONLY).start()
    schema = {"openAPIV3Schema": {"type": "object"}}
    webhook = {"clientConfig": {"url": f"https://127.0.0.1:{free_ports(1)[0]}/"}, "conversionReviewVersions": ["v1"]}
    spec = {
        "group": "example.com",
        "scope": "Cluster",
        "names": {"plural": "ponds", "kind": "Pond"},
        "versions": [
            {"name": name, "served": True, "storage": name == "v1", "schema": schema} for name in ("v1", "v2")
        ],
        "conversion": {"strategy": "Webhook", "webhook": webhook},
    }
    definition = {"metadata": {"name": "ponds.example.com"}, "spec": spec}
    assert ask(connect(plane), "POST", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", definition)[0] == 201
    eventually(lambda: plane.curl("/apis/example.com/v2/ponds")[0] == 200)
    pond = {"apiVersion": "example.com/v2", "kind": "Pond", "metadata": {"name": "p"}}
    assert ask(connect(plane), "POST", "/apis/example.com/v2/ponds", pond)[0] == 500
    assert "conversion webhook of ponds.example.com" in said(doctor(plane.kubeconfig), "webhooks")


def test_missing_permissions_are_named_and_the_example_role_is_enough(plane):
    assert "rejected" in said(doctor(changed_kubeconfig(plane, user={"token": "wrong"})), "access")
    kubeconfig = changed_kubeconfig(plane, user={"token": "nobody-token"})
    report = doctor(kubeconfig)
    assert "may not get /metrics" in said(report, "access")
    assert said(report, "backups", "unknown")
    assert states(report) == ["ready"]

    role = yaml.safe_load((ROOT / "examples/monitoring/doctor-role.yaml").read_text())
    binding = {
        "metadata": role["metadata"],
        "roleRef": {"kind": "ClusterRole", **role["metadata"]},
        "subjects": [{"kind": "User", "name": "nobody"}],
    }
    assert ask(connect(plane), "POST", f"{RBAC}/clusterroles", role)[0] == 201
    assert ask(connect(plane), "POST", f"{RBAC}/clusterrolebindings", binding)[0] == 201
    report = doctor(kubeconfig)
    assert not said(report, "access")
    assert report["complete"]


def test_an_expired_ca_is_found_without_a_connection(plane, tmp_path):
    key, certificate = make_key_and_certificate(tmp_path, "ca")
    expired = tmp_path / "expired.crt"
    subprocess.run(["openssl", "x509", "-in", certificate, "-key", key, "-days", "-1", "-out", expired], check=True)
    report = doctor(changed_kubeconfig(plane, cluster={"certificate-authority": str(expired)}))
    assert "the kubeconfig's CA expired 24 hours ago -> Rotate the CA" in said(report, "certificates")
    assert "cannot connect" in said(report, "members")


def test_a_full_store_names_its_largest_resource(tmp_path):
    plane = ControlPlane(tmp_path, API_ONLY, "--quota-backend-bytes=900000").start()
    large = {"metadata": {"name": "large"}, "data": {"a": "x" * 950_000}}
    assert ask(connect(plane), "POST", COLLECTION, large)[0] == 201
    report = doctor(plane.kubeconfig)
    assert "the store is full" in said(report, "space")
    assert "writes configmaps" in said(report, "space")
    assert 950_000 < report["largestResources"][0]["bytes"] < 980_000
    assert states(report) == ["ready"]


def test_all_members_are_covered_also_without_quorum(tmp_path):
    members = Members(tmp_path, 3, API_ONLY)
    first, second, third = members.planes
    third.flags += ("--service-node-port-range=20000-21000",)
    members.start()
    add_dead_webhook(second, "Fail")
    eventually(lambda: states(doctor(first.kubeconfig)) == ["ready"] * 3)
    report = doctor(first.kubeconfig)
    assert said(report, "webhooks").startswith("n2: ")
    eventually(lambda: "20000-21000 on n3" in said(doctor(first.kubeconfig), "settings"))
    assert said(report, "versions", "ok")
    # Credentials go only to verified members.
    unverified = changed_kubeconfig(first, cluster={"insecure-skip-tls-verify": True})
    eventually(lambda: states(doctor(unverified)) == ["ready", "not checked", "not checked"])

    third.kill()
    eventually(lambda: said(doctor(first.kubeconfig), "members").startswith("n3: unreachable"))
    second.process.send_signal(signal.SIGSTOP)
    eventually(lambda: first.curl("/readyz")[0] == 500)
    report = doctor(first.kubeconfig)
    assert states(report) == ["cut off", "unreachable", "unreachable"]
    assert "1 of 3 voters reached, 2 needed" in said(report, "members")
    assert report["largestResources"]


def test_on_etcd_it_says_what_it_cannot_check(tmp_path, etcd):
    plane = ControlPlane(tmp_path, API_ONLY, "--etcd-servers", etcd().urls).start()
    report = doctor(plane.kubeconfig)
    assert states(report) == ["ready"]
    assert "etcdctl" in said(report, "backups", "unknown")
    assert "etcdctl" in said(report, "space", "unknown")
