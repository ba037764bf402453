"""`validate --kubernetes-version` rejects what that kube-apiserver rejects, and warns about the fields that it drops.

MARTLET_KUBERNETES selects another version."""

import json
import pathlib
import subprocess

import pytest
import yaml

from plane import BIN
from twins import Request, leaves, send
from upstream import SERVER, MixedCluster, needs_kubernetes

pytestmark = needs_kubernetes

PROBES = yaml.safe_load(pathlib.Path(__file__).with_name("version-probes.yaml").read_text())
SWITCHED = (
    "HPAScaleToZero=true,StrictIPCIDRValidation=true,ImageVolume=true,ContainerStopSignals=true,SELinuxMount=true,"
    "MaxUnavailableStatefulSet=true,HPAConfigurableTolerance=true,PreferSameTrafficDistribution=true"
)


def documents():
    container = {"name": "a", "image": "a"}
    specs = [{"containers": [container], **spec} for spec in PROBES["pods"]]
    specs += [{"containers": [container | fields], "os": {"name": "linux"}} for fields in PROBES["containers"]]
    objects = [{"apiVersion": "v1", "kind": "Pod", "spec": spec} for spec in specs] + PROBES["objects"]
    return [{"metadata": {"name": f"probe-{index}"}, **one} for index, one in enumerate(objects)]


def dry_run(cluster, document):
    root = ("/apis/" if "/" in document["apiVersion"] else "/api/") + document["apiVersion"]
    discovery = send(cluster, Request("GET", root))
    for resource in discovery.body["resources"] if discovery.status == 200 else []:
        if resource["kind"] == document["kind"] and "/" not in resource["name"]:
            path = f"{root}{'/namespaces/default' * resource['namespaced']}/{resource['name']}"
            return send(cluster, Request("POST", f"{path}?dryRun=All&fieldValidation=Strict", document))
    return discovery._replace(status=404)


def their_verdict(cluster, document):
    response = dry_run(cluster, document)
    if response.status >= 300:
        return "rejected"
    return "accepted" if dict(leaves(document)).keys() <= dict(leaves(response.body)).keys() else "dropped"


def our_verdict(findings):
    # An API that is off by default is a warning, because a cluster can enable it.
    if any(found["severity"] == "error" or found["rule"] == "unavailable-api" for found in findings):
        return "rejected"
    return "dropped" if any(found["rule"] == "disabled-feature" for found in findings) else "accepted"


@pytest.mark.parametrize("gates", ["AllAlpha=false", SWITCHED], ids=["default", "switched"])
def test_the_verdicts_are_those_of_kube_apiserver(tmp_path, gates):
    probes = documents()
    cluster = MixedCluster(tmp_path)
    try:
        cluster.use(SERVER, "kubernetes", "--disable-admission-plugins=ServiceAccount", f"--feature-gates={gates}")
        cluster.until(lambda: cluster.must("GET", "/api/v1/namespaces/default/services/kubernetes"))
        version = cluster.get("/version")["gitVersion"]
        theirs = [their_verdict(cluster, probe) for probe in probes]
    finally:
        cluster.close()
    assert set(theirs) == {"accepted", "dropped", "rejected"}
    flags = ["--json", "--kubernetes-version", version, "--feature-gates", gates, "-f", "-"]
    done = subprocess.run(
        [BIN / "martlet-wire", "validate", *flags], input=yaml.safe_dump_all(probes), capture_output=True, text=True
    )
    assert done.returncode == 1, done.stderr
    findings = json.loads(done.stdout)["findings"]
    ours = [our_verdict([one for one in findings if one["name"] == probe["metadata"]["name"]]) for probe in probes]
    different = [f"{a} there, {b} here: {probe}" for a, b, probe in zip(theirs, ours, probes, strict=True) if a != b]
    assert not different, "\n".join(different)
