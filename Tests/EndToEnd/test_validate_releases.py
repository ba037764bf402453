"""martlet validate with charts that Argo CD, Flux or the settings deploy, and with their values files."""

import base64
import json

import pytest

from repositories import Repository, application, chart, manifest, needs_renderers, service, write

pytestmark = needs_renderers

PORT = "charts/web/templates/service.yaml:7 invalid-value"
# The API server quotes an invalid name, so this shows what the chart has got.
ECHO = manifest(
    "ConfigMap", '"{{ .Release.Name }} {{ .Release.Namespace }} {{ .Values.a }} {{ .Values.b }} {{ .Values.c }}"'
)


def found(repository, *words):
    return [line for line in repository.findings(*words) if "missing-schema" not in line]


def errors(repository):
    return [one for one in repository.report["findings"] if one["severity"] == "error"]


def helm_release(spec, **source):
    source = {"chart": "./charts/web", "sourceRef": {"kind": "GitRepository", "name": "own"}, **source}
    rest = f"  namespace: flux\nspec: {json.dumps({'chart': {'spec': source}, **spec})}"
    return manifest("HelmRelease", "front", rest, "helm.toolkit.fluxcd.io/v2")


def test_an_application_gives_its_values_in_the_order_of_argo(tmp_path):
    helms = {
        "files": "{valueFiles: [one.yaml, /two.yaml, gone.yaml], ignoreMissingValueFiles: true}",
        "inline": "{valueFiles: [one.yaml], values: 'b: text', releaseName: named}",
        "object": "{values: 'a: text', valuesObject: {b: object, c: object}, parameters: [{name: c, value: 'x,y'}]}",
        "other": "{parameters: [{name: a, value: $ARGOCD_APP_NAME}], fileParameters: [{name: b, path: note}]}",
    }
    repository = Repository(
        tmp_path,
        {
            **chart("charts/web", "{a: a, b: b, c: c}", echo=ECHO),
            "charts/web/one.yaml": "{a: one, b: one}",
            "two.yaml": "b: two",
            "charts/web/note": "file",
            **{f"argocd/{name}.yaml": application(name, "charts/web", helm) for name, helm in helms.items()},
        },
    )
    repository.findings(".")
    assert sorted(one["name"] for one in errors(repository)) == [
        "files shop one two c",
        "named shop one text c",
        "object shop a object x,y",
        "other shop other file c",
    ]


def test_a_helm_release_gives_its_values_in_the_order_of_flux(tmp_path):
    sources = [
        {"kind": "ConfigMap", "name": "map"},
        {"kind": "Secret", "name": "key", "valuesKey": "k", "targetPath": "c"},
    ]
    # A rejected name with a Secret's value is hidden, so the chart compares these values itself.
    given = 'list .Release.Name .Release.Namespace .Values.a .Values.b .Values.c | join " "'
    check = "{{ if " + given + ' | eq "front flux map inline key" }}\n' + manifest("ConfigMap", "equal", "wrong: 1")
    repository = Repository(
        tmp_path,
        {
            **chart("charts/web", "{a: a, b: b, c: c}", echo=ECHO, check=check + "\n{{ end }}"),
            "one.yaml": "b: one",
            "files/release.yaml": helm_release({"targetNamespace": "shop"}, valuesFiles=["one.yaml"]),
            "from/kustomization.yaml": "resources: [release.yaml, map.yaml, key.yaml]",
            "from/release.yaml": helm_release({"valuesFrom": sources, "values": {"b": "inline"}}),
            "from/map.yaml": manifest("ConfigMap", "map", "data: {values.yaml: '{a: map, b: map}'}"),
            "from/key.yaml": manifest("Secret", "key", f"data: {{k: {base64.b64encode(b'key').decode()}}}"),
        },
    )
    repository.findings(".")
    assert sorted(one["name"] for one in errors(repository)) == ["(hidden)", "equal", "shop-front shop  one "]


def test_defaults_that_nobody_deploys_are_not_checked_and_a_finding_appears_once(tmp_path):
    repository = Repository(
        tmp_path,
        {
            **chart("charts/web", "port: 0"),
            "charts/web/values-live.yaml": "port: 8000",
            **{
                f"argocd/{name}.yaml": application(name, "charts/web", "{valueFiles: [values-live.yaml]}")
                for name in "abc"
            },
        },
    )
    assert found(repository, ".") == found(repository, "charts") == []
    write(repository.root, {"charts/web/values-live.yaml": "port: 80000"})
    for words in (["charts"], ["--changed", "charts/web/values-live.yaml"], ["."]):
        assert found(repository, *words) == [PORT]
    title = "./charts/web with ./charts/web/values-live.yaml, as Application a of ./argocd/a.yaml"
    assert [(one["unit"], one["otherUnits"]) for one in errors(repository)] == [(title, 2)]
    assert (
        found(repository, "--changed", "argocd/b.yaml") == [PORT] and "Application b" in errors(repository)[0]["unit"]
    )
    (repository.root / "charts/web/values-live.yaml").unlink()
    for paths in (".", "charts", "argocd"):
        assert found(repository, paths) == [f"argocd/{name}.yaml:10 missing-path" for name in "abc"]


def test_rendered_applications_deploy_charts_for_each_environment(tmp_path):
    helm = '{valueFiles: ["values-{{ .Values.name }}.yaml"]}'
    repository = Repository(
        tmp_path,
        {
            **chart("charts/web", "port: 0"),
            "charts/web/values-live.yaml": "port: 80",
            "charts/web/values-test.yaml": "port: 80000",
            **chart(
                "root", "name: ''", web=application("web", "charts/web", helm), own=application("root", "root", helm)
            ),
            **{f"root/values-{name}.yaml": f"name: {name}" for name in ("live", "test")},
        },
    )
    # The defaults name values-.yaml.
    assert found(repository, ".") == [PORT, *(f"root/templates/{name}.yaml:10 missing-path" for name in ("own", "web"))]
    write(repository.root, {".martlet.yaml": "charts: [{path: root, values: root/values-*.yaml}]"})
    assert found(repository, ".") == [PORT]
    assert errors(repository)[0]["unit"].endswith("as Application web of ./root with ./root/values-test.yaml")
    assert found(repository, "--changed", "charts/web/values-live.yaml", "root/values-live.yaml") == []
    assert found(repository, "--changed", "root/templates/web.yaml") == [PORT]
    write(repository.root, {".martlet.yaml": "charts: [{path: root, values: root/values-live.yaml}]"})
    assert found(repository, ".") == [f"{name}/values-test.yaml:1 unchecked-file?" for name in ("charts/web", "root")]


def test_values_that_only_the_cluster_has_excuse_what_is_missing(tmp_path):
    hidden = {"valuesFrom": [{"kind": "Secret", "name": "elsewhere"}]}
    repository = Repository(tmp_path, {**chart("charts/web", "port: 0"), "flux/release.yaml": helm_release(hidden)})
    incomplete = "flux/release.yaml:6 not-rendered?"
    assert found(repository, ".") == [PORT + "?", incomplete]
    write(repository.root, {"flux/release.yaml": helm_release({**hidden, "values": {"port": 80000}})})
    assert found(repository, ".") == [PORT, incomplete]
    write(repository.root, {"charts/web/templates/a.yaml": '{{ required "set it" .Values.host }}'})
    assert found(repository, ".") == ["charts/web/Chart.yaml:1 not-rendered?", incomplete]
    write(repository.root, {"flux/release.yaml": helm_release({})})
    assert found(repository, ".") == ["charts/web/templates/a.yaml:1 build-failed"]


def test_a_dependency_that_is_not_downloaded_may_have_a_missing_value(tmp_path):
    files = chart("charts/web", "db: {}", service=service(port="{{ .Values.db.port | default 0 }}"))
    files["charts/web/Chart.yaml"] += "dependencies: [{name: db, version: 1.0.0, repository: 'oci://example.invalid'}]"
    repository = Repository(tmp_path, files)
    assert found(repository, ".") == ["charts/web/Chart.yaml:1 not-rendered?", PORT + "?"]
    write(repository.root, {"charts/web/values.yaml": "db: {port: 80000}"})
    assert found(repository, ".") == ["charts/web/Chart.yaml:1 not-rendered?", PORT]


def test_the_values_of_a_second_source(tmp_path):
    def sources(name, source):
        own = {"repoURL": "https://example.com/team/repo.git", "ref": "own"}
        helm = {"valueFiles": [f"$own/live/{name}.yaml"]}
        spec = {"sources": [{"repoURL": own["repoURL"], **source, "helm": helm}, own]}
        return manifest("Application", name, f"spec: {json.dumps(spec)}", "argoproj.io/v1alpha1")

    repository = Repository(
        tmp_path,
        {
            **chart("charts/web"),
            "argocd/web.yaml": sources("web", {"path": "charts/web"}),
            "live/web.yaml": "port: 80000",
            "argocd/broken.yaml": sources("broken", {"chart": "remote"}),
            "live/broken.yaml": "a: 1\n b: 2",
            "argocd/gone.yaml": sources("gone", {"chart": "remote"}),
        },
    )
    assert found(repository, ".") == [
        "argocd/broken.yaml:1 not-rendered?",
        "argocd/gone.yaml:5 missing-path",
        PORT,
        "live/broken.yaml:2 syntax",
    ]


def test_the_setting_takes_patterns(tmp_path):
    repository = Repository(
        tmp_path,
        {
            ".martlet.yaml": "charts: [{path: charts/*, values: [common.yaml, '**/lint/*.yaml']}]",
            "common.yaml": "port: 80",
            **chart("charts/db", "port: 0"),
            "charts/db/lint/good.yaml": "other: 1",
            **chart("charts/web", "port: 0"),
            "charts/web/lint/good.yaml": "port: 1",
            "charts/web/lint/bad.yaml": "port: -1",
        },
    )
    assert found(repository, ".") == [PORT] and repository.report["objects"] == 3
    for pattern in ("gone/*.yaml", "../*"):
        write(repository.root, {".martlet.yaml": f"charts: [{{path: charts/web, values: '{pattern}'}}]"})
        done = repository.run(".")
        assert done.returncode == 64 and "matches nothing" in done.stderr


@pytest.mark.parametrize("name", ["charts/web/values.yaml", "charts/web/values-unused.yaml", "live/values.yaml"])
def test_every_values_file_is_parsed(tmp_path, name):
    repository = Repository(tmp_path, {**chart("charts/web"), name: "port: 1\nport: 2"})
    unused = [f"{name}:1 unchecked-file?"] if name.startswith("live") else []
    assert found(repository, ".") == [*unused, f"{name}:2 duplicate-field?"]
    write(repository.root, {name: "port: 1\n host: a"})
    assert found(repository, ".") == [
        *unused,
        f"{name}:2 " + ("build-failed" if name.startswith("charts") else "syntax?"),
    ]


def test_a_repeated_key_in_a_kustomization_or_a_chart_is_reported(tmp_path):
    repository = Repository(
        tmp_path,
        {
            **chart("web"),
            "web/Chart.yaml": "apiVersion: v2\nname: web\nversion: 1.0.0\nversion: 2.0.0",
            "app/kustomization.yaml": "resources: [a.yaml]\nnamePrefix: a\nnamePrefix: b",
            "app/a.yaml": service(),
        },
    )
    assert found(repository, ".") == ["app/kustomization.yaml:3 duplicate-field?", "web/Chart.yaml:4 duplicate-field?"]


def test_a_changed_file_that_leads_to_no_object_is_named(tmp_path):
    unchecked = {
        "live/values.yaml": "port: 1",
        "web/templates/off.yaml": "{{ if .Values.on }}a: b{{ end }}",
        "needy/values.yaml": "port: 1",
    }
    needy = chart("needy", a='{{ required "set it" .Values.host }}')
    repository = Repository(tmp_path, {**chart("web"), **needy, **unchecked, "mkdocs.yml": "site_name: a"})
    words = ["--changed", *unchecked, "web/values.yaml", "web/templates/service.yaml", "mkdocs.yml"]
    assert found(repository, *words) == sorted(
        ["needy/Chart.yaml:1 not-rendered?", *(f"{name}:1 unchecked-file?" for name in unchecked)]
    )
    assert "skipped ./mkdocs.yml" in repository.run(*words).stderr
    assert repository.run("--changed", "live/values.yaml", "--fail-on-unchecked").returncode == 1


def test_an_exported_object_is_checked_in_any_directory(tmp_path):
    exported = service(port=80000).replace("  name: web", "  name: web\n  uid: 1a")
    assert found(Repository(tmp_path, {"tests/a.yaml": exported}), ".") == ["tests/a.yaml:8 invalid-value"]


def test_patterns_of_values_files_are_expanded_in_order(tmp_path):
    files = {
        **chart("charts/web"),
        "env/a.yaml": "port: 81",
        "env/b.yaml": "port: 99999",
        "argocd/web.yaml": application("web", "charts/web", "{valueFiles: ['../../env/*.yaml']}"),
        "argocd/none.yaml": application("none", "charts/web", "{valueFiles: ['none-*.yaml']}"),
    }
    assert found(Repository(tmp_path, files), ".") == ["argocd/none.yaml:10 missing-path", PORT]


@pytest.mark.parametrize("schema", ["{", '{"type": 1}'])
def test_a_broken_values_schema_is_an_error(tmp_path, schema):
    repository = Repository(tmp_path, {**chart("web"), "web/values.schema.json": schema})
    assert found(repository, ".") == ["web/values.schema.json:1 build-failed"]


def test_a_broken_base_is_named_and_not_its_overlay(tmp_path):
    files = {
        "base/web.yaml": service(),
        "base/kustomization.yaml": "resources: [web.yaml]\nnamePrefx: a",
        "live/kustomization.yaml": "resources: [../base]",
    }
    assert found(Repository(tmp_path, files), ".") == ["base/kustomization.yaml:1 build-failed"]


def test_changed_files_that_are_missing_or_excluded_are_named(tmp_path):
    repository = Repository(tmp_path, {"web.yaml": service(), ".martlet.yaml": "exclude: [{path: web.yaml}]"})
    done = repository.run("--changed", "web.yaml", "typo.yaml")
    assert done.returncode == 0 and "web.yaml, which" in done.stderr and "typo.yaml, which" in done.stderr
