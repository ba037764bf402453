"""martlet diff shows the effect of every changed file, or lists the file as not compared.

The repositories and their changes are generated. Each file has its own word, which reaches a field of one object.
"""

import json
import random
import shutil

import pytest

from changes import OWN_SOURCE, custom, flux
from repositories import URL, Checkout, chart, git, manifest, needs_landlock, needs_renderers, write
from seeds import seeds

pytestmark = [needs_renderers, needs_landlock]


def config_map(name, **data):
    return manifest("ConfigMap", name, f"data: {json.dumps(data)}")


def plain(name):
    return {f"{name}/a.yaml": config_map(name, a="WORD"), f"{name}/deep/b.json": config_map(f"{name}-b", a="WORD")}


def kustomization(name):
    return {
        f"{name}/base/kustomization.yaml": "resources: [a.yaml]\ncommonAnnotations: {base: WORD}",
        f"{name}/base/a.yaml": config_map(name, a="WORD"),
        f"{name}/kustomization.yaml": "resources: [base]\npatches: [{path: b.yaml}]\ncommonAnnotations: {top: WORD}",
        f"{name}/b.yaml": config_map(name, b="WORD"),
        f"{name}/unlisted.yaml": config_map(f"{name}-b", a="WORD"),
    }


def helm_chart(name):
    template = config_map(name, a="WORD", b="{{ .Values.b }}", c="{{ .Values.c }}", d="{{ include `d` . }}")
    return {
        **chart(name, "b: WORD", a=template, off="{{ if .Values.on }}" + config_map("off", a="WORD") + "{{ end }}"),
        f"{name}/templates/_helpers.tpl": '{{ define "d" }}WORD{{ end }}',
        f"{name}/values-live.yaml": "c: WORD",
    }


def deployers(name, source):
    """The ways to deploy a directory, also those that martlet cannot render."""
    own = {"repoURL": URL, "path": name}
    helm = {"helm": {"valueFiles": ["values-live.yaml"]}} if source is helm_chart else {}
    template = {"metadata": {"name": name}, "spec": {"source": own | helm}}
    ways = [
        custom("Application", name, source=own | helm),
        custom("Application", name, source=own | helm | {"targetRevision": "v1"}),
        custom("Application", name, source=own | {"plugin": {"name": "other"}}),
        custom("ApplicationSet", name, generators=[{"list": {"elements": [{"a": "b"}]}}], template=template),
        custom("ApplicationSet", name, generators=[{"clusters": {}}], template=template),
    ]
    if source is helm_chart:
        spec = {"chart": name, "sourceRef": OWN_SOURCE, "valuesFiles": [f"{name}/values.yaml"]}
        return [*ways, custom("HelmRelease", name, chart={"spec": spec})]
    artifact = {"kind": "OCIRepository", "name": "a"}
    return [*ways, flux(name, name), flux(name, name, prune=False), flux(name, name, sourceRef=artifact)]


class Generated:
    def __init__(self, home, chance, has_deployments):
        self.chance = chance
        #: The word of each file that has one.
        self.words = {}
        files = {"cluster/source.yaml": custom("GitRepository", "own", url=URL)} if has_deployments else {}
        self.apps = {f"app{number}": chance.choice([plain, kustomization, helm_chart]) for number in range(3)}
        for name, source in self.apps.items():
            files |= {path: self.with_word(path, text) for path, text in source(name).items()}
            if has_deployments and chance.random() < 0.8:
                files[f"cluster/{name}.yaml"] = chance.choice(deployers(name, source))
        self.checkout = Checkout(home, files)
        self.root = self.checkout.root

    def with_word(self, path, text):
        word = f"w{self.chance.getrandbits(40):x}"
        if "WORD" in text:
            self.words[path] = word
        return text.replace("WORD", word)

    def change(self, app, has_deployments):
        """Changes an application. Returns the paths that must be accounted for."""
        paths = sorted(path for path in self.words if path.startswith(f"{app}/"))
        path = self.chance.choice(paths)
        if has_deployments and self.chance.random() < 0.4:
            (self.root / f"cluster/{app}.yaml").unlink(missing_ok=True)
            if self.chance.random() < 0.5:
                write(self.root, {f"cluster/{app}.yaml": self.chance.choice(deployers(app, self.apps[app]))})
        match self.chance.choice(["edit", "edit", "edit", "break", "delete", "add", "move"]):
            case "edit":
                word = self.words[path]
                write(self.root, {path: (self.root / path).read_text().replace(word, word + "x")})
            case "break":
                write(self.root, {path: (self.root / path).read_text() + "\n{{ end }}: ["})
            case "delete":
                (self.root / path).unlink()
            case "add":
                path = f"{app}/{self.chance.choice(['', '.hidden/', 'templates/'])}new.yaml"
                write(self.root, {path: self.with_word(path, config_map(f"{app}-new", a="WORD"))})
            case "move":
                shutil.move(self.root / app, self.root / f"moved-{app}")
                self.words |= {f"moved-{path}": self.words[path] for path in paths}
                return [*paths, *(f"moved-{path}" for path in paths)]
        return [path]


@pytest.mark.parametrize("has_deployments", [False, True])
@pytest.mark.parametrize("seed", seeds(range(1, 11)))
def test_every_changed_file_is_accounted_for(tmp_path, seed, has_deployments):
    chance = random.Random(f"{seed} {has_deployments}")
    generated = Generated(tmp_path, chance, has_deployments)
    apps = chance.sample(sorted(generated.apps), chance.randint(1, 3))
    changed = [path for app in apps for path in generated.change(app, has_deployments)]
    git(generated.root, "add", "--all")
    git(generated.root, "status", "--short")
    done = generated.checkout.diff("--output", "json")
    print(done.stdout, done.stderr)
    assert done.returncode in (1, 65)
    report = json.loads(done.stdout)
    listed = {one["file"].removeprefix("./") for one in report["notCompared"]}
    objects = [one for unit in report["units"] for one in unit["objects"]]
    for path in set(changed) - listed:
        own = [one for one in objects if one["file"].startswith(f"./{path.split('/')[0]}/")]
        # A removed object is shown without its fields.
        assert generated.words[path] in json.dumps(own) or any(one["change"] == "removed" for one in own), path


@pytest.mark.parametrize("name", ["web.bin", "web.pb", "web.pb.gz"])
def test_an_encoded_manifest_is_compared(tmp_path, name):
    checkout = Checkout(tmp_path, {"other.yaml": config_map("other")})
    for value in ("old", "new"):
        git(checkout.root, "commit", "--allow-empty", "-qma")
        source = config_map("web", a=value)
        assert checkout.run("-o", tmp_path / name, command="encode", stdin=source).returncode == 0
        shutil.move(tmp_path / name, checkout.root / name)
        git(checkout.root, "add", name)
    done = checkout.diff()
    assert done.returncode == 1 and '+   data.a: "new"' in done.stdout


def test_a_tracked_file_counts_although_a_pattern_ignores_it(tmp_path):
    checkout = Checkout(tmp_path, {".gitignore": "*.jsonnet"})
    write(checkout.root, {"lib/a.jsonnet": "{}", "lib/b.jsonnet": "{}"})
    git(checkout.root, "add", "--force", "lib/a.jsonnet")
    done = checkout.diff()
    assert done.returncode == 1 and "a.jsonnet" in done.stdout and "b.jsonnet" not in done.stdout


def test_two_directories_of_one_repository_are_compared(tmp_path):
    frozen = "immutable: true"
    checkout = Checkout(tmp_path, {f"{name}/a.yaml": config_map("a", a=name) + frozen for name in ("old", "new")})
    for done in (checkout.diff("new", "--previous", "old"), checkout.run("new", "--previous", "old")):
        assert done.returncode == 1 and "immutable" in done.stdout
