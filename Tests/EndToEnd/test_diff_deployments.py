"""martlet diff and martlet validate with what Flux and Argo CD deploy, remote charts, and files that lead nowhere."""

import hashlib
import json
import os
import subprocess

import pytest

from changes import CLAIM, OWN_SOURCE, Change, archive, custom, deployment, flux, publish
from repositories import (
    URL,
    RENDERERS,
    Repository,
    chart,
    initialize,
    manifest,
    needs_landlock,
    needs_renderers,
    own_source,
    service,
    serving,
    write,
)

pytestmark = needs_renderers

REMOVED_CLAIM = "removed PersistentVolumeClaim data: !deletion"
WEB_VERSIONS = {"1.0.0": chart("web", claim=CLAIM, service=service()), "1.1.0": chart("web", service=service())}


def found(repository, *words):
    return [line for line in repository.findings(".", *words) if "missing-schema" not in line]


def remote(url, version, name="web"):
    return custom("Application", name, source={"repoURL": url, "chart": "web", "targetRevision": version})


def test_changed_files_that_lead_to_no_object_are_named(tmp_path):
    named = [".hidden/a.yaml", "helmfile.d/live.yaml.gotmpl", "lib/a.libsonnet", "values/live.yaml"]
    silent = ["README.md", ".github/workflows/ci.yml", "mkdocs.yml", "build/a.json"]
    guarded = '{{ if .Capabilities.APIVersions.Has "a/v1" }}%s{{ end }}\n' + service()
    old = {**chart("web", a=guarded % "a"), "gone.yaml": "a: 1", ".gitignore": "build/"}
    edits = {"gone.yaml": None, "web/templates/a.yaml": guarded % "b", ".martlet.yaml": "exclude: [mkdocs.yml]"}
    change = Change(tmp_path, old, dict.fromkeys(named + silent, "a: 2") | edits)
    initialize(change.root)
    assert change.objects() == []
    assert change.uncompared() == sorted([*named, "gone.yaml", "web/templates/a.yaml"])


def test_the_changed_file_of_a_broken_kustomization_is_named(tmp_path):
    old = {"kustomization.yaml": "resources: [web.yaml, gone.yaml]", "web.yaml": service()}
    change = Change(tmp_path, old, {"web.yaml": service(port=81)})
    assert change.objects(status=65) == [] and change.uncompared() == ["kustomization.yaml", "web.yaml"]


def test_a_manifest_that_leaves_a_deployed_directory_is_not_missed(tmp_path):
    old = {**{f"cluster/{name}.yaml": flux(name, name) for name in "ab"}, "a/claim.yaml": CLAIM, "b/claim.yaml": CLAIM}
    change = Change(tmp_path, old, {"a/claim.yaml": CLAIM.replace("apiVersion", "apiVersin"), ".sourceignore": "b/"})
    assert change.objects(status=65) == [REMOVED_CLAIM] and "a/claim.yaml" in change.uncompared()


@pytest.mark.parametrize("prune", [True, False])
def test_a_removed_deployment_shows_what_it_prunes(tmp_path, prune):
    old = {"cluster/apps.yaml": flux("apps", "apps", prune=prune), "apps/db.yaml": flux("db", "db"), "db/a.yaml": CLAIM}
    pruned = ["removed Kustomization db:", REMOVED_CLAIM] if prune else []
    assert Change(tmp_path, old, {"cluster/apps.yaml": None}).objects() == ["removed Kustomization apps:", *pruned]


def test_a_moved_claim_and_a_forced_update_get_no_mark(tmp_path):
    source = {"repoURL": URL, "path": "db", "directory": {"recurse": True}}
    old = {
        "cluster/db.yaml": custom("Application", "db", source=source),
        "cluster/web.yaml": flux("web", "web", force=True),
        "db/a/claim.yaml": CLAIM,
        "db/a/service.yaml": service(),
        "web/web.yaml": deployment(spec="replicas: 0"),
    }
    edits = {"db/a/claim.yaml": None, "db/b/claim.yaml": CLAIM, "web/web.yaml": deployment(spec="replicas: 0", app="b")}
    assert Change(tmp_path, old, edits).objects() == [
        "changed Deployment web: spec.selector.matchLabels.app spec.template.metadata.labels.app"
    ]


def test_validate_counts_what_it_does_not_render_as_deployed(tmp_path):
    patch = {"target": {"kind": "Service"}, "patch": "[{op: replace, path: /spec/prts/0, value: 1}]"}
    unrendered = {
        "chart": remote("https://example.invalid", "1.0.0"),
        "field": flux("field", "web", later=True),
        "secret": flux("secret", "web", postBuild={"substituteFrom": [{"kind": "Secret", "name": "a"}]}),
        "set": custom("ApplicationSet", "set", generators=[{"clusters": {}}]),
    }
    files = {
        **{f"cluster/{name}.yaml": text for name, text in unrendered.items()},
        "cluster/patch.yaml": flux("patch", "web", patches=[patch]),
        "cluster/port.yaml": flux("port", "web", postBuild={"substitute": {"PORT": "80000"}}),
        "web/web.yaml": service(port="${PORT}"),
    }
    repository = Repository(tmp_path, files)
    assert found(repository) == [
        "cluster/chart.yaml:1 not-rendered?",
        "cluster/field.yaml:5 not-rendered?",
        "cluster/patch.yaml:1 build-failed",
        "cluster/secret.yaml:1 not-rendered?",
        "cluster/set.yaml:5 not-rendered?",
        "web/web.yaml:7 invalid-value",
        "web/web.yaml:7 placeholder?",
    ]
    assert "not rendered as deployed: 5 of 6 deployments" in repository.run(".").stderr


def test_a_named_directory_keeps_its_deployments_if_its_deployer_is_broken(tmp_path):
    files = {
        "cluster/apps.yaml": flux("apps", "apps", patches=[{"patch": service("absent")}]),
        "apps/web/web.yaml": remote("https://example.invalid", "1.0.0"),
    }
    assert "apps/web/web.yaml:1 not-rendered?" in Repository(tmp_path, files).findings("apps/web")


def test_new_objects_nulls_and_replicas_are_shown(tmp_path):
    old = {"web.yaml": deployment(), "release.yaml": custom("HelmRelease", "a", values={"a": 1})}
    edits = {
        "web.yaml": deployment(spec="replicas: 1"),
        "release.yaml": custom("HelmRelease", "a", values={"a": 1, "b": None}),
        "map.yaml": manifest("ConfigMap", "a", "data: {a: shown}"),
        "key.yaml": manifest("Secret", "a", "stringData: {key: x}"),
    }
    change = Change(tmp_path, old, edits)
    assert len(change.objects()) == 4
    assert change.new_values() == {"spec.replicas": 1, "spec.values.b": None, "data.a": "shown", "data.key": None}


def test_a_secret_that_merges_into_the_next_object_stays_hidden(tmp_path):
    merged = manifest("Secret", "a", "data: {key: SElEREVO}") + manifest("ConfigMap", "a")
    done = Change(tmp_path, chart("web"), {"web/templates/a.yaml": merged}).diff()
    assert "data.key: (hidden)" in done.stdout and "SElEREVO" not in done.stdout


@needs_landlock
def test_a_remote_chart_is_downloaded_once_and_then_works_offline(tmp_path):
    publish(tmp_path / "site", WEB_VERSIONS)
    with serving(tmp_path / "site") as (url, requests):
        old, new = ({f"{name}.yaml": remote(url, version, name) for name in "ab"} for version in WEB_VERSIONS)
        change = Change(tmp_path, old, new)
        account = {"name": "site", "url": url, "username": "user", "password": "password"}
        write(tmp_path, {".config/helm/repositories.yaml": json.dumps({"repositories": [account]})})
        assert REMOVED_CLAIM not in change.objects() and change.uncompared() == ["a.yaml", "b.yaml"] and not requests
        assert change.objects("--allow-network").count(REMOVED_CLAIM) == 2
        assert sorted(path for path in requests if path != "/index.yaml") == ["/web-1.0.0.tgz", "/web-1.1.0.tgz"]
        requests.clear()
        assert change.objects().count(REMOVED_CLAIM) == 2 and not requests
        write(change.root, {"a.yaml": remote(url, "9.0.0"), "b.yaml": remote(f"{url}/gone", "1.0.0")})
        assert found(change, "--allow-network") == ["a.yaml:1 missing-path", "b.yaml:1 not-rendered?"]
        assert f"{url}/gone" in str(change.report) and ": 404" in str(change.report)


@needs_landlock
@pytest.mark.parametrize(("key", "tag"), [("digest", ""), ("tag", "1.0.0@")])
def test_a_chart_from_an_oci_registry_is_checked(tmp_path, key, tag):
    def store(directory, media_type, content):
        digest = "sha256:" + hashlib.sha256(content).hexdigest()
        write(tmp_path / "site/v2/web" / directory, {digest: content})
        return {"mediaType": media_type, "digest": digest, "size": len(content)}

    config = store("blobs", "application/vnd.cncf.helm.config.v1+json", b'{"name": "web", "version": "1.0.0"}')
    layer = store("blobs", "application/vnd.cncf.helm.chart.content.v1.tar+gzip", archive(chart("web")))
    image = store("manifests", "", json.dumps({"schemaVersion": 2, "config": config, "layers": [layer]}).encode())
    with serving(tmp_path / "site") as (url, _):
        spec = {"url": url.replace("http", "oci") + "/web", "insecure": True, "ref": {key: tag + image["digest"]}}
        release = custom("HelmRelease", "web", chartRef={"kind": "OCIRepository", "name": "a"}, values={"port": 80000})
        repository = Repository(tmp_path, {"source.yaml": custom("OCIRepository", "a", **spec), "web.yaml": release})
        assert found(repository, "--allow-network") == ["web.yaml:1 invalid-value"]


@needs_landlock
def test_a_dependency_has_the_version_of_its_lock(tmp_path):
    publish(tmp_path / "site", WEB_VERSIONS)
    with serving(tmp_path / "site") as (url, _):
        dependency = f"dependencies: [{{name: web, repository: '{url}', version: %s}}]"
        old = {
            "shop/Chart.yaml": "apiVersion: v2\nname: shop\nversion: 1.0.0\n" + dependency % "^1.0.0",
            "shop/Chart.lock": dependency % "1.0.0",
            ".gitignore": "*.tgz",
            "shop/charts/web-1.0.0.tgz": archive(WEB_VERSIONS["1.0.0"]),
        }
        change = Change(tmp_path, old, {"shop/Chart.lock": dependency % "1.1.0"})
        initialize(change.root)
        assert change.objects() == [] and "shop/Chart.yaml" in change.uncompared()
        assert change.objects("--allow-network") == [REMOVED_CLAIM]
    (change.root / "shop/charts/web-1.0.0.tgz").unlink()
    write(change.root, {"shop/Chart.lock": dependency % "2.0.0"})
    write(change.root, {"web.yaml": service()})
    assert found(change) == ["shop/Chart.yaml:1 not-rendered?"]
    assert found(change, "--allow-network") == ["shop/Chart.yaml:4 build-failed"]


@pytest.mark.parametrize("is_ignored", [False, True])
def test_a_local_dependency_is_rendered_from_its_committed_archive(tmp_path, is_ignored):
    old = {
        **WEB_VERSIONS["1.0.0"],
        "shop/Chart.yaml": "apiVersion: v2\nname: shop\nversion: 1.0.0\n"
        "dependencies: [{name: web, repository: 'file://../web', version: 1.0.0}]",
        ".gitignore": "*.tgz" * is_ignored,
        "shop/charts/web-1.0.0.tgz": archive(WEB_VERSIONS["1.0.0"]),
    }
    change = Change(tmp_path, old, {"shop/charts/web-1.0.0.tgz": archive(WEB_VERSIONS["1.1.0"])})
    initialize(change.root)
    assert change.objects("shop") == [REMOVED_CLAIM] * (not is_ignored)
    (change.root / "web/templates/claim.yaml").unlink()
    assert change.objects("shop", "--base", "HEAD") == [REMOVED_CLAIM] * is_ignored
    assert change.uncompared() == ["web/templates/claim.yaml"] * (not is_ignored)
    assert ("helm dependency build" in str(change.report["notCompared"])) != is_ignored


def test_helm_renders_the_archive_of_a_local_dependency(tmp_path):
    files = {
        **WEB_VERSIONS["1.0.0"],
        "shop/Chart.yaml": "apiVersion: v2\nname: shop\nversion: 1.0.0\n"
        "dependencies: [{name: web, repository: 'file://../web', version: 1.0.0}]",
        "shop/charts/web-1.0.0.tgz": archive(WEB_VERSIONS["1.1.0"]),
    }
    write(tmp_path, files)
    output = subprocess.check_output([f"{RENDERERS}/helm", "template", tmp_path / "shop"], text=True)
    assert "kind: Service" in output and "PersistentVolumeClaim" not in output


def test_only_the_changed_release_is_rendered_and_the_checkout_is_locked(tmp_path):
    applications = {
        f"apps/{name}.yaml": custom("Application", name, source={"repoURL": URL, "path": name}) for name in "ab"
    }
    change = Change(tmp_path, {**chart("a"), **chart("b"), **applications}, {})
    initialize(change.root)
    write(change.root, {"a/values.yaml": "port: 81"})
    probe = f"flock -n $TMPDIR/martlet-diff-* echo free >>{tmp_path}/calls || echo $? >>{tmp_path}/calls"
    write(tmp_path, {"bin/helm": f'#!/bin/sh\n{probe}\nexec {RENDERERS}/helm "$@"'})
    (tmp_path / "bin/helm").chmod(0o755)
    path = f"{tmp_path}/bin:{os.environ['PATH']}"
    done = change.run("--base", "HEAD", "--allow-plugins", program="martlet", command="diff", path=path)
    assert "port=81" in done.stdout and (tmp_path / "calls").read_text().split() == ["1", "1", "1"]


def test_a_named_directory_includes_what_it_deploys(tmp_path):
    old = {
        **chart("web", a=CLAIM, b="{{ if .Release.IsUpgrade }}a{{ end }}"),
        ".git/HEAD": "",
        "cluster/web.yaml": custom("Application", "web", source={"repoURL": URL, "path": "web"}),
    }
    edits = {"web/templates/a.yaml": "", "web/templates/b.yaml": "{{ if .Release.IsUpgrade }}b{{ end }}"}
    change = Change(tmp_path, old, edits)
    assert change.objects("cluster") == [REMOVED_CLAIM] and "web/templates/b.yaml" in change.uncompared()


@pytest.mark.parametrize(
    ("file", "name", "claim"),
    [
        ("test/b.yaml", "a", "named"),
        ("live/a.yaml", "b", "removed"),
        ("new/a.yaml", "a", "named"),
        ("live/b.yaml", "a", "kept"),
    ],
)
def test_a_deployment_of_another_cluster_or_parent_may_prune(tmp_path, file, name, claim):
    old = {"live/a.yaml": flux("a", "a"), "test/a.yaml": service(), "a/db.yaml": flux("db", "db"), "db/a.yaml": CLAIM}
    done = Change(tmp_path, old, {"live/a.yaml": None} | {file: flux(name, "a")}).diff()
    assert done.returncode == 1 and ("destructive" in done.stderr) == (claim == "removed")
    assert ("may be pruned, including PersistentVolumeClaim data" in done.stdout) == (claim == "named")


def test_a_deployment_that_moves_between_known_clusters_prunes(tmp_path):
    old = {f"{cluster}/flux-system/sync.yaml": flux("root", cluster) for cluster in ("live", "test")}
    old |= {"live/db.yaml": flux("db", "db"), "db/a.yaml": CLAIM}
    change = Change(tmp_path, old, {"live/db.yaml": None, "test/db.yaml": flux("db", "db")})
    assert REMOVED_CLAIM in change.objects() and change.uncompared() == []


@pytest.mark.parametrize("top", [{}, {"apps/kustomization.yaml": "resources: [db.yaml]"}])
def test_a_deployment_that_its_parent_leaves_behind_is_removed(tmp_path, top):
    files = {"apps/db.yaml": flux("db", "db"), "db/a.yaml": CLAIM, "web/a.yaml": service(), **top}
    on, off = ({"cluster/root.yaml": flux("root", path)} for path in ("apps", "web"))
    assert REMOVED_CLAIM in Change(tmp_path / "off", files | on, off).objects()
    assert "added PersistentVolumeClaim data:" in Change(tmp_path / "on", files | off, on).objects()


@pytest.mark.parametrize("before", ["web/values-a.yaml", "web/ci/a-values.yaml"])
@pytest.mark.parametrize("after", ["web/values-b.yaml", "web/ci/b-values.yaml"])
def test_a_renamed_values_file_removes_nothing_for_certain(tmp_path, before, after):
    old = {**chart("web", claim=CLAIM, service=service()), before: "port: 81"}
    change = Change(tmp_path / "renamed", old, {before: None, after: "port: 81"})
    assert change.objects() == [] and change.uncompared() == sorted([before, after])
    assert "may be deleted, including PersistentVolumeClaim data" in str(change.report["notCompared"])
    assert REMOVED_CLAIM in Change(tmp_path / "removed", old, {before: None}).objects()


DEPLOYERS = {
    "Kustomization": flux("web", "web/templates"),
    "HelmRelease": custom("HelmRelease", "web", chart={"spec": {"chart": "web", "sourceRef": OWN_SOURCE}}),
    "Application": custom("Application", "web", source={"repoURL": URL, "path": "web"}),
}
FLUX_KEEPS = "{kustomize.toolkit.fluxcd.io/prune: disabled}"
HELM_KEEPS = "annotations: {helm.sh/resource-policy: keep}"
ARGO_OPTIONS = "annotations: {argocd.argoproj.io/sync-options: '%s'}"


@pytest.mark.parametrize(
    ("deployer", "metadata", "removed", "is_kept"),
    [
        ("Kustomization", f"annotations: {FLUX_KEEPS}", "web/templates/a.yaml", True),
        ("Kustomization", f"labels: {FLUX_KEEPS}", "cluster/web.yaml", True),
        ("Kustomization", HELM_KEEPS, "web/templates/a.yaml", False),
        ("HelmRelease", HELM_KEEPS, "web/templates/a.yaml", True),
        ("HelmRelease", f"annotations: {FLUX_KEEPS}", "web/templates/a.yaml", False),
        ("Application", HELM_KEEPS, "web/templates/a.yaml", False),
        ("Application", ARGO_OPTIONS % "Prune=false", "web/templates/a.yaml", True),
        ("Application", ARGO_OPTIONS % "Prune=false", "cluster/web.yaml", False),
        ("Application", ARGO_OPTIONS % "Prune=false, Delete=false", "cluster/web.yaml", True),
    ],
)
def test_a_claim_is_kept_only_by_the_annotation_of_its_deployer(tmp_path, deployer, metadata, removed, is_kept):
    claim = CLAIM.replace("name: data", f"name: data\n  {metadata}")
    old = {**chart("web", a=claim, b=service()), "cluster/web.yaml": DEPLOYERS[deployer]}
    old |= own_source(old)
    line = "removed PersistentVolumeClaim data:" if is_kept else REMOVED_CLAIM
    assert metadata in claim and line in Change(tmp_path, old, {removed: None}).objects()


HANDOVERS = {
    "subdirectory": (
        {"cluster/root.yaml": flux("root", "cluster"), "cluster/db.yaml": flux("db", "db")},
        {"cluster/db.yaml": None, "cluster/sub/db.yaml": flux("db", "db")},
    ),
    "new parent": (
        {"cluster/root.yaml": flux("root", "apps"), "apps/db.yaml": flux("db", "db")},
        {"apps/db.yaml": None, "apps/data.yaml": flux("data", "data"), "data/db.yaml": flux("db", "db")},
    ),
    "other directory": (
        {"cluster/db.yaml": flux("db", "db")},
        {"cluster/db.yaml": None, "cluster/data/db.yaml": flux("db", "db")},
    ),
    "values file": (
        {**chart("root", db=flux("db", "db")), "root/values-a.yaml": "a: 1"},
        {"root/values-a.yaml": None, "root/values-b.yaml": "a: 1"},
    ),
}


@pytest.mark.parametrize("what", HANDOVERS)
def test_a_deployment_that_something_else_applies_is_not_compared(tmp_path, what):
    old, edits = HANDOVERS[what]
    change = Change(tmp_path, {**old, "db/a.yaml": CLAIM}, edits)
    assert "PersistentVolumeClaim" not in str(change.objects())
    doubts = [one["version"] for one in change.report["notCompared"] if "may be pruned" in one["reason"]]
    assert sorted(doubts) == ["current", "previous"]


@pytest.mark.parametrize(("before", "after"), [(False, False), (False, True), (True, False)])
def test_a_claim_is_safe_only_if_neither_version_prunes(tmp_path, before, after):
    old = {"cluster/db.yaml": flux("db", "db", prune=before), "db/a.yaml": CLAIM, "db/b.yaml": service()}
    change = Change(tmp_path, old, {"cluster/db.yaml": flux("db", "db", prune=after), "db/a.yaml": None})
    assert change.objects()[-1] == (REMOVED_CLAIM if before or after else "removed PersistentVolumeClaim data:")


@pytest.mark.parametrize("lock", [None, "1.0.0", "1.2.0"])
def test_a_sibling_does_not_replace_a_remote_dependency(tmp_path, lock):
    dependency = "dependencies: [{name: lib, repository: 'https://example.invalid', version: %s}]"
    old = {**chart("lib"), **chart("app", own=service("own"))}
    old["app/Chart.yaml"] += dependency % "1.x"
    if lock:
        old["app/Chart.lock"] = dependency % lock
    change = Change(tmp_path, old, {"lib/values.yaml": "port: 81"})
    assert len(change.objects()) == 1 and change.report["units"][0]["unit"] == "./lib"
    assert found(change) == ["app/Chart.yaml:1 not-rendered?"]


@pytest.mark.parametrize("values", ["charts/web/live.yaml", "charts/web/env/live.yaml"])
@pytest.mark.parametrize("is_link", [False, True])
def test_a_kustomization_reads_values_inside_its_chart(tmp_path, values, is_link):
    files = {**chart("charts/web"), values: "port: 80000"}
    files = {name if is_link else f"a/{name}": text for name, text in files.items()}
    files["a/kustomization.yaml"] = f"helmCharts: [{{name: web, releaseName: inside, valuesFile: {values}}}]"
    repository = Repository(tmp_path, files)
    if is_link:
        (repository.root / "a/charts").mkdir()
        (repository.root / "a/charts/web").symlink_to("../../charts/web")
    assert "build-failed" not in str(found(repository))
    assert ("inside", "invalid-value") in [(one.get("name"), one["rule"]) for one in repository.report["findings"]]


def test_reordered_sources_prune_nothing(tmp_path):
    old, new = (
        {"a.yaml": custom("Application", "a", sources=[{"repoURL": URL, "path": path} for path in paths])}
        for paths in ("ab", "ba")
    )
    [changed] = Change(tmp_path, {**old, "a/a.yaml": CLAIM, "b/a.yaml": service()}, new).objects()
    assert changed.startswith("changed Application")


@needs_landlock
def test_a_kustomization_uses_its_committed_chart(tmp_path):
    publish(tmp_path / "site", WEB_VERSIONS)
    with serving(tmp_path / "site") as (url, _):
        old = {f"a/charts/web-1.0.0/{name}": text for name, text in WEB_VERSIONS["1.0.0"].items()}
        old["a/kustomization.yaml"] = f"namePrefix: a-\nhelmCharts: [{{name: web, repo: '{url}', version: 1.0.0}}]"
        change = Change(tmp_path, old, {"a/charts/web-1.0.0/web/templates/claim.yaml": ""})
        assert REMOVED_CLAIM.replace("data", "a-data") in change.objects("--allow-network")


def test_an_unset_variable_is_an_error(tmp_path):
    script = "run ${REGION} ${EMPTY} ${TARGET}/daily ${DAYS:=7} ${ZONE:=${OTHER}} $${HOME} $PWD"
    files = {
        "cluster/backup.yaml": flux("backup", "backup", postBuild={"substitute": {"REGION": "north", "EMPTY": ""}}),
        "backup/script.yaml": manifest("ConfigMap", "backup", f"data: {{run: '{script}'}}"),
    }
    repository = Repository(tmp_path, files)
    assert found(repository) == ["backup/script.yaml:1 unset-variable"]
    [message] = (one["message"] for one in repository.report["findings"] if one["rule"] == "unset-variable")
    assert "Kustomization backup does not set ${OTHER}, ${TARGET} of ConfigMap backup" in message


def helm_release(name="web", **spec):
    return custom("HelmRelease", name, chart={"spec": {"chart": "web", "sourceRef": OWN_SOURCE}}, **spec)


def test_a_long_release_name_is_shortened_as_by_flux(tmp_path):
    name = "observability-production-blackbox-exporter-for-internal-services"
    release = helm_release(name.removeprefix("observability-"), targetNamespace="observability")
    change = Change(tmp_path, chart("web", map=manifest("ConfigMap", '"{{ .Release.Name }}"')), {"a/web.yaml": release})
    assert f"added ConfigMap {name[:40]}-{hashlib.sha256(name.encode()).hexdigest()[:12]}:" in change.objects()


@pytest.mark.parametrize(
    ("text", "values", "is_rendered"), [("a", {}, True), ("a,b", {}, False), ("a", {"x": "b"}, False)]
)
def test_a_target_path_that_flux_treats_differently_is_not_rendered_as_deployed(tmp_path, text, values, is_rendered):
    source = {"kind": "ConfigMap", "name": "values", "valuesKey": "x", "targetPath": "x"}
    files = {
        **chart("web", service=service()),
        "a/web.yaml": helm_release(values=values, valuesFrom=[source]),
        "a/values.yaml": manifest("ConfigMap", "values", f"data: {{x: '{text}'}}"),
    }
    assert found(Repository(tmp_path, files)) == ([] if is_rendered else ["a/web.yaml:5 not-rendered?"])


@pytest.mark.parametrize(
    ("files", "line"),
    [
        ({"web/.hidden/b.yaml": service("b", "${PORT}")}, "web/.hidden/b.yaml:7 invalid-value"),
        ({"web/b.yaml": service()}, "web/b.yaml:4 duplicate-object"),
        (chart("web/db"), "cluster/web.yaml:5 not-rendered?"),
        ({"web/live.yaml": "port: 81"}, "cluster/web.yaml:5 not-rendered?"),
    ],
)
def test_flux_gets_every_yaml_file_below_its_path(tmp_path, files, line):
    deployer = flux("web", "web", postBuild={"substitute": {"PORT": "80000"}})
    repository = Repository(tmp_path, {"cluster/web.yaml": deployer, "web/a.yaml": service(), "web/.sops.yaml": "a: b"})
    write(repository.root, files)
    initialize(repository.root)
    lines = repository.findings(".", path=f"{RENDERERS}:{os.environ['PATH']}")
    assert line in lines and ".sops.yaml" not in str(repository.report)


@pytest.mark.parametrize("generator", [{"clusters": {}}, {"list": {"elements": [{"a": "b"}]}}])
def test_the_missing_path_of_an_application_set_is_an_error(tmp_path, generator):
    template = {"metadata": {"name": "a"}, "spec": {"source": {"repoURL": URL, "path": "gone"}}}
    applications = custom("ApplicationSet", "a", generators=[generator], template=template)
    assert "a.yaml:5 missing-path" in found(Repository(tmp_path, {"a.yaml": applications}))


def test_what_cannot_have_changed_is_not_listed(tmp_path):
    old = {"a.yaml": service(), "broken.yaml": "a: [", "other.yaml": "a: 1", "ytt.yaml": "a: #@ a"}
    old["b/b.yaml"] = remote(URL, "1.0.0")
    edits = {"a.yaml": service(port=81), "other.yaml": "{a: 1} # text", "ytt.yaml": "a: #@ b"}
    edits["b/b.yaml"] = old["b/b.yaml"].replace('{"source', '{"project": "a", "source')
    lines = [line for line in Change(tmp_path, old, edits).diff().stdout.splitlines() if line.startswith("?")]
    assert [line.split()[3] for line in lines] == ["./b/b.yaml:1:", "./ytt.yaml:1:"] and "both versions" in lines[0]
