"""Two versions of a repository, and objects of Flux and Argo CD, for the tests of martlet diff."""

import io
import json
import os
import tarfile

from repositories import RENDERERS, Repository, manifest, own_source, write

OWN_SOURCE = {"kind": "GitRepository", "name": "own"}
VERSIONS = {
    "Application": "argoproj.io/v1alpha1",
    "ApplicationSet": "argoproj.io/v1alpha1",
    "HelmRelease": "helm.toolkit.fluxcd.io/v2",
    "Kustomization": "kustomize.toolkit.fluxcd.io/v1",
}


def custom(kind, name, **spec):
    """An object of Flux or Argo CD that has its spec at line 5."""
    return manifest(kind, name, f"spec: {json.dumps(spec)}", VERSIONS.get(kind, "source.toolkit.fluxcd.io/v1"))


def flux(name, path, **spec):
    return custom("Kustomization", name, **{"sourceRef": OWN_SOURCE, "path": path, "prune": True, **spec})


def archive(files):
    content = io.BytesIO()
    with tarfile.open(fileobj=content, mode="w:gz") as tar:
        for name, text in files.items():
            member = tarfile.TarInfo(name)
            member.size = len(text.encode())
            tar.addfile(member, io.BytesIO(text.encode()))
    return content.getvalue()


def publish(site, versions):
    """Writes a Helm repository with the files of the chart `web` in each version."""
    entries = []
    for version, files in versions.items():
        entry = {"apiVersion": "v2", "name": "web", "version": version}
        write(site, {f"web-{version}.tgz": archive({**files, "web/Chart.yaml": json.dumps(entry)})})
        entries.append({**entry, "urls": [f"web-{version}.tgz"]})
    write(site, {"index.yaml": json.dumps({"apiVersion": "v1", "entries": {"web": entries}})})


def deployment(container="{name: web, image: 'web:1'}", spec="", app="web", kind="Deployment", name="web"):
    return manifest(
        kind,
        name,
        f"""\
spec:
  selector: {{matchLabels: {{app: {app}}}}}
  template:
    metadata: {{labels: {{app: {app}}}}}
    spec: {{containers: [{container}]}}
  {spec}""",
        "apps/v1",
    )


CLAIM = manifest(
    "PersistentVolumeClaim", "data", "spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}"
)


class Change(Repository):
    """A repository with its earlier version in ../old. A file with the text None is removed."""

    def __init__(self, home, old, edits):
        old = own_source(old | edits) | old
        write(home / "old", old)
        super().__init__(home, {name: text for name, text in {**old, **edits}.items() if text is not None})

    def diff(self, *words):
        earlier = [] if {"--base", "--previous"} & set(words) else ["--previous", "../old"]
        return self.run(*words, *earlier, program="martlet", command="diff", path=f"{RENDERERS}:{os.environ['PATH']}")

    def objects(self, *words, status=1):
        """Returns lines such as `changed Deployment web: spec.replicas !restart`, without an added object's fields."""
        done = self.diff(*words, "--output", "json")
        assert done.returncode == status, done.stdout + done.stderr
        self.report = json.loads(done.stdout)
        return sorted(
            " ".join(
                [
                    one["change"],
                    one["kind"],
                    one["name"] + ":",
                    *(field["path"] for field in one["fields"] if one["change"] != "added"),
                    *sorted({"!" + mark["mark"] for mark in one["marks"]}),
                ]
            )
            for unit in self.report["units"]
            for one in unit["objects"]
        )

    def uncompared(self):
        return sorted({one["file"].removeprefix("./") for one in self.report["notCompared"]})

    def new_values(self):
        objects = [one for unit in self.report["units"] for one in unit["objects"]]
        return {field["path"]: field.get("new") for one in objects for field in one["fields"]}
