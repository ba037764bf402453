"""Compares martlet diff with the full outputs of Helm and kustomize, for generated repositories with one changed file.

Each kind of deployment has a function that returns its files, and a function that renders them without Martlet.
Both take their texts from `words`, in which each key belongs to one file.
"""

import collections
import json
import random
import subprocess

import pytest
import yaml

from changes import OWN_SOURCE, Change, custom, deployment, flux, publish
from repositories import RENDERERS, URL, chart, manifest, needs_landlock, needs_renderers, serving, write
from seeds import seeds

pytestmark = [needs_renderers, needs_landlock]


def config_map(name, **data):
    return manifest("ConfigMap", name, f"data: {json.dumps(data)}")


def patch(key, value):
    return {
        "target": {"kind": "ConfigMap"},
        "patch": json.dumps([{"op": "add", "path": f"/data/{key}", "value": value}]),
    }


def web_chart(directory, text, default):
    data = {key: f"{{{{ .Values.{key} }}}}" for key in "abc"}
    return chart(
        directory,
        json.dumps(dict.fromkeys("abc", default) | {"password": "none"}),
        map=config_map("{{ .Release.Name }}", text=text, url="db://{{ .Values.password }}@{{ .Values.a }}", **data),
        secret=manifest("Secret", "{{ .Release.Name }}", "data: {key: {{ b64enc .Values.password }} }"),
    )


def run(root, program, *words):
    return subprocess.check_output([RENDERERS / program, *words], cwd=root, env={"HOME": root}, text=True)


def kustomize(root, **fields):
    write(root, {"judge/kustomization.yaml": json.dumps(fields)})
    return run(root, "kustomize", "build", "judge", "--load-restrictor=LoadRestrictionsNone")


def flux_kustomization(words, chance, url):
    fields = {"patches": [patch("patched", words["patch"])], "components": ["../part"], "namePrefix": "a-"}
    fields = {key: value for key, value in fields.items() if chance.random() < 0.8}
    variables = {"substitute": {"A": words["inline"]}, "substituteFrom": [{"kind": "ConfigMap", "name": "variables"}]}
    files = {
        "cluster/shop.yaml": flux("shop", "./shop", targetNamespace="shop", postBuild=variables, **fields),
        "cluster/variables.yaml": config_map("variables", A=words["overridden"], B=words["variable"]),
        "shop/deep/map.yaml": config_map("shop", a="${A}", b="${B}", c="${C:=unset}", d=words["resource"]),
        "part/kustomization.yaml": json.dumps({"kind": "Component", "patches": [patch("part", words["component"])]}),
    }
    if chance.random() < 0.5:
        files["shop/kustomization.yaml"] = "resources: [deep/map.yaml]"

    def render(root):
        text = kustomize(root, resources=["../shop/deep/map.yaml"], namespace="shop", **fields)
        return text.replace("${A}", words["inline"]).replace("${B}", words["variable"]).replace("${C:=unset}", "unset")

    return files, render


def helm_release(words, chance, url):
    is_remote = chance.random() < 0.5
    source = {"kind": "HelmRepository", "name": "site"} if is_remote else OWN_SOURCE
    values = {"a": words["inline"], "password": words["password"]}
    patches = [patch("patched", words["patch"])]
    files = {
        **web_chart("web", words["template"], words["default"]),
        "sources/site.yaml": custom("HelmRepository", "site", url=url),
        "cluster/release.yaml": flux("release", "release"),
        "release/values.yaml": config_map("values", **{"values.yaml": f"b: {words['from']}"}),
        "release/web.yaml": custom(
            "HelmRelease",
            "front",
            chart={"spec": {"chart": "web", "version": "1.0.0", "sourceRef": source}},
            values=values,
            valuesFrom=[{"kind": "ConfigMap", "name": "values"}],
            postRenderers=[{"kustomize": {"patches": patches}}],
        ),
    }

    def render(root):
        flags = [f"--set={key}={value}" for key, value in {**values, "b": words["from"]}.items()]
        place = "../site/web-1.0.0.tgz" if is_remote else "./web"
        write(root, {"judge/all.yaml": run(root, "helm", "template", "front", place, *flags)})
        return kustomize(root, resources=["all.yaml"], patches=patches)

    return files, render


def argo_kustomization(words, chance, url):
    options = {"images": [f"web:{words['image']}"], "nameSuffix": "-b", "commonAnnotations": {"a": words["note"]}}
    files = {
        "cluster/base.yaml": custom(
            "Application", "base", source={"repoURL": URL, "path": "base", "kustomize": options}
        ),
        "base/kustomization.yaml": "resources: [web.yaml]\nconfigMapGenerator: [{name: generated, envs: [settings]}]",
        "base/settings": f"A={words['setting']}",
        "base/web.yaml": deployment(f"{{name: web, image: web}}, {{name: log, image: 'log:{words['log']}'}}"),
        "test/kustomization.yaml": "resources: [../base]\nimages: [{name: log, newTag: test}]",
    }
    fields = {**options, "images": [{"name": "web", "newTag": words["image"]}]}
    return files, lambda root: kustomize(root, resources=["../base"], **fields)


def application_set(words, chance, url):
    is_go, is_list = chance.random() < 0.5, chance.random() < 0.7
    name = "{{ .name }}" if is_go else "{{name}}"
    generator = {"list": {"elements": [{"name": "live"}]}} if is_list else {"clusters": {}}
    source = {"repoURL": URL, "path": "store", "helm": {"valueFiles": [f"/environments/{name}.yaml"]}}
    template = {"metadata": {"name": name}, "spec": {"source": source}}
    override = {"helm": {"parameters": [{"name": "b", "value": words["override"]}]}}
    files = {
        **web_chart("store", words["template"], words["default"]),
        "store/.argocd-source-live.yaml": json.dumps(override),
        "environments/live.yaml": f"a: {words['value']}\npassword: {words['password']}",
        "cluster/set.yaml": custom(
            "ApplicationSet", "set", goTemplate=is_go, generators=[generator], template=template
        ),
    }
    flags = ["--values=environments/live.yaml", f"--set=b={words['override']}"]
    return files, lambda root: run(root, "helm", "template", "live", "./store", *flags)


KINDS = [flux_kustomization, helm_release, argo_kustomization, application_set]


def leaves(value):
    if isinstance(value, dict | list):
        return {leaf for item in (value.values() if isinstance(value, dict) else value) for leaf in leaves(item)}
    return {value}


@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.parametrize("seed", seeds(range(1, 3)))
def test_a_change_is_shown_or_its_file_is_named(tmp_path, seed, kind):
    chance = random.Random(f"{seed} {kind.__name__}")
    publish(tmp_path / "site", {"1.0.0": web_chart("web", "remote", "default")})

    def new_words():
        return collections.defaultdict(lambda: f"w{chance.getrandbits(40):x}")

    with serving(tmp_path / "site") as (url, _):
        words = new_words()
        old, render_old = kind(words, random.Random(seed), url)
        new, render_new = kind({**words, chance.choice(sorted(words)): "changed"}, random.Random(seed), url)
        others, _ = chance.choice([other for other in KINDS if other != kind])(new_words(), chance, url)
        if chance.random() < 0.5:
            others["cluster/sync/sync.yaml"] = flux("cluster", "./cluster")
        change = Change(tmp_path, {**others, **old}, new)
        done = change.diff("--allow-network", "--output", "json")
    outputs = []
    for name, files, render in (("before", old, render_old), ("after", new, render_new)):
        write(tmp_path / name, files)
        outputs.append(list(yaml.safe_load_all(render(tmp_path / name))))
    print(done.stdout, done.stderr)
    assert done.returncode in ((0, 1) if outputs[0] == outputs[1] else (1,))
    change.report = json.loads(done.stdout)
    if '"clusters"' in old.get("cluster/set.yaml", ""):
        assert {"cluster/set.yaml", *(name for name in old if old[name] != new[name])} & set(change.uncompared())
        return
    shown = {(one["kind"], one["name"]): one["fields"] for unit in change.report["units"] for one in unit["objects"]}
    for before, after in zip(*outputs, strict=True):
        fields = shown.get((after["kind"], after["metadata"]["name"]), [])
        assert bool(fields) == (before != after)
        if after["kind"] == "Secret":
            assert all(field["hidden"] and "new" not in field for field in fields)
        else:
            assert leaves(after) - leaves(before) <= leaves(fields)
