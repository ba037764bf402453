"""martlet-wire validate with charts and kustomizations, which the real helm, kustomize and kubectl render."""

import json
import subprocess

import pytest
import yaml

from kubectl import kubectl_program
from plane import ROOT
from repositories import (
    RENDERERS,
    Repository,
    boat,
    boat_definition,
    hide_landlock,
    manifest,
    needs_landlock,
    needs_renderers,
    service,
    serving,
    write,
)

pytestmark = needs_renderers

DEPLOYMENT = manifest(
    "Deployment",
    "web",
    """\
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      containers:
      - name: web
        image: web:1""",
    "apps/v1",
)
OVERLAYS = {
    "base/kustomization.yaml": "resources: [web.yaml, service.yaml]",
    "base/web.yaml": DEPLOYMENT,
    "base/service.yaml": service("w") + "---\n" + service(port=80000),
    "live/kustomization.yaml": "namePrefix: live-\nresources: [../base]\npatches: [{path: more.yaml}]",
    "live/more.yaml": manifest("Deployment", "web", "spec:\n  replicas: -3", "apps/v1"),
    "live/unused.yaml": manifest("Deployment", "web", "spec: {replicas: 3}", "apps/v1"),
    "test/kustomization.yaml": """\
resources: [../base]
patches:
- target: {kind: Deployment}
  patch: |
    - {op: add, path: /spec/pased, value: true}
""",
}
CHART = {
    "chart/Chart.yaml": "apiVersion: v2\nname: web\nversion: 1.0.0\n",
    "chart/values.yaml": "kind: Service\nport: 80\n",
    "chart/templates/service.yaml": "{{- if true }}\n"
    + service("{{ .Release.Name }}", "{{ .Values.port }}")
    + "{{- end }}",
}


@pytest.mark.parametrize("renderer, is_windows", [("kustomize", False), ("kubectl", True)])
def test_findings_are_reported_once_at_their_source(tmp_path, renderer, is_windows):
    path = kubectl_program().parent if renderer == "kubectl" else RENDERERS
    files = {name: "\ufeff" + text.replace("\n", "\r\n") if is_windows else text for name, text in OVERLAYS.items()}
    assert Repository(tmp_path, files).findings(".", path=path) == [
        "base/service.yaml:16 invalid-value",
        "live/more.yaml:6 invalid-value",
        "live/unused.yaml:1 unchecked-file?",
        "test/kustomization.yaml:5 unknown-field",
    ]


def test_a_chart_is_rendered_with_each_set_of_values(tmp_path):
    repository = Repository(tmp_path, {**CHART, "large.yaml": "port: 80000"})
    assert repository.findings(".") == ["large.yaml:1 unchecked-file?"] and repository.report["objects"] == 1
    write(repository.root, {".martlet.yaml": "charts: [{path: chart}, {path: chart, values: [large.yaml]}]"})
    assert repository.findings("chart") == ["chart/templates/service.yaml:8 invalid-value"]
    assert repository.report["findings"][0]["unit"] == "chart with large.yaml"


def test_local_dependencies_and_their_definitions_need_no_build(tmp_path):
    repository = Repository(
        tmp_path,
        {
            **CHART,
            "chart/crds/boat.yaml": boat_definition(2),
            "shop/Chart.yaml": "apiVersion: v2\nname: shop\nversion: 1.0.0\ndependencies:\n"
            "- {name: web, alias: front, version: 1.0.0, repository: 'file://../chart'}",
            "shop/values.yaml": "front: {port: 80000}",
            "shop/templates/boat.yaml": boat(rest="spec:\n  sails: 3"),
        },
    )
    assert repository.findings("shop") == [
        "chart/templates/service.yaml:8 invalid-value",
        "shop/templates/boat.yaml:6 invalid-value",
    ]


@pytest.mark.parametrize(
    ("version", "wanted", "locked"),
    [
        ("1.5.0", "1.4.0", None),
        ("1.5.0", ">=1.0.0 <2.0.0", None),
        ("2.0.0", ">=1.0.0 <2.0.0", None),
        ("1.5.0-dev", "1.x", None),
        ("1.5.0", "latest", None),
        ("1.5.0", "1.x", "1.5.0"),
        ("1.5.0", "1.x", "1.4.0"),
    ],
)
def test_a_local_dependency_needs_the_version_that_helm_needs(tmp_path, version, wanted, locked):
    def build():
        words = [RENDERERS / "helm", "dependency", "build", "--skip-refresh", repository.root / "shop"]
        return subprocess.run(words, env={"HOME": tmp_path}).returncode

    def set_version(text):
        write(repository.root, {"chart/Chart.yaml": CHART["chart/Chart.yaml"].replace("1.0.0", text)})

    dependency = f"dependencies: [{{name: web, version: '{wanted}', repository: 'file://../chart'}}]"
    shop = {"shop/Chart.yaml": f"apiVersion: v2\nname: shop\nversion: 1.0.0\n{dependency}"}
    repository = Repository(tmp_path, CHART | shop)
    if locked:
        set_version(locked)
        assert build() == 0
        (repository.root / f"shop/charts/web-{locked}.tgz").unlink()
    set_version(version)
    assert repository.findings(".") == ["shop/Chart.yaml:4 build-failed"] * build()


def test_what_cannot_be_rendered_is_not_checked(tmp_path):
    repository = Repository(
        tmp_path,
        {
            **CHART,
            "chart/templates/map.yaml": '{{ required "set the host" .Values.host }}',
            "a/kustomization.yaml": "resources: [../b]",
            "b/kustomization.yaml": "resources: [../a]",
            "c/kustomization.yaml": "resources: [broken.yaml, service.yaml]",
            "c/broken.yaml": service() + " type: [",
            "c/service.yaml": service(port=80000),
        },
    )
    expected = [
        "b/kustomization.yaml:1 build-failed",
        "c/broken.yaml:9 syntax",
        "c/kustomization.yaml:1 build-failed",
        "c/service.yaml:7 invalid-value",
        "chart/Chart.yaml:1 not-rendered?",
    ]
    assert repository.findings(".") == expected
    assert "set the host" in str(repository.report) and "martlet-render" not in str(repository.report)
    assert [line for line in repository.findings(".", path="") if "missing-renderer" in line] == [
        f"{file}:1 missing-renderer" for file in ("a/kustomization.yaml", "c/kustomization.yaml", "chart/Chart.yaml")
    ]
    assert "helm is not on the PATH" in str(repository.report)
    assert repository.findings("chart", "--fail-on-unchecked") == ["chart/Chart.yaml:1 not-rendered"]


def test_a_broken_unit_is_an_error_at_its_line(tmp_path):
    templates = {
        "end": "a: b\n{{ if true }}",
        "misspelled": "a: b\nc: {{ .Values.servce.port }}",
        "undefined": 'a: b\nc: {{ include "gone" . }}',
        "yaml": "a: b\n c: d",
    }
    files = {name.replace("chart", chart): text for name, text in CHART.items() for chart in templates}
    repository = Repository(
        tmp_path,
        {
            **files,
            **{f"{chart}/templates/a.yaml": text for chart, text in templates.items()},
            "base/kustomization.yaml": "resources: [web.yaml]\npatches:\n- path: patch.yaml",
            "base/web.yaml": service(),
            "base/patch.yaml": service("other"),
            "live/kustomization.yaml": "resources: [../base]",
            "test/kustomization.yaml": "resources: [../base]",
            "lost/kustomization.yaml": "resources: [https://example.invalid/a.yaml]\npatches: [{path: gone.yaml}]",
        },
    )
    assert repository.findings(".", program="martlet") == sorted(
        [
            *(f"{chart}/templates/a.yaml:2 build-failed" for chart in templates),
            "base/kustomization.yaml:3 build-failed",
            "lost/kustomization.yaml:1 not-rendered?",
            "lost/kustomization.yaml:2 missing-path",
        ]
    )


def test_a_run_without_objects_fails_and_so_does_a_chart_that_no_longer_renders(tmp_path):
    write(tmp_path / "old", CHART)
    repository = Repository(tmp_path, {**CHART, "chart/templates/map.yaml": '{{ required "set it" .Values.host }}'})
    done = repository.run(".")
    assert done.returncode == 65 and "set it" in done.stdout and "no object was checked" in done.stderr
    assert repository.findings(".", "--previous", "../old") == ["chart/Chart.yaml:1 build-failed"]


def test_a_chart_is_checked_with_its_test_values_and_its_sibling(tmp_path):
    repository = Repository(
        tmp_path,
        {
            "common/Chart.yaml": "apiVersion: v2\nname: common\nversion: 1.2.0\ntype: library",
            "common/templates/_port.tpl": '{{ define "port" }}{{ required "set it" .Values.port }}{{ end }}',
            "web/Chart.yaml": CHART["chart/Chart.yaml"]
            + "dependencies: [{name: common, version: 1.x.x, repository: 'file://../common'}]",
            "web/templates/service.yaml": service(port='{{ include "port" . }}'),
            "web/templates/unused.yaml": "{{ if .Values.unused }}a: b{{ end }}",
            "web/ci/good-values.yaml": "port: 80",
            "web/ci/large-values.yaml": "port: 80000",
        },
    )
    for words in (["web"], ["--changed", "common/templates/_port.tpl"]):
        assert repository.findings(*words) == ["web/templates/service.yaml:7 invalid-value"]
    assert repository.report["findings"][0]["unit"] == "./web with ./web/ci/large-values.yaml"
    assert "2 objects, 1 error, 0 warnings; 1 template gave no output" in repository.run(".").stderr


@needs_landlock
def test_helm_reads_only_the_repository(tmp_path):
    targets = {"inside": "note", "outside": "../note", "git": ".git/note", "nested": "clone/.git/note"}
    template = manifest("ConfigMap", '{{ .Files.Get "note" }}')
    repository = Repository(tmp_path, {target: f"{name}_TEXT" for name, target in targets.items()})
    (repository.root / "door").symlink_to(tmp_path)
    for name, target in targets.items():
        write(repository.root / name, {"Chart.yaml": CHART["chart/Chart.yaml"], "templates/a.yaml": template})
        (repository.root / name / "note").symlink_to(f"../{target}")
    assert repository.findings(".") == [
        "git/Chart.yaml:1 not-rendered?",
        "inside/templates/a.yaml:4 invalid-value",
        "nested/Chart.yaml:1 not-rendered?",
        "outside/Chart.yaml:1 not-rendered?",
    ]
    assert str(repository.report).count("_TEXT") == str(repository.report).count("inside_TEXT")


def test_renderers_write_and_fetch_only_what_is_allowed(tmp_path):
    write(tmp_path / "site", CHART)
    for words in (["package", "chart"], ["repo", "index", "."]):
        subprocess.run([RENDERERS / "helm", *words], cwd=tmp_path / "site", check=True, env={"HOME": tmp_path})
    with serving(tmp_path / "site") as (url, requests):
        kustomization = f"helmGlobals: {{chartHome: {tmp_path}/elsewhere}}\nhelmCharts: [{{name: web, Repo: '{url}'}}]"
        repository = Repository(tmp_path, {"app/kustomization.yaml": kustomization, "web.yaml": service()})
        [finding] = repository.findings(".")
        done = repository.run(".", "--allow-network", prepare=hide_landlock)
        assert done.returncode == 1 and "cannot be confined" in done.stdout and "Landlock" in done.stdout
        assert finding.endswith("not-rendered?") and requests == []
        [finding] = repository.findings(".", "--allow-network")
        assert finding.endswith("not-rendered?") and not (tmp_path / "elsewhere").exists()


def test_a_template_has_limited_memory(tmp_path):
    repository = Repository(tmp_path, {**CHART, "chart/templates/a.yaml": 'a: {{ repeat 3000000000 "x" | len }}'})
    assert repository.findings(".") == ["chart/Chart.yaml:1 build-failed"]
    assert "2 GiB of memory" in str(repository.report)


@needs_landlock
def test_nothing_is_downloaded_unless_allowed(tmp_path):
    site = tmp_path / "site"
    write(site, {"remote.yaml": service("remote", 80000), "patch.yaml": service("local"), "schema.json": "{}", **CHART})
    for words in (["package", "chart"], ["repo", "index", "."]):
        subprocess.run([RENDERERS / "helm", *words], cwd=site, check=True, env={"HOME": tmp_path})
    with serving(site) as (url, requests):
        repository = Repository(
            tmp_path,
            {
                "app/kustomization.yaml": f"resources:\n- local.yaml\n- {url}/remote.yaml\n"
                "transformers: [patcher.yaml]\n"
                f"helmCharts: [{{name: web, repo: '{url}', version: 1.0.0, releaseName: r}}]",
                "app/local.yaml": service("local"),
                "app/patcher.yaml": manifest("PatchTransformer", "p", f"path: {url}/patch.yaml", "builtin"),
                "shop/Chart.yaml": "apiVersion: v2\nname: shop\nversion: 1.0.0\n"
                f"dependencies: [{{name: web, version: 1.0.0, repository: '{url}'}}]",
                "shop/values.yaml": "web: {port: 80000}",
                "shop/templates/own.yaml": service("own"),
                "shop/values.schema.json": json.dumps({"$ref": f"{url}/schema.json"}),
            },
        )
        assert repository.findings(".") == [
            *(f"app/kustomization.yaml:{line} not-rendered?" for line in (3, 4, 5)),
            "shop/Chart.yaml:1 not-rendered?",
        ]
        assert (repository.report["objects"], requests) == (2, [])
        assert repository.findings(".", "--allow-network") == [
            "app/kustomization.yaml:1 invalid-value",
            "shop/Chart.yaml:1 invalid-value",
        ]
        assert repository.report["objects"] == 5


def test_no_plugin_runs_unless_allowed(tmp_path):
    repository = Repository(
        tmp_path,
        {
            "kustomization.yaml": "resources: [web.yaml]\ngenerators: [generator.yaml]",
            "web.yaml": service(),
            "generator.yaml": boat(rest="  annotations: {config.kubernetes.io/function: 'exec: {path: ./generate}'}"),
            "generate": f"#!/bin/sh\n: > {tmp_path}/ran\necho '{service('generated')}'",
        },
    )
    (repository.root / "generate").chmod(0o755)
    assert repository.findings(".") == ["kustomization.yaml:2 not-rendered?"] and not (tmp_path / "ran").exists()
    assert repository.findings(".", "--allow-plugins") == [] and repository.report["objects"] == 2


def test_files_outside_the_repository_are_not_read(tmp_path):
    write(tmp_path, {"outside.env": "A=b", "outside.yaml": "port: 80000"})
    paths = ["../inside.env", "../../outside.env", tmp_path / "outside.env", "link.env", "../.git/HEAD"]
    repository = Repository(
        tmp_path,
        {
            **CHART,
            ".martlet.yaml": "charts: [{path: chart, values: ../outside.yaml}]",
            "inside.env": "A=b",
            "app/kustomization.yaml": "configMapGenerator:\n"
            + "".join(f"- {{name: m{number}, Envs: ['{path}']}}\n" for number, path in enumerate(paths)),
        },
    )
    (repository.root / "app/link.env").symlink_to(tmp_path / "outside.env")
    assert repository.findings("app", "chart") == [
        "app/kustomization.yaml:2 outside-file",
        *(f"app/kustomization.yaml:{line} not-rendered?" for line in (3, 4, 5, 6)),
        "chart/Chart.yaml:1 not-rendered?",
    ]
    assert repository.report["objects"] == 1


def test_previous_renders_with_the_previous_values(tmp_path):
    files = {
        **CHART,
        ".martlet.yaml": "charts: [{path: chart, values: live.yaml}]",
        "live.yaml": "text: old",
        "chart/templates/map.yaml": manifest("ConfigMap", "a", "immutable: true\ndata:\n  a: {{ .Values.text }}"),
    }
    write(tmp_path / "old", files)
    repository = Repository(tmp_path, {**files, "live.yaml": "text: new"})
    assert repository.findings(".", "--previous", "../old") == ["chart/templates/map.yaml:6 forbidden-value"]


def test_the_hook_checks_what_depends_on_the_changed_files(tmp_path):
    hook = yaml.safe_load((ROOT / ".pre-commit-hooks.yaml").read_text())[0]
    program, command, *flags = hook["entry"].split()
    assert (program, command) == ("martlet-wire", "validate")
    repository = Repository(
        tmp_path,
        {
            **OVERLAYS,
            **CHART,
            "chart/crds/boat.yaml": boat_definition(2),
            "mkdocs.yml": "site_name: a",
            "plain/boat.yaml": boat(rest="spec: {sails: 3}"),
            "plain/other.yaml": service(port=80000),
        },
    )
    assert repository.findings(*flags, "mkdocs.yml", "chart/values.yaml") == []
    assert repository.findings(*flags, "plain/boat.yaml") == ["plain/boat.yaml:5 invalid-value"]
    assert repository.findings(*flags, "live/more.yaml") == [
        "base/service.yaml:16 invalid-value",
        "live/more.yaml:6 invalid-value",
    ]


def test_the_hook_follows_the_links_of_a_chart(tmp_path):
    repository = Repository(tmp_path, {**CHART, "shared/values.yaml": "port: ["})
    (repository.root / "chart/values.yaml").unlink(missing_ok=True)
    (repository.root / "chart/values.yaml").symlink_to("../shared/values.yaml")
    assert "chart/values.yaml:1 build-failed" in repository.findings("--changed", "shared/values.yaml")


def test_the_hook_knows_what_other_units_render(tmp_path):
    flux = "kustomize.toolkit.fluxcd.io/v1"
    spec = {"sourceRef": {"kind": "OCIRepository", "name": "a"}, "path": "apps"}
    patch = manifest("Kustomization", "apps", f"spec: {json.dumps({'patches': [{'patch': service()}]})}", flux)
    repository = Repository(
        tmp_path,
        {
            "apps/web.yaml": manifest("Service", "web", "spec: {}"),
            "cluster/kustomization.yaml": json.dumps({"resources": ["sync.yaml"], "patches": [{"patch": patch}]}),
            "cluster/sync.yaml": manifest("Kustomization", "apps", f"spec: {json.dumps(spec)}", flux),
        },
    )
    for words in (["."], ["--changed", "apps/web.yaml"]):
        assert [line for line in repository.findings(*words) if "apps/" in line] == ["apps/web.yaml:5 required-value?"]


def test_the_documents_that_kustomize_drops_from_utf_16_are_checked(tmp_path):
    repository = Repository(tmp_path, {name: text for name, text in OVERLAYS.items() if name.startswith("base/")})
    [file] = tmp_path.rglob("service.yaml")
    file.write_text(file.read_text(), "utf-16")
    assert repository.findings(".") == ["base/kustomization.yaml:1 not-rendered?", "base/service.yaml:16 invalid-value"]
