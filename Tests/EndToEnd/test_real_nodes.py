"""Volumes and load balancers on nodes that are not simulated. The tests take the kubelets' part."""

import json
import random
import subprocess

import pytest

from members import ask, connect
from plane import BIN, ROOT, ControlPlane
from production import audit_and_encryption
from seeds import seeds
from waiting import eventually

CLAIMS = "/api/v1/namespaces/default/persistentvolumeclaims"
CLASSES = "/apis/storage.k8s.io/v1/storageclasses"
NODES = "/api/v1/nodes"
PODS = "/api/v1/namespaces/kube-system/pods"
SERVICES = "/api/v1/namespaces/default/services"
VOLUMES = "/api/v1/persistentvolumes"
SELECTED = "volume.kubernetes.io/selected-node"


def granted(service):
    types = [
        condition["type"] for condition in service["status"].get("conditions", []) if condition["status"] == "True"
    ]
    return {int(name.split("/")[1].split("-")[0]) for name in types if name.startswith("ports.martlet.dev/")}


class Cluster:
    def __init__(self, plane):
        self.plane = plane

    def send(self, method, path, body=None):
        status, answer = ask(connect(self.plane), method, path, body)
        assert status in (200, 201), answer
        return answer

    def items(self, path):
        return self.plane.get(path)["items"]

    def change(self, path, edit):
        def attempt():
            stored = self.plane.get(path)
            edit(stored)
            return self.send("PUT", path, stored)

        eventually(attempt)

    def add_node(self, name, address="192.0.2.1", ports="", ready="True"):
        metadata = {"name": name, "labels": {"kubernetes.io/hostname": f"host-{name}"}}
        metadata["annotations"] = {"martlet.dev/host-ports": ports}
        status = {"addresses": [{"type": "InternalIP", "address": address}]}
        self.send(
            "POST",
            NODES,
            {"metadata": metadata, "status": status | {"conditions": [{"type": "Ready", "status": ready}]}},
        )

    def report_ports(self, node, ports, of_pods=""):
        reported = {"martlet.dev/host-ports": ports, "martlet.dev/pod-ports": of_pods}
        self.change(f"{NODES}/{node}", lambda stored: stored["metadata"]["annotations"].update(reported))

    def has_event(self, text):
        return any(text in event["message"] for event in self.items("/api/v1/events"))

    def add_class(self, name, **fields):
        self.send("POST", CLASSES, {"metadata": {"name": name}, "provisioner": "martlet.dev/host-path"} | fields)

    def claim(self, name, node=None, **fields):
        """Returns the name of its volume."""
        spec = {
            "storageClassName": "late",
            "accessModes": ["ReadWriteOnce"],
            "resources": {"requests": {"storage": "1"}},
        }
        metadata = {"name": name, "annotations": {SELECTED: node} if node else {}}
        return "pvc-" + self.send("POST", CLAIMS, {"metadata": metadata, "spec": spec | fields})["metadata"]["uid"]

    def pod(self, volume, task):
        def find():
            pod = self.plane.get(f"{PODS}/volume-{volume}")
            return pod["spec"]["containers"][0]["name"] == task and pod["status"]["phase"] == "Pending" and pod

        return eventually(find)

    def end_pod(self, volume, task, **status):
        pod = self.pod(volume, task)
        self.change(
            f"{PODS}/volume-{volume}/status", lambda stored: stored["status"].update({"phase": "Succeeded"} | status)
        )
        return pod

    def bound(self, name):
        volume = self.claim(name, "a")
        self.end_pod(volume, "create")
        eventually(lambda: self.plane.get(f"{VOLUMES}/{volume}")["status"]["phase"] == "Bound" and not self.items(PODS))
        return volume

    def addresses(self, name):
        return [
            entry["ip"] for entry in self.plane.get(f"{SERVICES}/{name}")["status"]["loadBalancer"].get("ingress", [])
        ]

    def expose(self, name, *ports, **fields):
        spec = {"type": "LoadBalancer", "ports": [{"name": f"p{port}", "port": port} for port in ports]}
        return self.send("POST", SERVICES, {"metadata": {"name": name}, "spec": spec | fields})


@pytest.fixture
def cluster(tmp_path):
    admission = tmp_path / "admission.yaml"
    admission.write_text((ROOT / "examples/production/admission.yaml").read_text())
    flags = (
        "--node-monitor-grace-period=1h",
        f"--admission-control-config-file={admission}",
        "--node-load-balancers=true",
    )
    plane = ControlPlane(tmp_path, *audit_and_encryption(tmp_path), *flags).start()
    cluster = Cluster(plane)
    cluster.add_class("late", volumeBindingMode="WaitForFirstConsumer")
    yield cluster
    assert plane.stop() == 0


def test_a_directory_is_created_on_its_node_and_deleted_with_its_claim(cluster):
    cluster.add_node("a")
    volume = cluster.bound("data")
    spec = cluster.plane.get(f"{VOLUMES}/{volume}")["spec"]
    assert spec["local"] == {"path": f"/var/lib/martlet-volumes/{volume}"}
    assert spec["nodeAffinity"]["required"]["nodeSelectorTerms"][0]["matchExpressions"][0]["values"] == ["host-a"]
    cluster.send("DELETE", f"{VOLUMES}/{volume}")
    cluster.send("DELETE", f"{CLAIMS}/data")
    failed = cluster.end_pod(volume, "delete", phase="Failed", message="the disk is read-only")
    assert (failed["spec"]["nodeName"], failed["spec"]["containers"][0]["command"][-1]) == ("a", f"/volumes/{volume}")
    eventually(lambda: cluster.has_event("Cannot delete the directory on node a: the disk is read-only"))
    assert cluster.end_pod(volume, "delete")["metadata"]["uid"] != failed["metadata"]["uid"]
    eventually(lambda: not cluster.items(VOLUMES) and not cluster.items(PODS))


def test_a_claim_stays_pending_until_its_directory_exists(cluster):
    def phase():
        return cluster.plane.get(f"{CLAIMS}/data")["status"]["phase"]

    quotas = "/api/v1/namespaces/kube-system/resourcequotas"
    cluster.send("POST", NODES, {"metadata": {"name": "a"}})
    cluster.send("POST", quotas, {"metadata": {"name": "none"}, "spec": {"hard": {"pods": "0"}}})
    eventually(lambda: cluster.plane.get(f"{quotas}/none")["status"]["used"])
    volume = cluster.claim("data", "a")
    eventually(lambda: cluster.has_event("exceeded quota"))
    cluster.send("DELETE", f"{quotas}/none")
    # A failed pod is replaced after 15 seconds, so the claim has waited at least that long.
    cluster.end_pod(volume, "create", phase="Failed", message="the disk is read-only")
    cluster.pod(volume, "create")
    assert phase() == "Pending" and not cluster.has_event("Successfully provisioned")
    cluster.end_pod(volume, "create")
    eventually(lambda: phase() == "Bound" and cluster.has_event("Successfully provisioned"))


def test_many_claims_take_few_places_on_a_node(cluster):
    cluster.add_node("a")
    volumes = {cluster.claim(f"c{number}", "a") for number in range(20)}
    eventually(lambda: len(cluster.items(VOLUMES)) == 20)
    while volumes:
        pods = eventually(lambda: [pod for pod in cluster.items(PODS) if pod["status"]["phase"] == "Pending"])
        # Five workers may each see three.
        assert len(pods) <= 8 and "priorityClassName" not in pods[0]["spec"]
        volume = pods[0]["metadata"]["ownerReferences"][0]["name"]
        cluster.end_pod(volume, "create")
        volumes.remove(volume)


def test_a_directory_that_is_retained_in_time_stays(cluster):
    cluster.add_node("a")
    volume = cluster.bound("data")
    cluster.send("DELETE", f"{CLAIMS}/data")
    cluster.pod(volume, "delete")
    cluster.change(f"{VOLUMES}/{volume}", lambda stored: stored["spec"].update(persistentVolumeReclaimPolicy="Retain"))
    eventually(lambda: "deletionTimestamp" in cluster.plane.get(f"{PODS}/volume-{volume}")["metadata"])
    cluster.send("DELETE", f"{VOLUMES}/{volume}")
    eventually(lambda: not cluster.items(VOLUMES))


def test_the_volume_of_a_missing_node_waits_for_it(cluster):
    cluster.add_node("a")
    volume = cluster.bound("data")
    cluster.send("DELETE", f"{NODES}/a")
    cluster.send("DELETE", f"{CLAIMS}/data")
    eventually(lambda: cluster.has_event("If it is gone for good, delete the volume"))
    cluster.add_node("a")
    cluster.pod(volume, "delete")
    cluster.send("DELETE", f"{NODES}/a")
    cluster.send("DELETE", f"{VOLUMES}/{volume}")
    eventually(lambda: not cluster.items(VOLUMES))


@pytest.mark.parametrize("path", ["/etc", "/var/lib/martlet-volumes/pvc-other", "/var/lib/martlet-volumes"])
def test_no_other_directory_is_deleted(cluster, path):
    cluster.add_node("a")
    marks = {"pv.kubernetes.io/provisioned-by": "martlet.dev/host-path", "martlet.dev/node": "a"}
    term = {"matchExpressions": [{"key": "a", "operator": "Exists"}]}
    spec = {"local": {"path": path}, "nodeAffinity": {"required": {"nodeSelectorTerms": [term]}}}
    spec |= {"capacity": {"storage": "1"}, "accessModes": ["ReadWriteOnce"], "persistentVolumeReclaimPolicy": "Delete"}
    spec["claimRef"] = {"namespace": "default", "name": "gone", "uid": "gone"}
    cluster.send("POST", VOLUMES, {"metadata": {"name": "pvc-forged", "annotations": marks}, "spec": spec})
    eventually(lambda: not cluster.items(VOLUMES))
    assert not cluster.items(PODS)


def test_claims_that_name_no_usable_node(cluster):
    # Versions up to 0.5.0 have made such a volume in a cluster without nodes.
    before = "pvc-untied"
    metadata = {"name": before, "annotations": {"pv.kubernetes.io/provisioned-by": "martlet.dev/host-path"}}
    cluster.send("POST", VOLUMES, {"metadata": metadata, "spec": {
        "capacity": {"storage": "1Gi"}, "accessModes": ["ReadWriteOnce"],
        "claimRef": {"namespace": "default", "name": "before"},
        "hostPath": {"path": f"/var/lib/martlet/volumes/{before}", "type": "DirectoryOrCreate"}}})
    for name in "ab":
        cluster.add_node(name)
    term = {"matchLabelExpressions": [{"key": "kubernetes.io/hostname", "values": ["host-b"]}]}
    cluster.add_class("only-b", allowedTopologies=[term])
    cluster.claim("lost", "gone")
    eventually(lambda: SELECTED not in cluster.plane.get(f"{CLAIMS}/lost")["metadata"]["annotations"])
    cluster.claim("block", "b", volumeMode="Block")
    eventually(lambda: cluster.has_event("creates directories, not block devices"))
    assert cluster.pod(cluster.claim("after", storageClassName="only-b"), "create")["spec"]["nodeName"] == "b"

    done = subprocess.run(
        [BIN / "martlet", "doctor", "--json", "--kubeconfig", cluster.plane.kubeconfig], capture_output=True
    )
    (finding,) = [found for found in json.loads(done.stdout)["findings"] if found["check"] == "volumes"]
    assert finding["status"] == "problem" and finding["message"].endswith(f"empty: {before} (default/before)")


def test_a_class_with_parameters_gets_its_volume_and_a_warning(cluster):
    cluster.add_node("a")
    cluster.add_class("fast", parameters={"path": "/mnt/ssd"})
    cluster.claim("fast", storageClassName="fast")
    eventually(lambda: cluster.items(VOLUMES) and cluster.has_event("ignores parameters"))


def test_a_claim_that_a_new_directory_cannot_serve_is_refused(cluster):
    cluster.add_node("a")
    cluster.claim("gold", "a", volumeAttributesClassName="gold")
    cluster.claim("photos", "a", selector={"matchLabels": {"data": "photos"}})
    for cause in ("has no volume attributes", "a claim with a selector"):
        eventually(lambda cause=cause: cluster.has_event(cause))
    assert not cluster.items(VOLUMES)
    spec = {"storageClassName": "late", "capacity": {"storage": "1"}, "accessModes": ["ReadWriteOnce"]}
    metadata = {"name": "photos", "labels": {"data": "photos"}}
    cluster.send("POST", VOLUMES, {"metadata": metadata, "spec": spec | {"hostPath": {"path": "/srv/photos"}}})
    eventually(lambda: SELECTED not in cluster.plane.get(f"{CLAIMS}/photos")["metadata"].get("annotations", {}))


def test_a_program_that_starts_later_takes_no_port(cluster):
    cluster.add_node("a", "192.0.2.1")
    cluster.expose("ingress", 80, 443)
    eventually(lambda: cluster.addresses("ingress"))
    cluster.report_ports("a", "80/TCP,8080/TCP")
    # On this node, the program is the first.
    cluster.add_node("b", "192.0.2.2", ports="80/TCP")
    eventually(lambda: cluster.has_event("80/TCP is in use on node b"))
    assert cluster.addresses("ingress") == ["192.0.2.1"]
    assert not cluster.has_event("in use on node a")

    cluster.change(f"{SERVICES}/ingress", lambda stored: stored["spec"]["ports"].append({"name": "new", "port": 8080}))
    eventually(lambda: cluster.has_event("8080/TCP is in use on node a") and not cluster.addresses("ingress"))


def test_a_port_stays_granted_while_it_is_not_served(cluster):
    cluster.add_node("a")
    cluster.expose("ingress", 80, 443)
    eventually(lambda: cluster.addresses("ingress"))
    cluster.expose("waiting", 80)
    cluster.expose("pinned", 80, loadBalancerIP="192.0.2.1")
    cluster.send("DELETE", f"{NODES}/a")
    eventually(lambda: not cluster.addresses("ingress"))
    cluster.add_node("a", ports="443/TCP")
    eventually(lambda: cluster.has_event("443/TCP is in use on node a"))
    assert cluster.addresses("ingress") == []
    # A later pod displaces nobody.
    cluster.report_ports("a", "443/TCP", of_pods="443/TCP")
    eventually(lambda: cluster.addresses("ingress"))
    for address, served in (("192.0.2.99", []), ("192.0.2.1", ["192.0.2.1"]), ("", ["192.0.2.1"])):
        cluster.change(f"{SERVICES}/ingress", lambda stored, new=address: stored["spec"].update(loadBalancerIP=new))
        eventually(lambda served=served: cluster.addresses("ingress") == served)
    assert cluster.addresses("waiting") == cluster.addresses("pinned") == []


def test_earlier_pods_and_external_ips_keep_their_ports_and_later_ones_get_none(cluster):
    for number, name in enumerate("abcd", 1):
        cluster.add_node(name, f"192.0.2.{number}", ports="5432/TCP")
    cluster.report_ports("b", "80/TCP", of_pods="80/TCP")
    cluster.expose("earlier", 80, type="ClusterIP", externalIPs=["192.0.2.3"])
    cluster.expose("probe", 80, loadBalancerIP="192.0.2.2")
    eventually(lambda: cluster.has_event("in use by a pod on node b"))
    cluster.send("DELETE", f"{SERVICES}/probe")
    cluster.expose("web", 80)
    eventually(lambda: cluster.addresses("web") == ["192.0.2.1", "192.0.2.4"])
    for port in (80, 22, 5432):
        later = {"metadata": {"name": "later"}, "spec": {"ports": [{"port": port}], "externalIPs": ["192.0.2.1"]}}
        status, answer = ask(connect(cluster.plane), "POST", SERVICES, later)
        assert status == 422 and f"has port {port}/TCP at 192.0.2.1" in answer["message"]
    cluster.expose("elsewhere", 80, 22, type="ClusterIP", externalIPs=["198.51.100.1"])
    cluster.report_ports("b", "")
    eventually(lambda: cluster.addresses("web") == ["192.0.2.1", "192.0.2.2", "192.0.2.4"])


def test_the_assignments_of_an_earlier_version_become_grants(cluster):
    flags = cluster.plane.flags

    def restart(*more):
        assert cluster.plane.stop() == 0
        cluster.plane.flags = [*flags, *more]
        cluster.plane.start()

    restart("--disable=controllers")
    cluster.add_node("a", ports="443/TCP")
    cluster.expose("older", 80)
    cluster.expose("served", 80, 443)
    ingress = {"ip": "192.0.2.1", "ports": [{"port": port, "protocol": "TCP"} for port in (80, 443)]}
    mark = {"type": "martlet.dev/NodeAddresses", "status": "True", "reason": "Assigned"}
    status = {
        "loadBalancer": {"ingress": [ingress]},
        "conditions": [mark | {"lastTransitionTime": "2026-01-01T00:00:00Z"}],
    }
    cluster.change(f"{SERVICES}/served/status", lambda stored: stored.update(status=status))
    restart()
    eventually(lambda: granted(cluster.plane.get(f"{SERVICES}/served")) == {80, 443})
    cluster.report_ports("a", "")
    eventually(lambda: cluster.addresses("served"))
    assert cluster.addresses("older") == []


def test_a_service_gets_the_nodes_at_which_its_ports_are_free(cluster):
    cluster.add_node("a", "192.0.2.1")
    cluster.add_node("b", "192.0.2.2", ports="53/UDP,443/TCP")
    cluster.add_node("down", "192.0.2.3", ready="False")
    node_port = cluster.expose("web", 80)["spec"]["ports"][0]["nodePort"]
    eventually(lambda: cluster.addresses("web") == ["192.0.2.1", "192.0.2.2"])
    cluster.expose("tls", 443)
    eventually(lambda: cluster.addresses("tls") == ["192.0.2.1"] and cluster.has_event("443/TCP is in use on node b"))
    for port in (22, 6443, 10250, 80, node_port):
        cluster.expose(f"taken-{port}", 81, port)
        eventually(lambda port=port: cluster.has_event(f"port {port}/TCP is in use"))
        assert cluster.addresses(f"taken-{port}") == []

    # An edit takes no port from another Service, and frees only the ports that it drops.
    cluster.change(f"{SERVICES}/web", lambda stored: stored["spec"]["ports"].append({"name": "tls", "port": 443}))
    eventually(lambda: cluster.addresses("web") == [])
    assert granted(cluster.plane.get(f"{SERVICES}/web")) == {80}
    cluster.change(f"{SERVICES}/web", lambda stored: stored["spec"]["ports"][0].update(port=79))
    eventually(lambda: cluster.addresses("taken-80"))
    assert cluster.addresses("tls") == ["192.0.2.1"]

    for number in (1, 2):
        cluster.expose(f"pinned-{number}", 25, loadBalancerIP=f"192.0.2.{number}")
        eventually(lambda n=number: cluster.addresses(f"pinned-{n}") == [f"192.0.2.{n}"])

    cluster.expose("local", 8080, externalTrafficPolicy="Local")
    labelled = {"name": "local", "labels": {"kubernetes.io/service-name": "local"}}
    endpoints = {"addressType": "IPv4", "endpoints": [{"addresses": ["10.1.0.1"], "nodeName": "b"}]}
    cluster.send(
        "POST", "/apis/discovery.k8s.io/v1/namespaces/default/endpointslices", {"metadata": labelled} | endpoints
    )
    eventually(lambda: cluster.addresses("local") == ["192.0.2.2"])


def test_only_its_own_addresses_are_changed(cluster):
    cluster.add_node("a")
    cluster.expose("own", 80)
    cluster.expose("classed", 81, loadBalancerClass="example.com/other")
    eventually(lambda: cluster.addresses("own"))
    flags = cluster.plane.flags
    assert cluster.plane.stop() == 0
    cluster.plane.flags = flags[:-1]
    cluster.plane.start()
    eventually(lambda: cluster.plane.get(f"{SERVICES}/own")["status"] == {"loadBalancer": {}})
    foreign = {"loadBalancer": {"ingress": [{"ip": "198.51.100.1"}]}}
    cluster.change(f"{SERVICES}/own/status", lambda stored: stored.update(status=foreign))
    assert cluster.plane.stop() == 0
    cluster.plane.flags = flags
    cluster.plane.start()
    cluster.expose("new", 80)
    eventually(lambda: cluster.addresses("new"))
    assert (cluster.addresses("own"), cluster.addresses("classed")) == (["198.51.100.1"], [])


@pytest.mark.parametrize("seed", seeds(range(3)))
def test_no_port_is_given_twice_and_no_free_one_is_withheld(cluster, seed):
    chance = random.Random(seed)
    nodes = {}
    # A node that returns has the same program, so no program starts later than a Service.
    programs = {}
    # The ports that each Service was seen to serve, and has not dropped since.
    kept = {}

    def ports():
        return chance.sample([22, 80, 81, 82, 83, 84], chance.randint(1, 2))

    def is_settled():
        wanted = {
            item["metadata"]["name"]: item for item in cluster.items(SERVICES) if item["spec"]["type"] == "LoadBalancer"
        }
        given = {name: item["status"]["loadBalancer"].get("ingress", []) for name, item in wanted.items()}
        grants = {name: granted(item) for name, item in wanted.items()}
        wanted = {name: {port["port"] for port in item["spec"]["ports"]} for name, item in wanted.items()}
        for name, own in wanted.items():
            held = {22}.union(*(grants[other] for other in wanted if other != name))
            assert (own if given[name] else kept.get(name, set())) <= grants[name] <= own - held, (name, grants, kept)
            free = sorted(address for address, taken in nodes.items() if not own & (held | taken))
            assert sorted(entry["ip"] for entry in given[name]) == free, (name, wanted, given, nodes)
        kept.update({name: own for name, own in wanted.items() if given[name]})
        return True

    services = set()
    for step in range(60):
        name, address = f"s{chance.randrange(6)}", f"192.0.2.{chance.randint(1, 3)}"
        if chance.random() < 0.25:
            if nodes.pop(address, None) is None:
                nodes[address] = programs.setdefault(address, {chance.choice([80, 81, 90])})
                cluster.add_node(address, address, ports=f"{min(nodes[address])}/TCP")
            else:
                cluster.send("DELETE", f"{NODES}/{address}")
        elif name not in services:
            services.add(name)
            cluster.expose(name, *ports())
        elif chance.random() < 0.5:
            services.remove(name)
            kept.pop(name, None)
            cluster.send("DELETE", f"{SERVICES}/{name}")
        else:
            edited = [{"name": f"p{port}", "port": port} for port in ports()]
            kept[name] = kept.get(name, set()) & {port["port"] for port in edited}
            cluster.change(f"{SERVICES}/{name}", lambda stored, new=edited: stored["spec"].update(ports=new))
        if step % 6 == 5:
            eventually(is_settled)
