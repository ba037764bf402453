"""What martlet diff and martlet validate cannot know is neither rejected nor passed over."""

import pytest

from changes import OWN_SOURCE, Change, archive, custom, deployment, flux
from repositories import URL, Checkout, Repository, chart, git, manifest, needs_renderers, service

pytestmark = needs_renderers


def release(**spec):
    return custom("HelmRelease", "web", chart={"spec": {"chart": "web", "sourceRef": OWN_SOURCE}}, **spec)


def application(**source):
    return custom("Application", "web", source={"repoURL": URL, "path": "web", **source})


def found(home, files):
    return [line for line in Repository(home, files).findings(".") if "missing-schema" not in line]


@pytest.mark.parametrize(
    "live",
    [
        flux("live", "web", sourceRef={"kind": "OCIRepository", "name": "a"}),
        flux("live", "web/${CLUSTER}"),
        application(targetRevision="v1"),
    ],
)
def test_a_deployment_that_gets_a_change_later_is_named(tmp_path, live):
    old = {
        "cluster/live.yaml": live,
        "cluster/test.yaml": flux("test", "web", images=[{"name": "web", "newTag": "test"}]),
        "web/kustomization.yaml": "resources: [../base]",
        "base/kustomization.yaml": "resources: [web.yaml]",
        "base/web.yaml": deployment(),
    }
    change = Change(tmp_path, old, {"base/web.yaml": deployment().replace("web:1", "web:2")})
    assert change.objects() == [] and change.uncompared() == ["cluster/live.yaml"]


def test_a_post_renderer_may_patch_what_only_the_cluster_gets(tmp_path):
    files = chart("web", a=service(), b='{{ if .Capabilities.APIVersions.Has "a/v1" }}\n' + service("b") + "{{ end }}")
    files["a.yaml"] = release(postRenderers=[{"kustomize": {"patches": [{"patch": service("b")}]}}])
    assert {line.split()[1] for line in found(tmp_path, files)} == {"not-rendered?"}


def test_a_committed_archive_is_rendered_despite_its_version(tmp_path):
    dependency = "dependencies: [{name: web, repository: 'https://example.com', version: %s}]"
    old = {
        "shop/Chart.yaml": "apiVersion: v2\nname: shop\nversion: 1.0.0\n" + dependency % "~1.1.0",
        "shop/Chart.lock": dependency % "1.1.0",
        "shop/charts/web-1.0.0.tgz": archive(chart("web")),
    }
    assert "changed Service" in Change(tmp_path, old, {"shop/values.yaml": "web: {port: 81}"}).objects()[0]


@pytest.mark.parametrize(
    "deployer",
    [flux("web", "web", images=[{"name": "web", "newTag": "2"}]), application(kustomize={"images": ["web=*:2"]})],
)
def test_an_image_keeps_the_name_from_its_kustomization(tmp_path, deployer):
    top = "resources: [web.yaml]\nimages: [{name: web, newName: %s, digest: 'sha256:1'}]"
    old = {"cluster/web.yaml": deployer, "web/web.yaml": deployment(), "web/kustomization.yaml": top % "old"}
    change = Change(tmp_path, old, {"web/kustomization.yaml": top % "new"})
    assert len(change.objects()) == 1 and list(change.new_values().values()) == ["new:2"]


@pytest.mark.parametrize(
    "edit",
    [
        "patches: [{target: {kind: ConfigMap}, patch: '- {op: add, path: /data/A, value: %s}'}]",
        "patches: [{patch: '{apiVersion: v1, kind: ConfigMap, metadata: {name: a}, data: {A: %s}}'}]",
        "configMapGenerator: [{name: a, behavior: merge, literals: [A=%s]}]",
    ],
)
def test_variables_that_another_unit_edits_are_unknown(tmp_path, edit):
    top = "resources: [a.yaml]\n" + edit
    old = {
        "cluster/web.yaml": flux("web", "web", postBuild={"substituteFrom": [{"kind": "ConfigMap", "name": "a"}]}),
        "settings/a.yaml": manifest("ConfigMap", "a", "data: {B: b}"),
        "settings/kustomization.yaml": top % "old",
        "web/web.yaml": deployment("{name: web, image: '${A}'}"),
    }
    change = Change(tmp_path, old, {"settings/kustomization.yaml": top % "new"})
    assert change.objects() == ["changed ConfigMap a: data.A"] and change.uncompared() == ["cluster/web.yaml"]
    assert change.run(".").returncode == 0


@pytest.mark.parametrize("names", [["templates/a.yaml"], ["a.conf"], ["a.conf", "values.yaml"]])
def test_a_change_behind_a_branch_for_upgrades_is_named(tmp_path, names):
    data = 'data:\n  a: {{ .Values.a }}\n{{ if .Release.IsUpgrade }}  old: {{ .Files.Get "a.conf" }}{{ end }}'
    old = {**chart("web", "a: old", a=manifest("ConfigMap", "a", data)), "web/a.conf": "old", "a.yaml": release()}
    edits = {f"web/{name}": old[f"web/{name}"].replace("old", "new") for name in names}
    change = Change(tmp_path, old, {**edits, "web/README.md": "new"})
    assert len(change.objects()) == len(names) - 1 and change.uncompared() == sorted(edits)


def test_a_file_next_to_jsonnet_names_its_application(tmp_path):
    change = Change(tmp_path, {"a.yaml": application(), "web/a.jsonnet": "{}", "web/a.conf": "a"}, {"web/a.conf": "b"})
    assert change.objects() == [] and "a.yaml" in change.uncompared()


def test_a_hook_does_not_fail_a_post_renderer(tmp_path):
    hook = manifest("ConfigMap", "a-", "  annotations: {helm.sh/hook: pre-install}").replace("name:", "generateName:")
    patch = {"target": {"kind": "Service"}, "patch": "- {op: replace, path: /spec/ports/0/port, value: 80}"}
    files = chart("web", a=hook, b=service(port=80000))
    files["a.yaml"] = release(postRenderers=[{"kustomize": {"patches": [patch]}}])
    assert found(tmp_path, files) == ["web/Chart.yaml:1 not-rendered?"]


@pytest.mark.parametrize(
    ("source", "spec", "rules"),
    [
        ({"ignore": "/web/examples/"}, {}, set()),
        ({"sparseCheckout": ["web/live"]}, {}, {"not-rendered?"}),
        ({}, {"later": True}, {"not-rendered?"}),
        ({}, {}, {"build-failed"}),
    ],
)
def test_files_that_flux_may_not_get_cause_no_error(tmp_path, source, spec, rules):
    files = {
        "cluster/source.yaml": custom("GitRepository", "own", url=URL, **source),
        "cluster/web.yaml": flux("web", "web", targetNamespace="a", **spec),
        "web/live/a.yaml": service(),
        "web/examples/a.yaml": service(),
    }
    assert {line.split()[1] for line in found(tmp_path, files)} == rules


@pytest.mark.parametrize("source", [{}, {"chart": "a", "helm": {"values": "a: [${A}]"}}])
def test_what_another_tool_may_complete_is_only_not_rendered(tmp_path, source):
    files = {"a.yaml": application(**source), "web/a.yaml": service(), "web/b.yaml": service("b") + "{{ end }}\n"}
    assert {line.split()[1] for line in found(tmp_path, files)} == {"not-rendered?"}


@pytest.mark.parametrize("file", ["/common.yaml", "../../common.yaml", "$values/common.yaml"])
def test_an_unrendered_deployment_is_named_for_shared_values(tmp_path, file):
    source = {"repoURL": URL, "path": "web/{{name}}", "helm": {"valueFiles": [file]}}
    old = {
        **chart("web"),
        "common.yaml": "port: 81",
        "a/test.yaml": application(helm={"valueFiles": ["/common.yaml"], "values": "port: 1"}),
        "a/set.yaml": custom("ApplicationSet", "a", generators=[{"git": {}}], template={"spec": {"source": source}}),
    }
    change = Change(tmp_path, old, {"common.yaml": "port: 82"})
    assert change.objects() == [] and change.uncompared() == ["a/set.yaml"]


@pytest.mark.parametrize("pattern", ["$values/{{name}}/a.yaml", "$values/{{file}}", "$values/{{name}}.yaml"])
@pytest.mark.parametrize("file", ["README.md", "live/a.yaml"])
def test_a_pattern_does_not_depend_on_the_whole_repository(tmp_path, pattern, file):
    template = {"spec": {"source": {"chart": "a", "helm": {"valueFiles": [pattern]}}}}
    old = {"a/set.yaml": custom("ApplicationSet", "a", generators=[{"git": {}}], template=template), file: "a: 1"}
    change = Change(tmp_path, old, {file: "a: 2"})
    is_input = file != "README.md"
    assert change.objects(status=int(is_input)) == [] and ("a/set.yaml" in change.uncompared()) == is_input


@pytest.mark.parametrize(("names", "is_known"), [(["own", "cluster"], False), (["cluster", "own"], True)])
def test_a_variable_that_the_cluster_may_override_is_unknown(tmp_path, names, is_known):
    sources = [{"kind": "ConfigMap", "name": name} for name in names]
    files = {
        "cluster/web.yaml": flux("web", "web", postBuild={"substituteFrom": sources}),
        "cluster/own.yaml": manifest("ConfigMap", "own", "data: {A: a}"),
        "web/web.yaml": deployment("{name: web, image: '${A}'}"),
    }
    assert found(tmp_path, files) == ([] if is_known else ["cluster/web.yaml:1 not-rendered?"])


OTHER_URL = URL.replace("team", "others")
#: The deployment, and a part of the remedy.
OTHER_SOURCES = {
    "unknown": (flux("web", "web", sourceRef={**OWN_SOURCE, "name": "unknown"}), "add its GitRepository"),
    "other namespace": (flux("web", "web", sourceRef={**OWN_SOURCE, "namespace": "b"}), "add its GitRepository"),
    "other owner": (application(repoURL=OTHER_URL), "git remote add"),
    "variable": (application(repoURL="${URL}"), "git remote add"),
}


@pytest.mark.parametrize("what", OTHER_SOURCES)
def test_a_source_that_may_be_another_repository_is_not_rendered(tmp_path, what):
    deployer, remedy = OTHER_SOURCES[what]
    source = custom("GitRepository", "own", url=URL).replace("name: own", "name: own\n  namespace: a")
    old = {"cluster/a.yaml": deployer, "cluster/own.yaml": source, "web/a.yaml": service()}
    change = Change(tmp_path, old, {"web/a.yaml": service(port=81)})
    change.objects()
    assert change.uncompared() == ["cluster/a.yaml"] and remedy in change.report["notCompared"][0]["reason"]
    assert "cluster/a.yaml:5 not-rendered" in change.findings(".", "--fail-on-unchecked")
    assert remedy in change.run(".").stderr


def test_a_further_remote_gets_a_source_rendered(tmp_path):
    checkout = Checkout(tmp_path, {"a.yaml": application(repoURL=OTHER_URL), "web/a.yaml": service()})
    assert "a.yaml:5 not-rendered" in checkout.findings(".")
    git(checkout.root, "remote", "add", "upstream", "git@example.com:others/repo")
    assert "not-rendered" not in str(checkout.findings("."))


def test_a_copy_without_git_has_the_remotes_of_the_checkout(tmp_path):
    old = {"a.yaml": application(), "web/a.yaml": deployment()}
    change = Change(tmp_path, old, {"web/a.yaml": deployment(app="b")})
    assert change.objects()[0].endswith("!rejected") and change.uncompared() == []
    assert "web/a.yaml:6 invalid-value" in change.findings(".", "--previous", "../old")


def test_a_directory_that_flux_deploys_need_not_be_listed(tmp_path):
    files = {"kustomization.yaml": "resources: [a]", "a/kustomization.yaml": "resources: [b.yaml]"}
    files["a/b.yaml"] = flux("b", "b")
    for name in "bc":
        files |= {f"{name}/kustomization.yaml": "resources: [web.yaml]", f"{name}/web.yaml": service()}
    assert found(tmp_path, files) == ["c/kustomization.yaml:1 unlisted-file?"]
