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
        (deployment(spec="replicas: -1"), "", ["base/web.yaml:10 invalid-value?"]),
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


def test_an_unused_patch_below_a_kustomization_is_only_a_warning(tmp_path):
    patch = manifest("Deployment", "other", "spec: {template: {spec: {containers: [{name: a}]}}}", "apps/v1")
    files = {"a/kustomization.yaml": "resources: [web.yaml]", "a/web.yaml": service(), "a/policy/Always.yaml": patch}
    checkout = Checkout(tmp_path, files)
    assert checkout.findings(".") == ["a/policy/Always.yaml:1 unlisted-file?"]
    write(checkout.root, {"b/web.yaml": patch})
    assert "b/web.yaml:5 required-value" in checkout.findings(".")
