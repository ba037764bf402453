"""martlet diff and martlet validate print values only if git has them in plain text, and never those of a Secret."""

import json
import os

import pytest

from changes import CLAIM, OWN_SOURCE, archive, custom, deployment
from plane import BIN
from repositories import (
    REMOTE,
    URL,
    Checkout,
    Repository,
    boat,
    chart,
    git,
    manifest,
    needs_landlock,
    needs_renderers,
    service,
    write,
)

pytestmark = [needs_renderers, needs_landlock]


def copy(expression):
    """An object that has a value in a field that changes, and in a field that is invalid."""
    return manifest("ConfigMap", "a", f"  labels: {{a: '_{expression}'}}\ndata: {{a: 'old {expression}'}}")


FILTER = '[filter "crypt"]\nclean = tr A-Z N-ZA-M\nsmudge = tr A-Z N-ZA-M\n'
FROM_VALUES = chart("web", "key: none", a=copy("{{ .Values.key }}"), claim=CLAIM)
#: Each has the file that git must track, and the other files.
ORIGINS = {
    "values in the settings": (
        {"private/key.yaml": "key: PLANTED"},
        {**FROM_VALUES, ".martlet.yaml": "charts: [{path: web, values: [private/key.yaml]}]"},
    ),
    "default values": ({"web/values.yaml": "key: PLANTED"}, FROM_VALUES),
    "a file of a chart": ({"web/key": "PLANTED"}, chart("web", a=copy('{{ .Files.Get "key" }}'), claim=CLAIM)),
    "a local dependency": (
        {"lib/values.yaml": "key: PLANTED"},
        {
            **chart("web", a=copy("{{ .Values.lib.key }}"), claim=CLAIM),
            "web/Chart.yaml": "apiVersion: v2\nname: web\nversion: 1.0.0\n"
            "dependencies: [{name: lib, version: 1.0.0, repository: 'file://../lib'}]",
            "lib/Chart.yaml": "apiVersion: v2\nname: lib\nversion: 1.0.0",
        },
    ),
    "values of an Application": (
        {"key.yaml": "key: PLANTED"},
        {
            **FROM_VALUES,
            "a/a.yaml": custom(
                "Application", "a", source={"repoURL": URL, "path": "web", "helm": {"valueFiles": ["/key.yaml"]}}
            ),
        },
    ),
    "a patch of a base": (
        {"base/patch.yaml": manifest("ConfigMap", "a", "  labels: {a: _PLANTED}\ndata: {b: PLANTED}")},
        {
            "base/kustomization.yaml": "resources: [a.yaml]\npatches: [{path: patch.yaml}]",
            "base/a.yaml": copy(""),
            "live/kustomization.yaml": "resources: [../base]",
        },
    ),
}


def outputs(checkout, *words):
    """Changes a field, and returns the outputs of both commands."""
    [file] = (path for path in checkout.root.rglob("a.yaml") if "'old " in path.read_text())
    file.write_text(file.read_text().replace("'old ", "'new "))
    git(checkout.root, "add", file)
    earlier = words if "--previous" in words else ()
    return checkout.diff(*words), checkout.run(".", *earlier, "--no-fail-on-unchecked")


@pytest.mark.parametrize("state", ["tracked", "ignored", "encrypted", "ignored in a worktree", "written by a script"])
@pytest.mark.parametrize("origin", ORIGINS)
def test_values_are_printed_only_if_git_has_all_inputs(tmp_path, origin, state):
    private, files = ORIGINS[origin]
    [name] = private
    rule = {
        "tracked": {},
        "encrypted": {".gitattributes": f"/{name} filter=crypt", ".git/config": REMOTE + FILTER},
        "written by a script": {name: private[name].replace("PLANTED", "unset")},
    }
    checkout = Checkout(tmp_path, files | private | rule.get(state, {".gitignore": f"/{name}\nprivate/"}))
    write(checkout.root, private)
    words = ()
    if "worktree" in state:
        git(checkout.root, "worktree", "add", "-q", "../old")
        words = ("--previous", "../old")
    diff, validate = outputs(checkout, *words)
    assert (diff.returncode, validate.returncode) == (1, 1)
    assert "0 added, 1 changed, 0 removed" in diff.stderr and "previous version" not in diff.stdout, diff.stdout
    assert "data.a" in diff.stdout and "metadata.labels" in validate.stdout and "--previous" not in validate.stderr
    for done in (diff, validate):
        assert ("PLANTED" in done.stdout + done.stderr) == (state == "tracked")
        assert (f"git does not have the content of {name}" in done.stderr) == (state != "tracked")
    assert "PLANTED" in checkout.diff(*words, "--show-values").stdout


@pytest.mark.parametrize("patterns", [".gitignore", ".git/info/exclude"])
def test_a_manifest_that_only_this_version_ignores_is_no_change(tmp_path, patterns):
    checkout = Checkout(tmp_path, {"web.yaml": service()})
    write(checkout.root, {patterns: "local.yaml", "local.yaml": CLAIM})
    assert checkout.diff().returncode == 0


def test_plain_files_are_hidden_one_by_one(tmp_path):
    checkout = Checkout(tmp_path, {"a.yaml": copy("SHOWN")})
    write(checkout.root, {"b.yaml": copy("PLANTED").replace("name: a", "name: b")})
    for done in outputs(checkout):
        assert "SHOWN" in done.stdout and "PLANTED" not in done.stdout
    assert "PLANTED" not in checkout.run("-", stdin=copy("PLANTED")).stdout
    assert "PLANTED" in checkout.run("-", "--show-values", stdin=copy("PLANTED")).stdout


@pytest.mark.parametrize("state", ["plain", "sops", "whole", "filter", "--skip-worktree", "--assume-unchanged"])
def test_an_edit_of_a_plain_manifest_is_hidden_since_it_may_be_a_decryption(tmp_path, state):
    files = {"a.yaml": {"sops": copy("ENC[AES256_GCM,data:x]"), "whole": "a: Zm9v"}.get(state, copy("unset"))}
    if state == "filter":
        files[".gitattributes"] = "a.yaml filter=strip"
    checkout = Checkout(tmp_path, files)
    if state.startswith("--"):
        git(checkout.root, "update-index", state, "a.yaml")
    write(checkout.root, {"a.yaml": copy("PLANTED")})
    for done in (checkout.diff(), checkout.run(".")):
        assert "ConfigMap" in done.stdout and "PLANTED" not in done.stdout + done.stderr


@pytest.mark.parametrize("hash_name", ["sha1", "sha256"])
def test_an_edit_is_printed_once_it_is_staged(tmp_path, hash_name):
    text = copy("SHOWN").replace("\n", "\r\n")
    repository = Repository(tmp_path, {".gitattributes": "* text eol=crlf", "a.yaml": text})
    (repository.root / ".git/HEAD").unlink()
    git(repository.root, "init", "-q", f"--object-format={hash_name}")
    repository.flags = {}
    done = repository.run(".", path=os.environ["PATH"])
    assert "SHOWN" not in done.stdout and "`git add`" in done.stderr and "--show-values" in done.stderr
    git(repository.root, "add", ".")
    assert "SHOWN" in repository.run(".", path=os.environ["PATH"]).stdout


def test_a_hook_sees_what_will_be_committed(tmp_path):
    checkout = Checkout(tmp_path, {"a.yaml": service()})
    hook = f"#!/bin/sh\n{BIN}/martlet-wire validate --changed a.yaml > {tmp_path}/output\nexit 0"
    write(checkout.root, {"a.yaml": copy("SHOWN"), ".git/hooks/pre-commit": hook})
    (checkout.root / ".git/hooks/pre-commit").chmod(0o755)
    git(checkout.root, "commit", "--all", "-qma")
    assert "SHOWN" in (tmp_path / "output").read_text()


def test_validate_runs_nothing_that_a_repository_configures(tmp_path):
    checkout = Checkout(tmp_path, {".gitattributes": "* filter=a", "a.yaml": service()})
    for key in ("core.fsmonitor", "filter.a.clean", "filter.a.smudge"):
        git(checkout.root, "config", key, f"touch {tmp_path}/ran #")
    write(checkout.root, {"a.yaml": service(port=-1), "sub/b.yaml": service()})
    assert checkout.run(".", "sub").returncode == 1 and not (tmp_path / "ran").exists()


def test_validate_does_not_fetch_what_a_partial_clone_lacks(tmp_path):
    checkout = Checkout(tmp_path, {"a.yaml": service(), "sub/b.yaml": service(port=-1)})
    origin = checkout.root.rename(tmp_path / "origin")
    git(origin, "config", "uploadpack.allowFilter", "true")
    git(tmp_path, "clone", "-q", "--filter=blob:none", "--sparse", origin.as_uri(), checkout.root)
    git(checkout.root, "config", "remote.origin.uploadpack", f"touch {tmp_path}/ran #")
    assert checkout.run(".").returncode == 0 and not (tmp_path / "ran").exists()


def test_diff_runs_no_hook_monitor_or_clean_filter(tmp_path):
    checkout = Checkout(tmp_path, {".gitattributes": "* filter=a", "a.yaml": service()})
    for key in ("core.fsmonitor", "filter.a.clean"):
        git(checkout.root, "config", key, f"touch {tmp_path}/ran #")
    for name in ("post-checkout", "post-index-change"):
        write(checkout.root, {f".git/hooks/{name}": f"#!/bin/sh\ntouch {tmp_path}/ran"})
        (checkout.root / ".git/hooks" / name).chmod(0o755)
    write(checkout.root, {"a.yaml": service(port=81)})
    assert "1 changed" in checkout.diff().stderr and not (tmp_path / "ran").exists()


def test_a_token_that_a_script_has_written_into_a_remote_base_is_hidden(tmp_path):
    listing = "resources: [a.yaml, 'https://example.invalid/a.yaml?token=%s']"
    checkout = Checkout(tmp_path, {"kustomization.yaml": listing % "unset", "a.yaml": service()})
    write(checkout.root, {"kustomization.yaml": listing % "PLANTED"})
    for done in (checkout.diff(), checkout.run(".")):
        assert "--allow-network" in done.stdout and "PLANTED" not in done.stdout + done.stderr


def test_an_untracked_earlier_version_is_hidden(tmp_path):
    write(tmp_path / "old", {"a.yaml": deployment(app="PLANTED")})
    checkout = Checkout(tmp_path, {"a.yaml": deployment()})
    for done in (checkout.diff("--previous", "../old"), checkout.run(".", "--previous", "../old")):
        assert done.returncode == 1 and "spec.selector" in done.stdout and "PLANTED" not in done.stdout


def test_the_message_of_helm_is_hidden_with_its_values(tmp_path):
    files = {**chart("web", "key: PLANTED", a="{{ fail .Values.key }}"), ".gitignore": "values.yaml"}
    done = Checkout(tmp_path, files).run(".")
    assert done.returncode == 1 and "PLANTED" not in done.stdout + done.stderr


def test_the_output_of_a_plugin_is_hidden(tmp_path):
    files = {
        "kustomization.yaml": "generators: [generator.yaml]",
        "generator.yaml": boat(rest="  annotations: {config.kubernetes.io/function: 'exec: {path: ./generate}'}"),
        "generate": f'#!/bin/sh\necho "{copy("PLANTED")}"',
    }
    checkout = Checkout(tmp_path, files)
    (checkout.root / "generate").chmod(0o755)
    done = checkout.run(".", "--allow-plugins")
    assert "metadata.labels" in done.stdout and "PLANTED" not in done.stdout and "a plugin" in done.stderr


def test_downloads_and_unused_files_hide_nothing(tmp_path):
    files = {
        "shop/Chart.yaml": "apiVersion: v2\nname: shop\nversion: 1.0.0\n"
        "dependencies: [{name: web, repository: 'https://example.invalid', version: 1.0.0}]",
        "shop/values.yaml": "web: {port: 81}",
        "shop/charts/web-1.0.0.tgz": archive(chart("web")),
        **chart("other"),
        "other/local.yaml": "port: 1",
        ".gitignore": "charts/\nlocal.yaml",
    }
    checkout = Checkout(tmp_path, files)
    write(checkout.root, {"shop/values.yaml": "web: {port: 82}", "other/values.yaml": "port: 83"})
    git(checkout.root, "add", ".")
    done = checkout.diff()
    assert "0 added, 2 changed, 0 removed" in done.stderr and "hidden" not in done.stdout + done.stderr


def test_a_word_that_a_secret_has_too_is_shown(tmp_path):
    secret = manifest("Secret", "a", "stringData: {user: postgres, password: PLANTED%d}")
    checkout = Checkout(tmp_path, {"a.yaml": secret % 1, "b.yaml": deployment("{name: a, image: 'postgres:16'}")})
    write(checkout.root, {"a.yaml": secret % 2, "b.yaml": deployment("{name: a, image: 'postgres:17'}")})
    git(checkout.root, "add", ".")
    output = checkout.diff().stdout
    assert "postgres:17" in output and "data.password: (hidden)" in output and "PLANTED" not in output


def test_the_values_that_a_release_takes_from_a_secret_are_always_hidden(tmp_path):
    source = {"chart": "web", "sourceRef": OWN_SOURCE}
    spec = {"chart": {"spec": source}, "valuesFrom": [{"kind": "Secret", "name": "a"}]}
    files = {
        **chart("web", a=copy("{{ trunc 5 .Values.key }}")),
        "b.yaml": custom("HelmRelease", "web", **spec),
        "c.yaml": manifest("Secret", "a", "stringData: {values.yaml: 'key: PLANTED'}"),
    }
    checkout = Checkout(tmp_path, files)
    for done in (*outputs(checkout, "--show-values"), checkout.run(".", "--show-values")):
        assert "(hidden)" in done.stdout and "PLANT" not in done.stdout + done.stderr


BROKEN_VALUES = ["*PLANTED", "!!int PLANTED", "{{PLANTED}}", "[PLANTED]", "PLANTED\n  b: .inf", "a: PLANTED"]
BROKEN_SECRETS = [
    *(manifest("Secret", "a", f"stringData:\n  a: {value}") for value in BROKEN_VALUES),
    manifest("Secret", "a", "data: {a: PLANTED!}"),
    manifest("Secret", "a", "stringData: {a:PLANTED}"),
    manifest("Secret", "a", "stringData: a=PLANTED"),
    manifest("Secret", "a", "type: kubernetes.io/dockerconfigjson\nstringData: {.dockerconfigjson: PLANTED}"),
    manifest("Secrte", "a", "data: {a: PLANTED}"),
    manifest("Secret", "a", "data: {a: [PLANTED]}") + manifest("ConfigMap", "a"),
    manifest("Secret", "a", "stringData: {a: b}") + "--- PLANTED",
]


def test_a_broken_secret_is_hidden(tmp_path):
    files = {
        "literal/kustomization.yaml": "secretGenerator: [{name: a, literals: [PLANTED]}]",
        "patch/kustomization.yaml": json.dumps({"patches": [{"patch": "kind: Secret\nstringData: {a: PLANTED}"}]}),
    }
    for number, text in enumerate(BROKEN_SECRETS):
        files |= {
            f"plain{number}/a.yaml": text,
            f"kustomized{number}/a.yaml": text,
            f"kustomized{number}/kustomization.yaml": "resources: [a.yaml]",
            **(chart(f"chart{number}", a=text) if "{{" not in text else {}),
        }
    checkout = Checkout(tmp_path, {"other.yaml": service()})
    write(checkout.root, files)
    git(checkout.root, "add", ".")
    for done in (checkout.diff("--show-values"), checkout.run(".", "--show-values", "--json")):
        assert all(f"plain{number}/a.yaml" in done.stdout for number in range(len(BROKEN_SECRETS)))
        assert "PLANTED" not in done.stdout + done.stderr and "UExBTlRFR" not in done.stdout
