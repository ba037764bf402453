"""A short run of `tools/faults/stress lengths`, and what happens to objects that exceed the limits of a component."""

import collections
import random

import pytest

from extremes import version_path
from lengths import Run, name_of, steep_steps
from long_objects import BASES
from long_trial import DEFAULT, NOW
from seeds import seeds

REGRESSIONS = [
    "CustomResourceDefinition:status.storedVersions",
    "Endpoints:subsets.0.addresses+Endpoints:subsets.0.ports",
    "ResourceQuota:spec.hard+Pod:spec.containers.0.resources.limits",
    "ReplicationController:spec.selector+ReplicationController:spec.template.metadata.labels",
]
APPS = "/apis/apps/v1/namespaces/default"
RESOURCE = "/apis/resource.k8s.io/v1"
CONTAINER = {"name": "a", "image": "c"}
STRICT = {"simulated.martlet.dev/strict": "true"}


@pytest.fixture(scope="module", params=seeds([1]))
def seed(request):
    return request.param


@pytest.fixture(scope="module")
def run(tmp_path_factory, seed):
    run = Run(tmp_path_factory.mktemp("lengths"), seed, length=400)
    yield run
    run.server.plane.kill()


@pytest.fixture
def create(run):
    """Creates an object. It must be deletable at the end of the test."""
    paths = []

    def create(path, name, annotations=None, **fields):
        status, body = run.server.ask("POST", path, {"metadata": {"name": name, "annotations": annotations}, **fields})
        assert status == 201, body["message"]
        paths.append(f"{path}/{name}")

    yield create
    for path in paths:
        assert run.server.ask("DELETE", path, NOW)[0] == 200
        assert run.server.ask("GET", path)[0] == 404


def wait_for(run, path, text):
    run.server.wait(lambda: text in str(run.server.ask("GET", path)[1]), f"{path} does not say {text!r}")


def events(name):
    return f"{DEFAULT}/events?fieldSelector=involvedObject.name={name}"


def test_quadratic_work_is_found_and_one_slow_sample_is_not():
    noise = iter([9, 0, 0, 0, 0, 0])

    def measure(length):
        return collections.Counter(linear=length / 800 + next(noise), quadratic=(length / 800) ** 2)

    assert steep_steps(measure, 800) == ["quadratic grows from 0.016 to 1.000 s"]


def test_every_stored_kind_has_a_base(run):
    groups = run.server.ask("GET", "/apis")[1]["groups"]
    paths = ["/api/v1", *(f"/apis/{version['groupVersion']}" for group in groups for version in group["versions"])]
    resources = [(path, found) for path in paths for found in run.server.ask("GET", path)[1]["resources"]]
    stored = {(path, found["kind"]) for path, found in resources if {"create", "list"} <= set(found["verbs"])}
    assert stored - {(version_path(base), base["kind"]) for base in BASES.values()} == set()


def test_a_sub_path_has_a_limit(run, create):
    mount = {"name": "v", "mountPath": "/v", "subPathExpr": "$(A)" * 30_000}
    container = {**CONTAINER, "env": [{"name": "A", "value": "a" * 100_000}], "volumeMounts": [mount]}
    create(DEFAULT + "/pods", "path", STRICT, spec={"containers": [container], "volumes": [{"name": "v"}]})
    wait_for(run, DEFAULT + "/pods/path", "limit of 4096 bytes")


def test_a_pod_whose_checks_exceed_the_budget_is_rejected(run, create):
    create(DEFAULT + "/configmaps", "variables", data={f"a{number}": "a" for number in range(2000)})
    source = {"prefix": "a" * 100_000, "configMapRef": {"name": "variables"}}
    mount = {"name": "v", "mountPath": "/v", "subPathExpr": "$(A)"}
    container = {**CONTAINER, "envFrom": [source], "volumeMounts": [mount]}
    create(DEFAULT + "/pods", "variables", STRICT, spec={"containers": [container], "volumes": [{"name": "v"}]})
    wait_for(run, DEFAULT + "/pods/variables", "Pod was rejected: The check of the pod exceeds the limit of 128 MiB")


def test_a_pod_with_too_many_rules_is_unschedulable(run, create):
    rule = {"maxSkew": 1, "whenUnsatisfiable": "ScheduleAnyway"}
    rules = [{**rule, "topologyKey": f"a{number}"} for number in range(1001)]
    create(DEFAULT + "/pods", "rules", spec={"containers": [CONTAINER], "topologySpreadConstraints": rules})
    wait_for(run, DEFAULT + "/pods/rules", "exceeds the scheduler's limit of 1000 pod affinity terms")


def create_pod_with_claims(create, name, claims):
    """Each claim is a list of requests for devices of the class `name`."""
    create(f"{RESOURCE}/deviceclasses", name, spec={})
    devices = [{"name": f"d{number}", "allowMultipleAllocations": True} for number in range(64)]
    pool = {"name": name, "resourceSliceCount": 1}
    spec = {"driver": "example.com", "pool": pool, "allNodes": True, "devices": devices}
    create(f"{RESOURCE}/resourceslices", name, spec=spec)
    for number, claim in enumerate(claims):
        requests = [{"name": f"r{n}", "exactly": {"deviceClassName": name, **one}} for n, one in enumerate(claim)]
        spec = {"devices": {"requests": requests}}
        create(f"{RESOURCE}/namespaces/default/resourceclaims", f"{name}-{number}", spec=spec)
    used = [{"name": f"c{number}", "resourceClaimName": f"{name}-{number}"} for number in range(len(claims))]
    create(DEFAULT + "/pods", name, spec={"containers": [CONTAINER], "resourceClaims": used})


def test_a_pod_with_too_many_devices_is_unschedulable(run, create):
    create_pod_with_claims(create, "devices", [[{}] * 32] * 17)
    wait_for(run, DEFAULT + "/pods/devices", "limit of 512 devices")


def test_the_selectors_of_a_pod_share_one_limit(run, create):
    # No device matches the last selector, so all of them are evaluated for every device.
    expressions = [f"{[number] * 60}.all(a, {[0] * 60}.all(b, a >= b))" for number in range(31)] + ["false"]
    selectors = [{"cel": {"expression": expression}} for expression in expressions]
    create_pod_with_claims(create, "selectors", [[{"selectors": selectors}]])
    wait_for(run, DEFAULT + "/pods/selectors", "steps to find devices")


def test_a_reconcile_that_exceeds_its_budget_writes_nothing(run, create):
    subsets = [{"addresses": [{"ip": f"198.18.{n // 256}.{n % 256}"}], "ports": [{"port": n}]} for n in range(1, 301)]
    create(DEFAULT + "/endpoints", "mirrored", {f"a{number}": "" for number in range(2000)}, subsets=subsets)
    create(DEFAULT + "/services", "mirrored", spec={"ports": [{"port": 1}]})
    wait_for(run, events("mirrored"), "The reconcile exceeds the limit of 128 MiB")
    assert "mirrored" not in str(run.server.ask("GET", "/apis/discovery.k8s.io/v1/endpointslices")[1])


def test_an_autoscaler_cannot_send_thousands_of_requests_in_each_period(run, create):
    metric = {"type": "Resource", "resource": {"name": "cpu", "target": {"type": "AverageValue", "averageValue": "1"}}}
    target = {"apiVersion": "apps/v1", "kind": "Deployment", "name": "first"}
    spec = {"scaleTargetRef": target, "maxReplicas": 1, "metrics": [metric] * 600}
    create("/apis/autoscaling/v2/namespaces/default/horizontalpodautoscalers", "metrics", spec=spec)
    wait_for(run, events("metrics"), "The reconcile exceeds the limit")


def test_a_stateful_set_builds_only_the_claims_that_it_sends(run, create):
    claim = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1"}}}
    spec = {
        "replicas": 500,
        "podManagementPolicy": "Parallel",
        "persistentVolumeClaimRetentionPolicy": {"whenDeleted": "Delete"},
        "selector": {"matchLabels": {"a": "b"}},
        "template": {"metadata": {"labels": {"a": "b"}}, "spec": {"containers": [CONTAINER]}},
        "volumeClaimTemplates": [{"metadata": {"name": f"a{number}"}, "spec": claim} for number in range(1500)],
    }
    before = run.server.peak_megabytes()
    create(APPS + "/statefulsets", "claims", spec=spec)
    wait_for(run, events("claims"), "exceeded quota")
    assert run.server.peak_megabytes() < before + 300


def test_a_pod_whose_status_is_too_large_gets_an_event(run, create):
    create(DEFAULT + "/pods", "large", spec={"containers": [{**CONTAINER, "image": "A" * 1_400_000}]})
    wait_for(run, events("large"), "status cannot be stored")


def test_a_sample_of_long_fields(run):
    generator = random.Random(run.seed)
    cases = generator.sample(run.related(), 4) + generator.sample(list(run.singles()), 40)
    cases += map(run.case, REGRESSIONS)
    run.test_all("sample", cases)
    run.test_all("together", list(run.groups())[:2])
    assert run.findings == []
    assert sum(run.refusals[name_of(case)] is None for case in cases) > len(cases) / 3
