"""With its default settings, martlet validate succeeds only if it has checked everything."""

import pytest

from changes import custom, deployment
from repositories import (
    Checkout,
    boat,
    chart,
    hide_landlock,
    manifest,
    needs_landlock,
    needs_renderers,
    service,
    write,
)

pytestmark = [needs_renderers, needs_landlock]

#: The files, and a part of the remedy.
UNCHECKED = {
    "no schema": ({"a.yaml": boat()}, "--schemas"),
    "remote base": ({"a/kustomization.yaml": "resources: [https://example.invalid/a.yaml]"}, "--allow-network"),
    "required value": (chart("a", a='{{ required "set it" .Values.a }}'), "under charts in .martlet.yaml"),
    "template": ({"a.yaml": service("{{ name }}")}, "pipe"),
    "locked file": ({"a.yaml": "\0GITCRYPT\0"}, "git-crypt unlock"),
    "deployment": ({"a.yaml": custom("ApplicationSet", "a", generators=[{"clusters": {}}])}, "exclude"),
}
RENDERED = [chart("a"), {"a/kustomization.yaml": "resources: [a.yaml]", "a/a.yaml": service()}]


@pytest.mark.parametrize("what", UNCHECKED)
def test_what_is_not_checked_fails_unless_it_is_accepted(tmp_path, what):
    files, remedy = UNCHECKED[what]
    checkout = Checkout(tmp_path, {**files, "other/web.yaml": service()})
    done = checkout.run(".")
    assert done.returncode == 1 and "--no-fail-on-unchecked" in done.stderr
    assert any(line.startswith("not checked: ") and remedy in line for line in done.stderr.splitlines()), done.stderr
    done = checkout.run(".", "--no-fail-on-unchecked")
    assert done.returncode == 0 and remedy in done.stderr
    write(checkout.root, {".martlet.yaml": "failOnUnchecked: false"})
    assert [checkout.run(".", *words).returncode for words in ((), ["--fail-on-unchecked"])] == [0, 1]


@pytest.mark.parametrize("files", RENDERED)
@pytest.mark.parametrize("lack", ["program", "working program", "sandbox"])
def test_a_missing_renderer_is_always_an_error(tmp_path, files, lack):
    checkout = Checkout(tmp_path, {**files, "other/web.yaml": service()})
    if lack == "working program":
        for name in ("helm", "kustomize"):
            write(tmp_path / "bin", {name: "#!/bin/sh\necho cannot start >&2; exit 1"})
            (tmp_path / "bin" / name).chmod(0o755)
    options = {"prepare": hide_landlock} if lack == "sandbox" else {"path": tmp_path / "bin"}
    [line] = checkout.findings(".", "--no-fail-on-unchecked", **options)
    assert line.endswith(" missing-renderer")
    write(tmp_path / "empty", {"other/web.yaml": service()})
    assert checkout.diff("--previous", "../empty", **options).returncode == 65
    if lack == "sandbox":
        assert checkout.findings(".", "--allow-plugins", **options) == []


def overlays(base, staging):
    return {
        "base/kustomization.yaml": "resources: [web.yaml]",
        "base/web.yaml": base,
        "staging/kustomization.yaml": f"resources: [../base]\n{staging}",
        "live/kustomization.yaml": "resources: [../staging]\nreplicas: [{name: web, count: 3}]\n"
        "patches: [{path: image.yaml}]",
        "live/image.yaml": deployment(),
    }


@pytest.mark.parametrize(
    ("base", "staging", "found"),
    [
        (deployment(), "replicas: [{name: web, count: -1}]", ["staging/kustomization.yaml:2 invalid-value"]),
        (deployment(spec="replicas: -1"), "", ["base/web.yaml:10 invalid-value"]),
        (deployment(spec="minReadySeconds: -1"), "", ["base/web.yaml:10 invalid-value"]),
        (deployment(), "", []),
    ],
)
def test_an_included_overlay_is_checked_alone(tmp_path, base, staging, found):
    checkout = Checkout(tmp_path, overlays(base, staging))
    assert checkout.findings(".") == checkout.findings("--changed", "staging/kustomization.yaml") == found


def test_the_update_of_an_included_overlay_is_checked(tmp_path):
    selector = "labels: [{pairs: {app: %s}, includeSelectors: true}]"
    write(tmp_path / "old", overlays(deployment(), selector % "old"))
    checkout = Checkout(tmp_path, overlays(deployment(), selector % "new"))
    [line] = checkout.findings(".", "--previous", "../old")
    assert "invalid-value" in line and checkout.report["findings"][0]["unit"] == "./staging"


@pytest.mark.parametrize(
    ("name", "spec", "found", "status"),
    [
        ("other/patch.yaml", "{}", "required-value", 1),
        ("app/web2.yaml", "{}", "unchecked-file", 1),
        ("app/more/web.yaml", "{}", "unchecked-file", 1),
        ("other/web.yaml", "{$patch: replace}", "unlisted-file?", 0),
    ],
)
def test_an_incomplete_file_below_a_kustomization_is_not_checked(tmp_path, name, spec, found, status):
    files = {"app/kustomization.yaml": "resources: [web.yaml]", "app/web.yaml": service()}
    names = "ab" if found == "unchecked-file" else "a"
    files[name] = "---\n".join(manifest("Service", one, f"spec: {spec}") for one in names)
    checkout = Checkout(tmp_path, files)
    assert [line.split()[1] for line in checkout.findings(".")] == [found]
    done = checkout.run(".")
    assert done.returncode == status
    assert ("unused patches and components: 1" in done.stderr) == (status == 0)


def test_a_base_that_is_invalid_alone_is_not_checked_until_it_is_excluded(tmp_path):
    files = {
        "base/kustomization.yaml": "resources: [web.yaml]",
        "base/web.yaml": deployment("{name: web}"),
        "live/kustomization.yaml": "resources: [../base]\npatches: [{path: image.yaml}]",
        "live/image.yaml": deployment(),
    }
    checkout = Checkout(tmp_path, files)
    done = checkout.run(".")
    assert done.returncode == 1 and "exclude ./base/kustomization.yaml" in done.stderr
    assert checkout.run(".", "--no-fail-on-unchecked").returncode == 0
    write(checkout.root, {".martlet.yaml": "exclude: [base/kustomization.yaml]"})
    assert checkout.findings(".") == []
    write(checkout.root, {"base/web.yaml": deployment("{name: web}", "minReadySeconds: -1")})
    assert checkout.findings(".") == ["base/web.yaml:10 invalid-value"]


def test_an_included_overlay_must_be_complete(tmp_path):
    files = overlays(deployment(), "patches: [{path: typo.yaml}]")
    files["staging/typo.yaml"] = deployment("{name: wbe, args: [a]}")
    files["live/image.yaml"] = deployment("{name: wbe, image: a}")
    [line] = Checkout(tmp_path, files).findings(".")
    assert line.endswith(" required-value")


def test_a_stray_document_is_an_error(tmp_path):
    checkout = Checkout(tmp_path, {"a.yaml": service() + "\n---\ndata: {a: b}"})
    for words in (["."], ["a.yaml", "--ignore-non-manifests"]):
        assert [line.split()[1] for line in checkout.findings(*words)] == ["not-a-manifest"]
    write(checkout.root, {"a.yaml": service() + "\n---\ndata: {a: c}"})
    assert checkout.diff().returncode != 0


@pytest.mark.parametrize("text", ["${NAME}", "${NAME/a/b}"])
def test_a_rejected_placeholder_is_not_checked(tmp_path, text):
    checkout = Checkout(tmp_path, {"a.yaml": service(f"a-{text}", "${PORT}"), ".martlet.yaml": "variables: {PORT: 80}"})
    assert checkout.findings(".") == ["a.yaml:4 placeholder"]
    assert checkout.report["skipped"] == 1
    assert checkout.findings(".", "--no-fail-on-unchecked") == ["a.yaml:4 placeholder?"]
    write(checkout.root, {"a.yaml": service("a", "${PORT}")})
    assert checkout.findings(".") == []


@pytest.mark.parametrize("lacks", ["git", "a repository"])
def test_without_git_ignored_files_are_checked(tmp_path, lacks):
    checkout = Checkout(tmp_path, {".gitignore": "out/", "a.yaml": service(), "out/a.yaml": service(port=-1)})
    done = checkout.run(".")
    assert done.returncode == 0 and "warning:" not in done.stderr
    options = {"path": ""} if lacks == "git" else {}
    if not options:
        (checkout.root / ".git").rename(tmp_path / "git")
    done = checkout.run(".", **options)
    assert done.returncode == 1 and "out/a.yaml:7" in done.stdout and ".gitignore has no effect" in done.stderr
    write(checkout.root, {".martlet.yaml": "exclude: [out/]"})
    assert checkout.run(".", **options).returncode == 0
