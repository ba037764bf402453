"""martlet-wire apply, with kubectl apply --server-side as its judge, on Martlet and on kube-apiserver."""

import json
import random
import subprocess

import pytest
import yaml

from applying import Namespace, definition, either_server, encoded, joined, own_namespace, settings, version_of_shop  # noqa: F401
from changes import deployment
from plane import BIN
from repositories import manifest, needs_renderers, serving, write
from seeds import seeds

MODES = [(), ("--server-side",)]


@pytest.mark.parametrize("seed", seeds(range(12)))
def test_alternating_with_kubectl_gives_the_objects_and_owners_of_kubectl(kubeconfig, seed):
    chance = random.Random(seed)
    alone, mixed = (Namespace(kubeconfig, f"{name}-{seed}") for name in ("alone", "mixed"))
    for step in range(8):
        way = chance.choice(["client", "client", "kubectl", "wire", "wire", "wire"]) if step else "client"
        is_slip = way != "client" and chance.random() < 0.1
        objects = version_of_shop(chance, {"suspend": True} if is_slip else {})
        text = yaml.safe_dump_all(objects)
        options = [("--force-conflicts", 0.3), ("--field-manager=pipeline", 0.1), ("--dry-run=server", 0.1)]
        flags = [] if way == "client" else ["--server-side", *(flag for flag, p in options if chance.random() < p)]
        expected = alone.kubectl.run("apply", *flags, "-f", "-", stdin=text).returncode
        assert step or expected == 0
        if way == "wire":
            as_list = json.dumps({"apiVersion": "v1", "kind": "List", "items": objects})
            mixed.apply(chance.choice([text, as_list, encoded(text)]), *flags, status=expected)
        else:
            assert mixed.kubectl.run("apply", *flags, "-f", "-", stdin=text).returncode == expected
        assert mixed.state() == alone.state(), f"step {step}: {way} {flags}\n{text}"
        if chance.random() < 0.25:
            edit = chance.choice(
                [("scale", "deploy/shop", "--replicas=5"), ("label", "--overwrite", "boat/shop", "a=z")]
            )
            for namespace in (alone, mixed):
                namespace.kubectl(*edit)


def test_a_rejected_removal_of_fields_is_a_warning_as_in_kubectl(place):
    frozen = "\nimmutable: true"
    place.kubectl("apply", "-f", "-", stdin=joined(*(settings(name, a="1", b="1") + frozen for name in "pq")))
    assert place.kubectl.run("apply", "--server-side", "-f", "-", stdin=settings("p", a="1") + frozen).returncode == 0
    said = place.apply(settings("q", a="1") + frozen, "--server-side")
    assert "warning: applied, but the fields that its file no longer has are not removed" in said
    assert place.data() == dict.fromkeys("pq", {"a": "1", "b": "1"})


def test_it_takes_over_only_what_client_side_apply_has_written(place):
    place.kubectl("apply", "-f", "-", stdin=settings(a="1", b="1", c="1"))
    place.kubectl("patch", "configmap", "settings", "-p", '{"data": {"d": "1"}}')
    assert 'conflict with "kubectl-patch"' in place.apply(settings(a="2", d="2"), "--server-side", status=1)
    printed = place.output(settings(a="2", b="1"), "--server-side", "--dry-run=server", "-o", "json")
    foreseen = json.loads(printed)["data"]
    assert place.data() == {"settings": {"a": "1", "b": "1", "c": "1", "d": "1"}}
    place.apply(settings(a="2", b="1"), "--server-side")
    assert place.data() == {"settings": foreseen} == {"settings": {"a": "2", "b": "1", "d": "1"}}
    place.kubectl("apply", "--server-side", "-f", "-", stdin=settings(a="3"))
    assert place.data() == {"settings": {"a": "3", "d": "1"}}


@pytest.mark.parametrize("words", [("submit",), ("apply", "--field-manager", "export", "--force-conflicts")])
def test_what_an_export_has_loaded_is_not_removed(kubeconfig, words):
    place = Namespace(kubeconfig, f"loaded-by-{words[0]}")
    place.kubectl("apply", "-f", "-", stdin=settings(a="1"))
    place.kubectl("patch", "configmap", "settings", "-p", '{"data": {"generated": "1"}}')
    export = place.run("configmaps", command="export").stdout
    place.kubectl("delete", "configmap", "settings")
    place.apply(export, *words[1:], command=words[0])
    place.apply(settings(a="1"))
    assert place.data() == {"settings": {"a": "1", "generated": "1"}}


def test_an_object_in_two_files_gets_a_warning(place, tmp_path):
    (tmp_path / "a.yaml").write_text(settings(a="new"))
    (tmp_path / "b.pb").write_bytes(encoded(settings(a="old")))
    done = place.run("-f", "a.yaml", "b.pb", cwd=tmp_path)
    assert b'b.pb: object 1: ConfigMap: warning: replaces "settings" of a.yaml, line 1' in done.stderr


def test_a_slip_is_rejected_with_its_line_also_after_a_conversion(place):
    slip = deployment("{name: web, image: web, imagePulPolicy: Never}")
    assert "line 9: Deployment: " in place.apply(slip, status=1)
    message = place.apply(slip, "--server-side", status=1)
    assert "standard input, line 9: Deployment: " in message and 'did you mean "imagePullPolicy"?' in message
    for flags in ((), ("--validate=false",)):
        assert ".imagePulPolicy: field not declared in schema" in place.apply(
            encoded(slip), "--server-side", *flags, status=1
        )
    assert "line 5: Boat: " in place.apply(manifest("Boat", "b", "spec: {sail: 1}", "example.com/v1"), status=1)
    assert place.state() == []
    for command, status in (("decode", 0), ("validate", 1)):
        done = subprocess.run([BIN / "martlet-wire", command, "-f", "-"], input=encoded(slip), capture_output=True)
        assert done.returncode == status
        assert b'unknown field "spec.template.spec.containers[0].imagePulPolicy"' in done.stdout + done.stderr
    assert "imagePulPolicy" in place.apply(encoded(slip), command="submit", status=1)


def test_a_conflict_names_its_manager_its_line_and_the_remedy(place):
    place.apply(deployment())
    place.kubectl("set", "image", "deployment/web", "web=web:2")
    assert place.apply(deployment(), "--server-side", status=1).splitlines()[0] == (
        'standard input, line 9: Deployment: "web" has a conflict with "kubectl-set" using apps/v1: '
        '.spec.template.spec.containers[name="web"].image (remove the fields from the file, or use --force-conflicts)'
    )
    place.apply(deployment(), "--server-side=true", "--force-conflicts=false", status=1)
    assert "needs --server-side" in place.apply(deployment(), "--server-side=false", "--force-conflicts", status=1)
    place.apply(deployment(), "--server-side", "--force-conflicts=true", f"-n{place.name}")


def test_nobody_owns_replicas_that_are_scaled_to_zero(place):
    text = json.dumps((one := yaml.safe_load(deployment())) | {"spec": one["spec"] | {"replicas": 2}})
    place.apply(text, "--server-side")
    place.kubectl("scale", "deployment/web", "--replicas=0")
    assert place.kubectl.json("get", "deployment", "web")["spec"]["replicas"] == 0
    assert "f:replicas" not in json.dumps(place.state("deployments"))
    assert place.output(text, "--server-side") == "deployment.apps/web configured\n"
    place.kubectl("scale", "deployment/web", "--replicas=1")
    assert "conflict" in place.apply(text, "--server-side", status=1)


def test_the_last_value_of_a_repeated_key_counts(place):
    for text in ("data: {a: b}\ndata: {c: d, c: e}", '"data": {"a": "b"}, "data": {"c": "d", "c": "e"}'):
        as_json = f'{{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {{"name": "settings"}}, {text}}}'
        source = as_json if text[0] == '"' else manifest("ConfigMap", "settings", text)
        assert 'warning: duplicate field "data"' in place.apply(source)
        assert place.data() == {"settings": {"c": "e"}}
        place.apply(encoded(source))
        assert place.data() == {"settings": {"c": "e"}}


def test_only_namespaced_objects_can_contradict_the_namespace(place):
    def elsewhere(kind, version):
        return json.dumps({"apiVersion": version, "kind": kind, "metadata": {"name": "far", "namespace": "default"}})

    message = place.apply(
        joined(elsewhere("ConfigMap", "v1"), elsewhere("Boat", "example.com/v1"), settings()), status=1
    )
    assert message.count('its namespace "default" does not match') == 2 and "1 of 3 objects applied" in message
    submitted = place.apply(joined(elsewhere("ConfigMap", "v1"), settings("own")), command="submit", status=1)
    assert 'its namespace "default" does not match' in submitted and "1 of 2 objects created" in submitted
    harbor, role = elsewhere("Harbor", "example.com/v1"), elsewhere("ClusterRole", "rbac.authorization.k8s.io/v1")
    place.apply(joined(harbor, role, definition("Harbor", "Cluster")))
    place.apply(harbor)
    place.apply(manifest("ConfigMap", "numbered", "  namespace: 2027"), status=1)


@pytest.mark.parametrize("flags", MODES)
def test_a_saved_object_is_applied_as_it_is(kubeconfig, flags):
    place = Namespace(kubeconfig, f"saved-{len(flags)}")
    place.kubectl("apply", "-f", "-", stdin=settings(a="1", b="1"))
    saved = place.kubectl.json("get", "configmap", "settings") | {"data": {"a": "1"}}
    place.apply(json.dumps(saved), *flags)
    assert place.data() == {"settings": {"a": "1"}}
    assert "the object has been modified" in place.apply(json.dumps(saved), *flags, status=1)


@needs_renderers
def test_files_are_found_as_kubectl_finds_them(place, tmp_path):
    names = {"top/a.yaml": "a", "top/old/b.yaml": "b", "c.yaml": "c", "d.yml": "d", "site/e.yaml": "e", "f/f.yaml": "f"}
    write(
        tmp_path,
        {path: settings(name) for path, name in names.items()} | {"f/kustomization.yaml": "resources: [f.yaml]"},
    )

    def added(*words, status=0):
        before = set(place.data())
        done = place.run(*words, cwd=tmp_path)
        assert done.returncode == status, done.stderr
        return "".join(sorted(set(place.data()) - before)), done.stderr.decode()

    assert added("-f", "top") == ("a", "skipped 1 subdirectory (see -R)\n")
    assert added("-R", "-f", "top")[0] == "b"
    assert added("--dry-run", "-f", "c.yaml", "--validate")[0] == ""
    assert added("--dry-run=none", "-f", "c.yaml,*.yml")[0] == "cd"
    with serving(tmp_path / "site") as (url, _):
        assert "HTTP 404" in added("-f", f"{url}/missing.yaml", status=1)[1]
        assert added("-f", f"{url}/moved/e.yaml")[0] == "e"
    assert "use -k f" in added("-f", "f", status=1)[1]
    for words in (
        ("-k", "f", "-f", "top"),
        ("-k", "f", "-R"),
        (),
        ("-k", "f", "--dry-run=client", "--server-side"),
        ("-k", "f", "--prune"),
    ):
        assert added(*words, status=1)[0] == ""
    assert added("-k", "f")[0] == "f"


@pytest.mark.parametrize("flags", MODES)
def test_an_atomic_apply_takes_over_all_objects_or_none(plane, flags):
    place = Namespace(plane.kubeconfig, f"atomic-{len(flags)}")
    place.kubectl("apply", "-f", "-", stdin=settings("one", a="1", b="1"))
    place.kubectl("apply", "-f", "-", stdin=settings("two", a="1", b="1"))
    before = place.state("configmaps")
    edit = joined(settings("one", a="2"), settings("two", a="2"), settings("three", a="2"))
    message = place.apply(joined(edit, settings("Four")), "--atomic", *flags, status=1)
    assert len(message.splitlines()) == 2 and "0 of 4 objects applied" in message
    lines = "configmap/one configured\nconfigmap/two configured\nconfigmap/three created\n"
    assert place.output(edit, "--atomic", *flags, "--dry-run=server") == lines.replace("\n", " (server dry run)\n")
    assert [one for one in place.state("configmaps") if one in before] == before
    assert place.output(edit, "--atomic", *flags) == lines
    assert place.data() == {name: {"a": "2"} for name in ("one", "two", "three")}


@pytest.mark.parametrize("flags", [(), ("--server-side",), ("--server-side", "--atomic")])
def test_a_takeover_succeeds_while_controllers_write_the_objects(plane, flags):
    place = Namespace(plane.kubeconfig, f"busy-{len(flags)}")

    def workloads(container):
        return joined(*(deployment(container, app=f"w{n}", name=f"w{n}") for n in range(20)))

    place.kubectl("apply", "-f", "-", stdin=workloads("{name: web, image: 'web:1', env: [{name: OLD}]}"))
    assert place.apply(workloads("{name: web, image: 'web:2'}"), *flags) == ""
    pods = [one["spec"]["template"]["spec"] for one in place.kubectl.json("get", "deployments")["items"]]
    assert [(pod["containers"][0]["image"], pod["containers"][0].get("env")) for pod in pods] == [("web:2", None)] * 20
