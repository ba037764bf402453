"""`kustomize build` and `helm template` judge martlet validate on samples with one generated mistake each."""

import json
import random
import subprocess

import pytest
import yaml

from changes import flux
from repositories import RENDERERS, Repository, chart, manifest, needs_renderers, service, write
from seeds import are_all, seeds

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
KUSTOMIZATION = {
    "top/kustomization.yaml": "resources:\n- ../base\ncomponents:\n- ../part\npatches:\n- path: patch.yaml\n"
    "configMapGenerator:\n- name: settings\n  envs:\n  - settings.env\n",
    "top/patch.yaml": manifest("Deployment", "web", "spec:\n  replicas: 2", "apps/v1"),
    "top/settings.env": "MODE=fast\n",
    "base/kustomization.yaml": "resources:\n- web.yaml\n- service.yaml\n",
    "base/web.yaml": DEPLOYMENT,
    "base/service.yaml": service(),
    "part/kustomization.yaml": "apiVersion: kustomize.config.k8s.io/v1alpha1\nkind: Component\nnamePrefix: a-\n",
}
CHART = {
    **chart(
        "top",
        "service:\n  name: web\n  port: 80\n",
        service="{{- if .Values.service }}\n"
        + service('{{ include "name" . }}', "{{ .Values.service.port }}")
        + "{{- end }}\n",
    ),
    "top/templates/_name.tpl": '{{- define "name" -}}\n{{ required "set it" .Values.service.name }}\n{{- end }}\n',
    "top/live.yaml": "service:\n  port: 8000\n",
}
LINE_MISTAKES = {
    "delete": lambda line: "",
    "repeat": lambda line: line + line,
    "indent": lambda line: " " + line,
    "tab": lambda line: "\t" + line,
    "misspell": lambda line: line.replace("e", "x", 1),
    "bracket": lambda line: line.rstrip("\n") + (" {{\n" if "{{" in line else " [\n"),
}
# These rules say that a unit does not build.
BUILD_RULES = {"build-failed", "missing-path", "outside-file"}


def mutants(sample):
    """Yields the name of a mistake, its file, and all files."""
    for file, text in sample.items():
        lines = text.splitlines(keepends=True)
        for number, line in enumerate(lines):
            for name, change in LINE_MISTAKES.items():
                if change(line) != line:
                    changed = "".join([*lines[:number], change(line), *lines[number + 1 :]])
                    yield f"{name} {file}:{number + 1}", file, {**sample, file: changed}
        yield f"empty {file}", file, {**sample, file: ""}
        yield f"list {file}", file, {**sample, file: "- a\n"}
        # Without these, there is no unit, or no release.
        if file not in ("top/Chart.yaml", "top/kustomization.yaml", "top/live.yaml"):
            yield f"remove {file}", file, {name: text for name, text in sample.items() if name != file}
        name = file.split("/")[-1]
        for user in (user for user in sample if f" {name}\n" in sample[user]):
            files = {other: text for other, text in sample.items() if other != file}
            yield f"move {file}", user, {**files, name: text, user: sample[user].replace(f" {name}\n", f" ../{name}\n")}


def is_yaml(text):
    try:
        return list(yaml.safe_load_all(text)) is not None
    except yaml.YAMLError:
        return False


@pytest.mark.parametrize(
    "sample, command",
    [
        (KUSTOMIZATION, ["kustomize", "build", "top"]),
        (CHART, ["helm", "template", "release", "top", "--values", "top/live.yaml"]),
    ],
    ids=["kustomize", "helm"],
)
@pytest.mark.parametrize("seed", seeds([1]))
def test_validate_fails_exactly_when_the_tool_does(tmp_path, sample, command, seed):
    cases = list(mutants(sample))
    if not are_all():
        of_lines = [case for case in cases if case[0].split()[0] in LINE_MISTAKES]
        cases = [case for case in cases if case not in of_lines] + random.Random(seed).sample(of_lines, 25)
    cases.append(("nothing", "", sample))
    repository = Repository(
        tmp_path,
        {f"m{number}/{name}": text for number, (_, _, files) in enumerate(cases) for name, text in files.items()},
    )
    if sample is CHART:
        write(repository.root, {".martlet.yaml": "charts: [{path: m*/top, values: m*/top/live.yaml}]"})
    # What the tool builds must still be valid, which its output decides without any rendering.
    built = {}
    for number in range(len(cases)):
        done = subprocess.run(
            [RENDERERS / command[0], *command[1:]],
            cwd=repository.root / f"m{number}",
            capture_output=True,
            text=True,
            env={"HOME": tmp_path},
        )
        built[number] = done.returncode == 0
        if built[number]:
            write(tmp_path / "output", {f"m{number}/all.yaml": done.stdout})
    assert 0 < sum(built.values()) < len(cases)

    def errors(path):
        found = {number: [] for number in built}
        for one in json.loads(repository.run(path, "--json").stdout)["findings"]:
            if one["severity"] == "error":
                found[int(one["file"].removeprefix(f"{path}/m").split("/")[0])].append(one)
        return found

    rendered, piped, disagreements = errors("."), errors("../output"), []
    for number, (mistake, file, files) in enumerate(cases):
        # A kustomization that the top one no longer includes is a unit of its own.
        found = [one for one in rendered[number] if "/top" in one.get("unit", "/top")]
        if built[number]:
            agrees = bool(found) == bool(piped[number]) and not any(one["rule"] in BUILD_RULES for one in found)
        else:
            # A valid file may contradict another one, and either is then at fault.
            is_alone_at_fault = (
                file not in files or mistake.startswith("move") or "{{" not in sample[file] and not is_yaml(files[file])
            )
            name = file if file.endswith("kustomization.yaml") and file in files else file.split("/")[-1]
            if file not in files and "{{" in sample[file] or file == "top/values.yaml" and file not in files:
                is_alone_at_fault = False
            agrees = bool(found) and (
                not is_alone_at_fault or any(name in one["file"] + one["message"] for one in found)
            )
        if not agrees:
            disagreements.append(f"{mistake}: built={built[number]} {[(one['file'], one['message']) for one in found]}")
    assert not disagreements, "\n".join(disagreements)


def test_an_incomplete_resource_is_named(tmp_path):
    files = {
        "kustomization.yaml": "resources: [a.yaml]",
        "a.yaml": service() + "---\nkind: Secret\nmetadata: {name: a}",
    }
    assert Repository(tmp_path, files).findings(".") == ["a.yaml:10 not-a-manifest"]


@pytest.mark.parametrize(
    "other, is_allowed",
    [
        (flux("a", "./web"), True),
        (flux("a", "./cluster"), False),
        (
            manifest(
                "ConfigMap", "argocd-cm", "data: {kustomize.buildOptions: --load-restrictor LoadRestrictionsNone}"
            ),
            True,
        ),
    ],
)
def test_flux_and_a_flag_allow_a_file_outside_the_kustomization(tmp_path, other, is_allowed):
    files = {"web/kustomization.yaml": "resources: [../a.yaml]", "a.yaml": service(), "cluster/other.yaml": other}
    repository = Repository(tmp_path, files)
    for path in (".", "web"):
        assert ("web/kustomization.yaml:1 outside-file" not in repository.findings(path)) == is_allowed
