"""martlet-wire without --server-side, with client-side kubectl as its judge, on Martlet and on kube-apiserver."""

import json
import random

import pytest
import yaml

from applying import (  # noqa: F401
    Namespace,
    either_server,
    encoded,
    joined,
    own_namespace,
    settings,
    version_of_shop,
)
from changes import deployment
from repositories import manifest
from seeds import seeds


def pair(kubeconfig, name):
    return Namespace(kubeconfig, f"{name}-alone"), Namespace(kubeconfig, f"{name}-mixed")


def judge(alone, mixed, text, *flags):
    """Expects kubectl's status and objects, and that diff has announced a change if and only if apply makes one."""
    announced = mixed.run("-f", "-", source=text, command="diff").returncode
    expected = alone.kubectl.run("apply", *flags, "-f", "-", stdin=text)
    said = mixed.output(text, *flags, status=expected.returncode)
    assert mixed.state() == alone.state(), text
    assert expected.returncode or flags or announced == (set(said.split()[1::2]) != {"unchanged"})
    return expected.returncode


def web(container="", **spec):
    one = yaml.safe_load(deployment(f"{{name: web, image: 'web:1', {container}}}"))
    return json.dumps(one | {"spec": one["spec"] | spec})


@pytest.mark.parametrize("seed", seeds(range(2)))
def test_histories_give_the_objects_and_owners_of_kubectl(kubeconfig, seed):
    chance = random.Random(seed)
    alone, mixed = pair(kubeconfig, f"history-{seed}")
    for step in range(5):
        text = yaml.safe_dump_all(version_of_shop(chance, {}))
        if step == 0 and seed % 2:
            for namespace in (alone, mixed):
                namespace.kubectl("create", "-f", "-", stdin=text)
        else:
            judge(alone, mixed, text)
        edit = chance.choice(
            [
                ("scale", "deploy/shop", "--replicas=5"),
                ("set", "image", "deploy/shop", "web=web:3"),
                ("set", "env", "deploy/shop", "a=z", "extra=1"),
                ("label", "--overwrite", "boat/shop", "a=z"),
            ]
        )
        for namespace in (alone, mixed):
            namespace.kubectl(*edit)


def test_edits_that_server_side_apply_rejects(kubeconfig):
    alone, mixed = pair(kubeconfig, "edits")
    twice = "env: [{name: A, value: '1'}, {name: B}, {name: A, value: '1'}]"
    blank = manifest("Boat", "blank", "spec: {sails: 2, crew: null}", "example.com/v1")
    for text in (
        joined(web("env: [{name: A, value: '1'}], ports: [{name: http, containerPort: 80}]"), blank),
        web("env: [{name: A, valueFrom: {secretKeyRef: {name: s, key: k}}}], ports: [{name: http, containerPort: 81}]"),
        joined(web(strategy={"type": "Recreate"}), blank),
        web(twice),
        web(twice).replace("web:1", "web:2"),
        manifest("ConfigMap", "held", "  finalizers: [example.com/a, example.com/b]"),
        manifest("ConfigMap", "held", "  finalizers: [example.com/c, example.com/a]"),
    ):
        assert judge(alone, mixed, text) == 0
    assert judge(alone, mixed, settings(a="1") + "\nunknown: 1", "--validate=false") == 0


def test_items_with_the_same_key_become_those_of_the_file(place):
    def ports(*protocols):
        return [{"containerPort": 53, "protocol": protocol} for protocol in protocols]

    for wanted in (ports("UDP"), ports("UDP", "TCP"), ports("TCP")):
        text = web(f"ports: {json.dumps(wanted)}")
        place.apply(text)
        stored = place.kubectl.json("get", "deployment", "web")["spec"]["template"]["spec"]["containers"][0]
        assert stored["ports"] == wanted and place.output(encoded(text)) == "deployment.apps/web unchanged\n"


def test_a_saved_object_can_be_applied_in_another_namespace(kubeconfig):
    first, second = pair(kubeconfig, "copied")
    first.kubectl("create", "configmap", "settings", "--from-literal=a=1")
    second.apply(first.kubectl("get", "configmap", "settings", "-o", "yaml").replace(first.name, second.name))
    assert second.data() == first.data() == {"settings": {"a": "1"}}


def test_a_rejection_has_its_line_and_no_data_of_a_secret(place):
    secret = manifest("Secret", "login", "stringData: {password: hunter2}")
    place.apply(secret)
    said = place.apply(secret + "imutable: true", status=1)
    assert "line 6: Secret: " in said and 'did you mean "immutable"?' in said and "hunter2" not in said
    assert "hunter2" not in place.apply(secret + "\nimmutable: 7", command="diff", status=2)
    large = settings(a="x" * 300_000)
    assert "use --server-side" in place.apply(large, status=1)
    place.apply(large, "--server-side")


def test_force_replaces_an_object_only_by_a_valid_one(kubeconfig):
    alone, mixed = pair(kubeconfig, "forced")

    def frozen(**data):
        return settings(**data) + "immutable: true"

    judge(alone, mixed, frozen(a="1"), "--force")
    assert judge(alone, mixed, frozen(a="2")) == 1
    assert mixed.output(frozen(a="2"), "--force", "--dry-run=server").endswith(" configured (server dry run)\n")
    assert mixed.data() == {"settings": {"a": "1"}}
    assert judge(alone, mixed, frozen(a="2"), "--force") == 0
    before = mixed.kubectl.json("get", "configmap", "settings")
    assert "not replaced" in mixed.apply(frozen(**{"a b": "3"}), "--force", status=1)
    assert mixed.kubectl.json("get", "configmap", "settings") == before


def test_a_restored_object_keeps_what_its_file_lacks(place):
    place.kubectl("apply", "-f", "-", stdin=deployment())
    place.kubectl("scale", "deployment/web", "--replicas=7")
    saved = place.kubectl.json("get", "deployment", "web")
    del saved["metadata"]["resourceVersion"]
    place.kubectl("delete", "deployment/web")
    path = f"/apis/apps/v1/namespaces/{place.name}/deployments?fieldManager=restore"
    place.kubectl("create", "--raw", path, "-f", "-", stdin=json.dumps(saved))
    assert place.output(deployment()) == "deployment.apps/web unchanged\n"
    assert place.kubectl.json("get", "deployment", "web")["spec"]["replicas"] == 7


def test_record_names_the_files_but_no_other_flag(place):
    place.apply(settings(), "--record")
    annotations = place.kubectl.json("get", "configmap", "settings")["metadata"]["annotations"]
    assert annotations["kubernetes.io/change-cause"] == "martlet-wire apply --filename=- --record=true"


def test_pruning_by_labels(kubeconfig):
    alone, mixed = pair(kubeconfig, "by-labels")

    def labeled(*names):
        return joined(*(manifest("ConfigMap", name, f"  labels: {{app: {name[0]}}}") for name in names))

    for namespace in (alone, mixed):
        namespace.kubectl("apply", "-f", "-", stdin=joined(labeled("a1", "a2", "b1", "c1"), deployment()))
        namespace.kubectl("create", "-f", "-", stdin=labeled("a3"))
    said = mixed.output(labeled("a1"), "--prune", "-lapp=a", command="diff", status=1)
    assert said.splitlines()[1:] == [f"- ConfigMap {mixed.name}/a2 (pruned)"]
    for flags, left in (
        (("-lapp=a", "--dry-run=server"), "a1 a2 a3 b1 c1"),
        (("-lapp=nothing",), "a1 a2 a3 b1 c1"),
        (("-lapp=a",), "a1 a3 b1 c1"),
        (("--all", "--prune-allowlist=core/v1/ConfigMap"), "a1 a3 b1"),
    ):
        judge(alone, mixed, labeled("a1", "b1"), "--prune", *flags)
        assert list(mixed.data()) == left.split()
    # kubectl would delete the namespace, and the applied object with it.
    mixed.apply(manifest("Namespace", mixed.name, "  labels: {app: a}"))
    assert "would delete ConfigMap" in mixed.apply(labeled("a1"), "--prune", "-lapp=a", status=1)
