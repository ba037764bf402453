"""martlet validate and martlet diff pass over no tracked input, and are not blocked by what nothing applies."""

import shutil

import pytest

from repositories import Checkout, chart, git, manifest, needs_landlock, needs_renderers, service, write

pytestmark = [needs_renderers, needs_landlock]


@pytest.mark.parametrize("name", ["values-live.yaml", "live-values.yaml", "live.yaml", "envs/live/values.yaml"])
def test_each_values_file_of_a_chart_is_a_release(tmp_path, name):
    checkout = Checkout(tmp_path, {**chart("web"), f"web/{name}": "port: 81"})
    assert checkout.findings(".") == []
    write(checkout.root, {f"web/{name}": "port: 80000"})
    for words in (["."], ["--changed", f"web/{name}"]):
        assert checkout.findings(*words) == ["web/templates/service.yaml:7 invalid-value"]
    done = checkout.diff("--show-values")
    assert "80000" in done.stdout and "not compared" not in done.stdout


@pytest.mark.parametrize("text", ["port: 81", "other: 1", "{other: 1}"])
@pytest.mark.parametrize("name", ["live/values.yaml", "envs/live.yaml", ".live.yaml", "apps/renovate.yaml"])
def test_values_that_no_release_uses_are_not_checked(tmp_path, name, text):
    checkout = Checkout(tmp_path, {**chart("web"), name: text})
    assert checkout.findings(".") == checkout.findings("--changed", name) == [f"{name}:1 unchecked-file"]
    write(checkout.root, {".martlet.yaml": f"charts: [{{path: web, values: {name}}}]"})
    assert checkout.findings(".") == []


def test_a_yaml_file_is_skipped_only_if_it_cannot_have_values_or_objects(tmp_path):
    skipped = {"list.yaml": "- a: b", "empty.yaml": "# a", ".github/labeler.yml": "a: b", "compose.yaml": "a: b"}
    checkout = Checkout(tmp_path, {"a.yaml": service(), "live.yaml": "a: b", **skipped})
    assert checkout.findings(".") == ["live.yaml:1 unchecked-file"]
    write(checkout.root, {**chart("web"), "web/files/a.yaml": service(), ".martlet.yaml": "exclude: [live.yaml]"})
    assert checkout.findings(".") == ["web/files/a.yaml:1 unchecked-file"]


def test_values_in_json_are_found(tmp_path):
    checkout = Checkout(tmp_path, {**chart("web"), "values.json": '{"port": 80000}', "data.json": '{"a": 1}'})
    assert checkout.findings(".") == ["values.json:1 unchecked-file"]


def test_defaults_that_are_invalid_alone_are_not_checked(tmp_path):
    checkout = Checkout(tmp_path, {**chart("web", "a: 1"), "web/values-live.yaml": "port: 81"})
    assert checkout.run(".").returncode == 1 and checkout.run(".", "--no-fail-on-unchecked").returncode == 0
    write(checkout.root, {".martlet.yaml": "charts: [{path: web, values: web/values-live.yaml}]"})
    assert checkout.findings(".") == []


@pytest.mark.parametrize("port", ["{{ .Values.port }}", '{{ required "set it" .Values.port }}'])
def test_a_layer_of_values_is_not_checked(tmp_path, port):
    files = chart("web", "a: 1", service=service(port=port))
    checkout = Checkout(tmp_path, {**files, "web/values-live.yaml": "port: 81"})
    # Defaults that do not render cannot be installed.
    assert (checkout.run(".").returncode == 0) == ("required" in port)
    write(checkout.root, {"web/values-large.yaml": "a: 2"})
    git(checkout.root, "add", ".")
    assert len([line for line in checkout.findings(".") if not line.endswith("?")]) == 1
    assert checkout.report["skipped"] + checkout.report["notRendered"] >= 1
    assert checkout.run(".", "--no-fail-on-unchecked").returncode == 0
    assert checkout.diff().returncode == 1


def test_ignored_values_are_no_release(tmp_path):
    checkout = Checkout(tmp_path, {**chart("web"), ".gitignore": "*local*", "web/values-local.yaml": "port: 80000"})
    assert checkout.findings(".") == []


def test_tracked_hidden_paths_are_read(tmp_path):
    hidden = chart(".helm/web", "port: 80000") | dict.fromkeys([".k8s/.a/a.yaml", ".b.yaml"], service(port=80000))
    checkout = Checkout(tmp_path, {**hidden, ".drone.yml": "kind: pipeline\nname: a"})
    shutil.copytree(checkout.root, tmp_path / "copy", ignore=shutil.ignore_patterns(".git"))
    write(checkout.root, {".cache/a.txt": ""})
    names = [".b.yaml", ".helm/web/templates/service.yaml", ".k8s/.a/a.yaml"]
    assert checkout.findings(".") == [f"{name}:7 invalid-value" for name in names]
    assert checkout.diff().returncode == checkout.diff("--previous", tmp_path / "copy").returncode == 0
    write(checkout.root, {".cache/a.yaml": service(port=80000)})
    assert len(checkout.findings(".")) == len(names)


@pytest.mark.parametrize("line", ["namespace: default", 'resourceVersion: "1"', "uid: a"])
def test_metadata_that_affects_an_apply_is_a_change(tmp_path, line):
    checkout = Checkout(tmp_path, {"a.yaml": manifest("ConfigMap", "a")})
    write(checkout.root, {"a.yaml": manifest("ConfigMap", "a", f"  {line}")})
    assert f"+   metadata.{line.split(':')[0]}" in checkout.diff().stdout
    assert checkout.diff("--namespace", "default").returncode == (0 if "namespace" in line else 1)


def test_other_bytes_do_not_prove_that_a_template_is_compared(tmp_path):
    template = service(port="{{ if .Values.ha }}443{{ else }}80{{ end }}")
    checkout = Checkout(tmp_path, chart("web", a=template, b=service("b")))
    write(checkout.root, {"web/templates/a.yaml": template.replace("443", "8443") + "    protocol: TCP\n"})
    assert "not compared: ./web/templates/a.yaml" in checkout.diff().stdout
    write(checkout.root, {"web/templates/a.yaml": service(port=81), "web/templates/b.yaml": service("b", 81)})
    assert "not compared" not in checkout.diff().stdout


@pytest.mark.parametrize("flag", ["--skip-worktree", "--assume-unchanged"])
def test_what_git_does_not_look_at_is_hidden(tmp_path, flag):
    checkout = Checkout(tmp_path, chart("web", "a: b", a=manifest("ConfigMap", "a", "data: {a: {{ .Values.a }} }")))
    git(checkout.root, "update-index", flag, "web/values.yaml")
    write(checkout.root, {"web/values.yaml": "a: hunter2"})
    done = checkout.diff()
    assert "data.a: (hidden)" in done.stdout and "hunter2" not in done.stdout + done.stderr


def test_an_unused_component_blocks_nothing(tmp_path):
    component = "apiVersion: kustomize.config.k8s.io/v1alpha1\nkind: Component\npatches: [{path: a.yaml}]"
    checkout = Checkout(tmp_path, {"a.yaml": service(), "part/kustomization.yaml": component, "part/a.yaml": service()})
    write(checkout.root, {"part/a.yaml": service(port=81)})
    assert checkout.findings(".") == ["part/kustomization.yaml:1 unlisted-file?"]
    assert checkout.run("--changed", "part/a.yaml").returncode == 0
    done = checkout.diff()
    assert done.returncode == 1 and "not compared: ./part/a.yaml" in done.stdout


def test_the_documents_of_other_tools_are_no_change(tmp_path):
    def files(word):
        return {
            "renovate.json": f'{{"a": "{word}"}}',
            "docker-compose.yml": f"services: {word}",
            "catalog-info.yaml": manifest("Component", word, "spec: {}", "backstage.io/v1alpha1"),
        }

    checkout = Checkout(tmp_path, {"a.yaml": service(), **files("a")})
    write(checkout.root, files("b"))
    assert checkout.diff().returncode == 0


def test_the_settings_are_no_manifest_whatever_they_mention(tmp_path):
    settings = "charts:\n- path: web\n  apiVersions: [monitoring.coreos.com/v1]\n"
    checkout = Checkout(tmp_path, {**chart("web"), ".martlet.yaml": settings})
    assert checkout.findings(".") == checkout.findings("--changed", ".martlet.yaml") == []


def test_the_namespace_of_a_release_is_not_guessed(tmp_path):
    files = chart("web", a=manifest("ConfigMap", "a", "  namespace: {{ .Release.Namespace }}"))
    checkout = Checkout(tmp_path, {**files, ".martlet.yaml": "charts: [{path: web}]"})
    write(checkout.root, {"web/templates/a.yaml": manifest("ConfigMap", "a", "  namespace: default")})
    assert "may depend on the namespace" in checkout.diff().stdout
    assert checkout.diff("--namespace", "default").returncode == 0


@pytest.mark.parametrize(
    ("name", "text", "rule"),
    [
        ("web/live.yaml", "env: live\ndomain: a\nport: 80000", "invalid-value"),
        ("web/live.yaml", "extra: 80000", "invalid-value"),
        ("envs/live.yaml", "env: live\ndomain: a\nport: 81", "unchecked-file"),
        ("envs/live.yaml", "port: [81", "unchecked-file"),
    ],
)
def test_values_are_found_with_few_known_keys(tmp_path, name, text, rule):
    files = chart("web", service=service(port="{{ .Values.extra | default .Values.port }}"))
    assert rule in [line.split()[1] for line in Checkout(tmp_path, {**files, name: text}).findings(".")]


@pytest.mark.parametrize("ciphertext", ["ENC[AES256_GCM,data:abc=,iv:a,tag:b,type:str]", "any-other-format"])
@pytest.mark.parametrize("kind", ["plain", "chart", "kustomization"])
def test_what_is_decrypted_in_place_is_hidden(tmp_path, kind, ciphertext):
    def files(value):
        def text(affinity):
            return service() + f"\n  sessionAffinity: {affinity}"

        if kind == "chart":
            return chart("web", f"affinity: {value}", service=text("{{ .Values.affinity }}"))
        listing = {"kustomization.yaml": "resources: [web.yaml]"} if kind == "kustomization" else {}
        return {"web.yaml": text(value), **listing}

    checkout = Checkout(tmp_path, files(ciphertext))
    write(checkout.root, files("hunter2"))
    for done in (checkout.diff(), checkout.run(".")):
        assert "(hidden)" in done.stdout and "hunter2" not in done.stdout + done.stderr
