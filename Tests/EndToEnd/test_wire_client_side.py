"""martlet-wire without --server-side, with client-side kubectl as its judge, on Martlet and on kube-apiserver."""

import json
import random

import pytest
import yaml

from applying import (  # noqa: F401
    Namespace,
    definition,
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


def version_with_merged_lists(chance):
    """Each strategy of a patch: lists by key and by value, exclusive fields, a replaced map, and nulls."""

    def some(**fields):
        return {key: value for key, value in fields.items() if chance.random() < 0.6}

    def few(items):
        return chance.sample(list(items), chance.randint(0, len(items)))

    def entries():
        return some(**{key: chance.choice(["p", "<q&é>", None]) for key in "abc"})

    def one(kind, version, **rest):
        rare = some(annotations=entries(), finalizers=few(["a.io/a", "a.io/b", "a.io/c"]), creationTimestamp=None)
        return {"apiVersion": version, "kind": kind, "metadata": {"name": "lists", **rare}, **rest}

    def container(name):
        values = [{"value": "1"}, {}, {"valueFrom": {"fieldRef": {"fieldPath": "metadata.name"}}}]
        variables = [{"name": key, **chance.choice(values)} for key in few("uvw")]
        probe = chance.choice([{"httpGet": {"port": 80}}, {"tcpSocket": {"port": 80}}, None])
        return {"name": name, "image": "web:1", **some(env=variables, readinessProbe=probe, args=few("xm"))}

    sources = [{}, {"emptyDir": {}}, {"configMap": {"name": "c"}}, {"secret": {"secretName": "s"}}]
    pod = some(
        volumes=[{"name": name, **chance.choice(sources)} for name in few("xmz")],
        tolerations=[{"key": key, "operator": "Exists"} for key in few("xm")],
        imagePullSecrets=[{"name": name} for name in few("xm")],
        nodeSelector=chance.choice([None, some(x="1", m="1")]),
    )
    pod["containers"] = [container(name) for name in few("abc") or "a"]
    strategy = chance.choice([{}, {"type": "Recreate"}, {"rollingUpdate": {"maxSurge": 2}}])
    spec = {"selector": {"matchLabels": {"app": "web"}}, **some(strategy=strategy, replicas=chance.choice([2, None]))}
    spec["template"] = {"metadata": {"labels": {"app": "web"}}, "spec": pod}
    budget = {"selector": {"matchLabels": some(x="1", m="1")}, **some(minAvailable=1)}
    crew = chance.choice([None, [{"name": name} for name in few("xm")]])
    return [
        one("Deployment", "apps/v1", spec=spec),
        one("Secret", "v1", **some(stringData=entries(), data=some(a="YQ==", d="ZA=="))),
        one("ConfigMap", "v1", **some(data=entries())),
        one("PodDisruptionBudget", "policy/v1", spec=budget),
        one("Boat", "example.com/v1", **some(spec=some(sails=chance.choice([2, None]), crew=crew))),
    ]


@pytest.mark.parametrize("seed", seeds(range(3)))
def test_histories_of_merged_lists_give_the_objects_and_owners_of_kubectl(kubeconfig, seed):
    chance = random.Random(seed)
    alone, mixed = pair(kubeconfig, f"lists-{seed}")
    kinds = "deployments,secrets,configmaps,poddisruptionbudgets,boats"
    sidecar = {"spec": {"template": {"spec": {"containers": [{"name": "side", "image": "side:1"}]}}}}
    edits = [
        ("patch", "deploy/lists", "-p", json.dumps(sidecar)),
        ("patch", "configmap/lists", "-p", '{"metadata": {"finalizers": ["a.io/z"]}, "data": {"z": "1"}}'),
        ("patch", "pdb/lists", "--type=merge", "-p", '{"spec": {"selector": {"matchLabels": {"z": "1"}}}}'),
        ("set", "env", "deploy/lists", "z=1"),
    ]
    for step in range(6):
        text = yaml.safe_dump_all(version_with_merged_lists(chance))
        expected = alone.kubectl.run("apply", "-f", "-", stdin=text)
        assert step or expected.returncode == 0, expected.stderr
        mixed.apply(chance.choice([text, text, encoded(text)]), status=expected.returncode)
        assert mixed.state(kinds) == alone.state(kinds), f"step {step}\n{text}"
        edit = chance.choice(edits)
        for namespace in (alone, mixed):
            namespace.kubectl(*edit)


def test_a_custom_kind_can_have_the_name_of_a_built_in_message(place):
    place.apply(definition("Table"))
    for sails in (2, 3):
        place.apply(manifest("Table", "t", f"spec: {{sails: {sails}}}", "example.com/v1"))
    assert place.kubectl.json("get", "tables.example.com", "t")["spec"] == {"sails": 3}


def owners(place, name="settings"):
    metadata = place.kubectl.json("get", "configmap", name, "--show-managed-fields")["metadata"]
    return {f"{one['manager']} {one['operation']}" for one in metadata["managedFields"]}


def test_a_partial_file_keeps_the_fields_of_a_server_side_install(kubeconfig):
    alone, mixed = pair(kubeconfig, "partial")
    for namespace in (alone, mixed):
        namespace.kubectl("apply", "--server-side", "-f", "-", stdin=settings(a="1", b="1"))
    alone.kubectl("apply", "-f", "-", stdin=settings(a="2", c="1"))
    assert "use --server-side" in mixed.apply(settings(a="2", c="1"))
    assert mixed.data() == {"settings": {"a": "2", "b": "1", "c": "1"}}
    assert mixed.state("configmaps") == alone.state("configmaps")


def test_an_object_of_a_named_manager_stays_on_the_server(place):
    flags = ("--field-manager=pipeline",)
    place.apply(settings(a="1", b="1", c="1"), "--server-side", *flags)
    before = owners(place)
    assert place.output(settings(a="1", b="1", c="1"), *flags) == "configmap/settings unchanged\n"
    assert '-   data.c: "1"' in place.output(settings(a="1", b="1"), *flags, command="diff", status=1)
    said = place.output(encoded(joined(settings("first"), settings(a="1", b="1"), settings("last"))), *flags)
    assert said.split()[1::2] == ["created", "configured", "created"]
    assert place.data()["settings"] == {"a": "1", "b": "1"} and owners(place) == before
    assert owners(place, "last") == {"pipeline Update"}
    place.kubectl("patch", "configmap", "settings", "-p", '{"data": {"a": "2"}}')
    assert "use --force-conflicts" in place.apply(settings(a="1"), *flags, status=1)
    place.apply(settings(a="1"), "--server-side=false", *flags)
    assert place.data()["settings"] == {"a": "1", "b": "1"}


def test_an_object_that_outgrows_its_annotation_is_applied_on_the_server(place):
    large = "x" * 300_000
    assert "use --server-side" in place.apply(settings("new", a=large), "--server-side=false", status=1)
    assert "--applyset" in place.apply(settings("new", a=large), "--prune", "-lnone!=x", status=1)
    place.apply(settings(a="1", b="1"))
    assert "data.b" in place.output(settings(a=large), command="diff", status=1)
    text = joined(settings(a=large), settings("new", a=large))
    assert place.output(text).split()[1::2] == ["configured", "created"]
    assert place.output(text).split()[1::2] == ["unchanged", "unchanged"]
    assert place.data() == dict.fromkeys(("settings", "new"), {"a": large})
    place.apply(settings(b="2") + "immutable: true")
    assert place.data()["settings"] == {"b": "2"}
    place.apply(settings(a=large), "--force", "--server-side=false", status=1)
    assert place.data()["settings"] == {"b": "2"}
    place.apply(settings(a=large), "--force")
    assert place.data()["settings"] == {"a": large}


def test_a_named_manager_removes_no_fields_of_another_one_unasked(place):
    place.apply(settings(a="1"))
    assert "would remove the fields" in place.apply(settings(b="1"), "--field-manager=second", status=1)
    place.apply(settings(a="1"), "--server-side")
    place.apply(settings(b="1"), "--field-manager=second", "--server-side")
    place.apply(settings(c="1"), "--field-manager=second")
    assert place.data() == {"settings": {"a": "1", "c": "1"}}


def test_a_named_manager_changes_and_adds_to_the_fields_of_another_one(kubeconfig):
    alone, mixed = pair(kubeconfig, "renamed")
    judge(alone, mixed, joined(settings(a="1"), web("env: [{name: A}]")))
    edit = joined(settings(a="2", b="1"), web("env: [{name: B}, {name: A, value: a}]"))
    assert "data.b" in mixed.output(edit, "--field-manager=ci", command="diff", status=1)
    assert "would remove the fields" in mixed.apply(web("env: [{name: B}]"), "--field-manager=ci", status=1)
    assert judge(alone, mixed, edit, "--field-manager=ci") == 0
    assert judge(alone, mixed, settings(b="2"), "--field-manager=ci") == 0
    assert mixed.data() == {"settings": {"b": "2"}}


def test_an_object_of_a_server_side_apply_can_be_pruned_by_its_labels(place):
    def labeled(name, data):
        return manifest("ConfigMap", name, f"  labels: {{own: {place.name}}}\ndata: {data}")

    prune = ("--prune", f"-lown={place.name}")
    place.apply(joined(labeled("old", "{a: x, b: x}"), labeled("other", "{a: x}")), "--server-side")
    for flag in ("--server-side", "--force-conflicts", "--force"):
        assert "--prune" in place.apply(labeled("old", "{a: x}"), *prune, flag, status=1)
    place.apply(labeled("old", "{a: x}"), *prune)
    assert place.data() == {"old": {"a": "x", "b": "x"}, "other": {"a": "x"}}
    # The namespace of -n is searched even if no object is in it.
    role = manifest("ClusterRole", place.name, f"  labels: {{own: {place.name}}}", "rbac.authorization.k8s.io/v1")
    assert "configmap/old pruned" in place.output(role, *prune)
    assert list(place.data()) == ["other"]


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
