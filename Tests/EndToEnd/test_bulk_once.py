"""Creates and the operations of a delivery take effect at most once, and owner references within an atomic batch."""
import json
import subprocess

import pytest

import bulk_service
from bulk_service import bulk as bulk
from bulk_service import grpc
from etcd import serve
from plane import API_ONLY, BIN, ControlPlane
from waiting import eventually

MAPS = "/api/v1/namespaces/default/configmaps"
SECRETS = "/api/v1/namespaces/default/secrets"
POD = {"restartPolicy": "Never", "containers": [{"name": "main", "image": "task"}]}


def manifest(kind, name, **metadata):
    fields = {"apiVersion": "batch/v1", "spec": {"template": {"spec": POD}}} if kind == "Job" else {"apiVersion": "v1"}
    return json.dumps({"kind": kind, "metadata": {"name": name, **metadata}, **fields}).encode()


def write(bulk, plane, operations, **fields):
    numbered = [bulk.Operation(id=number, **one) for number, one in enumerate(operations)]
    with bulk_service.connect(plane) as channel:
        return bulk.Stub(channel).WriteOnce(bulk_service.batch(bulk, numbered, field_manager="test", **fields)).outcomes


def codes(outcomes):
    return [outcome.code for outcome in outcomes]


def creates(count, has_ids=False):
    return [{"create": {"object": manifest("ConfigMap", f"map-{number}"), "request_id": f"task-{number}" * has_ids}}
            for number in range(count)]


def deletes(bulk, count):
    return [{"target": bulk_service.target(bulk, f"map-{number}"), "delete": {}} for number in range(count)]


@pytest.mark.parametrize("form", ["run", "atomic run", "request IDs", "atomic request IDs"])
@pytest.mark.parametrize("backend", ["log", "etcd"])
def test_deleted_objects_are_not_created_again_after_a_restart(bulk, tmp_path, etcd, backend, form):
    plane = serve(tmp_path / "a", etcd(), *API_ONLY) if backend == "etcd" else ControlPlane(tmp_path, *API_ONLY).start()
    fields = {"atomic": "atomic" in form, "run_id": "run" * ("run" in form)}
    operations = creates(5, has_ids="IDs" in form)
    first = write(bulk, plane, operations, **fields)
    assert codes(first) + codes(write(bulk, plane, deletes(bulk, 3))) == [201] * 5 + [200] * 3
    plane.kill()
    plane.start()
    again = write(bulk, plane, operations, **fields)
    assert [(one.code, one.uid) for one in again] == [(200, one.uid) for one in first]
    assert len(plane.get("/api/v1/namespaces/default/configmaps?fieldSelector=metadata.name=map-0")["items"]) == 0


def test_a_compacted_run_is_one_key_on_etcd_and_its_unsent_operations_still_run(bulk, tmp_path, etcd):
    store = etcd()
    plane = serve(tmp_path / "a", store, *API_ONLY, "--etcd-compaction-interval", "1s")
    assert codes(write(bulk, plane, creates(150), run_id="run")) == [201] * 150
    assert codes(write(bulk, plane, deletes(bulk, 2))) == [200] * 2
    eventually(lambda: len(store.keys("/registry/martlet/requests/")) == 1)
    resumed = write(bulk, plane, creates(152), run_id="run")
    assert codes(resumed) == [504] * 2 + [200] * 148 + [201] * 2
    assert resumed[0].effect == bulk.EFFECT_UNKNOWN and not resumed[0].retry_after_seconds


def test_an_atomic_batch_whose_objects_are_long_gone_is_unknown_as_a_whole(bulk, tmp_path):
    plane = ControlPlane(tmp_path, *API_ONLY).start()
    assert codes(write(bulk, plane, creates(3), run_id="run", atomic=True)) == [201] * 3
    write(bulk, plane, deletes(bulk, 2))
    compact(plane)
    outcomes = write(bulk, plane, creates(3), run_id="run", atomic=True)
    assert [one.effect for one in outcomes] == [bulk.EFFECT_UNKNOWN] * 3


def compact(plane):
    subprocess.run([BIN / "martlet", "store", "compact", "--kubeconfig", plane.kubeconfig], check=True)


def test_all_rejected_creates_of_a_compacted_run_can_be_resumed(bulk, tmp_path, etcd):
    store = etcd()
    plane = serve(tmp_path / "a", store, *API_ONLY, "--etcd-compaction-interval", "1s")
    operations = creates(2400)
    invalid = {"create": {"object": manifest("ConfigMap", "Invalid")}}
    first = [invalid if number % 2 else one for number, one in enumerate(operations)]
    assert codes(write(bulk, plane, first, run_id="run")) == [201, 422] * 1200
    eventually(lambda: len(store.keys("/registry/martlet/requests/")) == 1)
    assert codes(write(bulk, plane, operations, run_id="run")) == [200, 201] * 1200


@pytest.mark.parametrize("atomic", [False, True])
def test_a_resumed_run_spares_the_objects_of_its_later_creates(bulk, tmp_path, atomic):
    plane = ControlPlane(tmp_path, *API_ONLY).start()
    assert codes(write(bulk, plane, creates(2), run_id="old")) == [201] * 2
    operations = deletes(bulk, 2) + creates(2)
    first = write(bulk, plane, operations, run_id="run", atomic=atomic)
    assert codes(first) == [200, 200, 201, 201]
    for _ in range(2):
        assert codes(write(bulk, plane, operations, run_id="run", atomic=atomic)) == [200] * 4
        assert [plane.get(f"{MAPS}/map-{n}")["metadata"]["uid"] for n in range(2)] == [one.uid for one in first[2:]]
        compact(plane)
    assert codes(write(bulk, plane, operations, run_id="new", atomic=atomic)) == [200, 200, 201, 201]


def test_a_resumed_run_spares_objects_of_any_kind_whose_deletes_had_found_nothing(bulk, tmp_path):
    plane = ControlPlane(tmp_path).start()
    version = {"served": True, "schema": {"openAPIV3Schema": {"type": "object"}}}
    definition = {"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition", "spec": {
        "group": "example.com", "scope": "Namespaced", "names": {"plural": "tasks", "kind": "Task"},
        "versions": [version | {"name": name, "storage": name == "v1"} for name in ["v1", "v2"]]}}
    objects = [("namespaces", "a", {"apiVersion": "v1", "kind": "Namespace"}),
               ("customresourcedefinitions", "tasks.example.com", definition),
               ("tasks", "a", {"apiVersion": "example.com/v2", "kind": "Task"}),
               ("jobs", "a", json.loads(manifest("Job", "a")))]
    operations = []
    for resource, name, body in objects:
        target = {"api_version": body["apiVersion"], "resource": resource, "name": name}
        operations += [{"target": target, "delete": {}},
                       {"create": {"object": json.dumps(body | {"metadata": {"name": name}}).encode()}}]
    assert codes(write(bulk, plane, operations, run_id="run")) == [404, 201] * 4
    resumed = write(bulk, plane, operations, run_id="run")
    assert codes(resumed) == [200] * 8 and not any(one.uid for one in resumed[::2])
    for path in ["/api/v1/namespaces/a", "/apis/example.com/v1/namespaces/default/tasks/a",
                 "/apis/batch/v1/namespaces/default/jobs/a"]:
        assert "deletionTimestamp" not in plane.get(path)["metadata"]


def test_only_the_operations_after_a_create_change_its_object_in_a_resumed_run(bulk, tmp_path):
    plane = ControlPlane(tmp_path, *API_ONLY).start()

    def patch(key):
        body = json.dumps({"data": {key: "set"}}).encode()
        return {"target": bulk_service.target(bulk, "map-0"), "patch": {"patch": body}}

    operations = [patch("early"), *deletes(bulk, 1), *creates(1), patch("late")]
    assert codes(write(bulk, plane, operations[:3], run_id="run")) == [404, 404, 201]
    resumed = write(bulk, plane, operations, run_id="run")
    assert codes(resumed) == [504, 200, 200, 200] and resumed[0].effect == bulk.EFFECT_UNKNOWN
    assert plane.get(f"{MAPS}/map-0")["data"] == {"late": "set"}
    assert codes(write(bulk, plane, operations + deletes(bulk, 1), run_id="run"))[4] == 200
    assert plane.curl(f"{MAPS}/map-0")[0] == 404


def test_a_second_call_with_the_same_indexes_is_told_how_to_continue(bulk, tmp_path):
    plane = ControlPlane(tmp_path, *API_ONLY).start()
    first, second = creates(2)
    assert codes(write(bulk, plane, [first], run_id="run")) == [201]
    [outcome] = write(bulk, plane, [second], run_id="run")
    assert "for another object" in outcome.message and "first_index" in outcome.message


@pytest.mark.parametrize("count", [0, 1], ids=["alone", "after a create"])
@pytest.mark.parametrize("backend", ["log", "etcd"])
def test_a_repeated_atomic_batch_brings_back_no_deleted_object(bulk, tmp_path, etcd, backend, count):
    plane = serve(tmp_path / "a", etcd(), *API_ONLY) if backend == "etcd" else ControlPlane(tmp_path, *API_ONLY).start()
    add(plane, SECRETS, {"metadata": {"name": "patched"}})
    target = {"api_version": "v1", "resource": "secrets", "name": "patched"}
    operations = [*creates(count), {"apply": {"object": manifest("Secret", "applied")}},
                  {"target": target, "patch": {"patch": b'{"stringData": {"a": "b"}}'}}]
    fields = {"atomic": True, "run_id": "run", "delivery_id": "first"}
    first = write(bulk, plane, operations, **fields)
    assert codes(first) == [201] * (count + 1) + [200]
    for name in ["applied", "patched"]:
        assert plane.curl(f"{SECRETS}/{name}", "-X", "DELETE")[0] == 200
    again = write(bulk, plane, operations, **fields)
    assert [(one.code, one.uid, one.resource_version) for one in again] == [
        (200, one.uid, one.resource_version) for one in first]
    assert not plane.get(SECRETS)["items"]


def add(plane, collection, body):
    code, text = plane.curl(collection, "--json", json.dumps(body))
    assert code == 201, text


def add_copying_policy(plane):
    """Each Secret gets the colour of the ConfigMap `rules` as a label."""
    rule = {"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE", "UPDATE"], "resources": ["secrets"]}
    labelling = "Object{metadata: Object.metadata{labels: {'colour': params.data.colour}}}"
    admission = "/apis/admissionregistration.k8s.io/v1"
    add(plane, MAPS, {"metadata": {"name": "rules"}, "data": {"colour": "red"}})
    add(plane, f"{admission}/mutatingadmissionpolicies", {"metadata": {"name": "copy"}, "spec": {
        "paramKind": {"apiVersion": "v1", "kind": "ConfigMap"}, "matchConstraints": {"resourceRules": [rule]},
        "reinvocationPolicy": "Never",
        "mutations": [{"patchType": "ApplyConfiguration", "applyConfiguration": {"expression": labelling}}]}})
    add(plane, f"{admission}/mutatingadmissionpolicybindings", {"metadata": {"name": "copy"}, "spec": {
        "policyName": "copy", "paramRef": {"name": "rules", "parameterNotFoundAction": "Deny"}}})


@pytest.mark.parametrize("backend", ["log", "etcd"])
def test_a_repeated_batch_does_not_see_its_later_operations(bulk, tmp_path, etcd, backend):
    plane = serve(tmp_path / "a", etcd(), *API_ONLY) if backend == "etcd" else ControlPlane(tmp_path, *API_ONLY).start()
    add_copying_policy(plane)
    for name in ["patched", "updated", "unchanged"]:
        add(plane, SECRETS, {"metadata": {"name": name}})

    def patch(resource, name, body):
        return {"target": {"api_version": "v1", "resource": resource, "name": name},
                "patch": {"patch": json.dumps(body).encode()}}

    operations = [
        {"apply": {"object": manifest("Secret", "applied")}},
        patch("secrets", "patched", {"stringData": {"a": "b"}}),
        {"update": {"object": manifest("Secret", "updated", annotations={"a": "b"})}},
        patch("secrets", "unchanged", {}),
        {"apply": {"object": manifest("ConfigMap", "early", namespace="late")}},
        {"create": {"object": manifest("Namespace", "late")}},
        patch("configmaps", "rules", {"data": {"colour": "blue"}})]
    first = write(bulk, plane, operations, run_id="run", delivery_id="first")
    assert codes(first) == [201, 200, 200, 200, 404, 201, 200]
    plane.kill()
    plane.start()
    again = write(bulk, plane, operations, run_id="run", delivery_id="first")
    assert codes(again) == [200, 200, 200, 200, 409, 200, 200]
    assert [(one.uid, one.resource_version) for one in again] == [(one.uid, one.resource_version) for one in first]
    assert [one["metadata"]["labels"] for one in plane.get(SECRETS)["items"]] == [{"colour": "red"}] * 4
    assert codes(write(bulk, plane, operations, run_id="run", delivery_id="second"))[4] == 201

    unnumbered = bulk_service.batch(bulk, [bulk.Operation(**one) for one in operations], delivery_id="third")
    with bulk_service.connect(plane) as channel, pytest.raises(grpc.RpcError, match="an id of its own"):
        bulk.Stub(channel).WriteOnce(unnumbered)


def test_an_owner_reference_names_an_earlier_object_of_an_atomic_batch(bulk, tmp_path):
    plane = ControlPlane(tmp_path, *API_ONLY).start()

    def pair(name, first="create", second="create", **reference):
        owner = {"apiVersion": "batch/v1", "kind": "Job", "name": name} | reference
        return [{first: {"object": manifest("Job", name)}},
                {second: {"object": manifest("Secret", name, ownerReferences=[owner])}}]

    for first in ["create", "apply"]:
        for second in ["create", "apply"]:
            name = f"{first}-{second}"
            assert codes(write(bulk, plane, pair(name, first, second), atomic=True, dry_run=True)) == [201, 201]
            job, secret = write(bulk, plane, pair(name, first, second), atomic=True, run_id=name)
            stored = plane.get(f"/api/v1/namespaces/default/secrets/{name}")["metadata"]
            assert [owner["uid"] for owner in stored["ownerReferences"]] == [job.uid], secret
            assert job.uid in json.dumps(stored["managedFields"])
            assert codes(write(bulk, plane, pair(name, first, second), atomic=True, run_id=name)) == [200, 200]
    for reference in [{"kind": "CronJob"}, {"apiVersion": "example.com/v1"}]:
        assert codes(write(bulk, plane, pair("other", **reference), atomic=True)) == [424, 422]
    assert codes(write(bulk, plane, pair("later")[::-1], atomic=True)) == [422, 424]
    assert codes(write(bulk, plane, pair("create-create")[1:], atomic=True)) == [422]
    assert codes(write(bulk, plane, pair("separate"))) == [201, 422]


@pytest.mark.parametrize("verb", ["submit", "apply"])
def test_files_that_are_sent_atomically_have_their_owners_first(tmp_path, verb):
    plane = ControlPlane(tmp_path, *API_ONLY).start()

    def owned(kind, name, version, owner):
        return manifest(kind, name, ownerReferences=[{"apiVersion": version, "kind": owner, "name": name}])

    documents = [manifest("Job", "a"), owned("Secret", "a", "batch/v1", "Job"),
                 owned("ConfigMap", "b", "v1", "Secret"), owned("Secret", "b", "batch/v1", "Job"), manifest("Job", "b")]
    subprocess.run([BIN / "martlet-wire", verb, "--kubeconfig", plane.kubeconfig, "--atomic", "-f", "-"],
                   input=b"\n---\n".join(documents), check=True)
    jobs = plane.get("/apis/batch/v1/namespaces/default/jobs")["items"]
    owners = [one["metadata"]["ownerReferences"][0]["uid"] for one in plane.get(SECRETS)["items"]]
    assert owners == [job["metadata"]["uid"] for job in jobs] and len(owners) == 2
