"""Reads the API from a source tree of kubernetes/kubernetes or kubernetes/api."""

import json
import pathlib
import re

from .source import Entries, Messages, SourceError, messages, not_found, read, required

STAGING = "staging/src/k8s.io"
API = f"{STAGING}/api"
#: The packages outside kubernetes/api, by the first part of their names in proto/kubernetes.
OTHER_PACKAGES = {
    "apiextensions": "apiextensions-apiserver/pkg/apis/apiextensions",
    "apiregistration": "kube-aggregator/pkg/apis/apiregistration",
    "intstr": "apimachinery/pkg/util/intstr",
    "meta": "apimachinery/pkg/apis/meta",
    "metrics": "metrics/pkg/apis/metrics",
    "quantity": "apimachinery/pkg/api/resource",
    "runtime": "apimachinery/pkg/runtime",
}


class Tree:
    def __init__(self, root: pathlib.Path) -> None:
        self.root = root
        #: False for kubernetes/api.
        self.is_full = (root / API).is_dir()
        if not (self.path(API) / "core/v1/generated.proto").is_file():
            raise SourceError(f"{root} has no core/v1 API: name a checkout of kubernetes/kubernetes or kubernetes/api")
        self.packages = self._packages()
        #: The newest minor version that introduces a kind. kubernetes/api states its version nowhere else.
        self.minor = max(self._lifecycle("Introduced").values())

    def path(self, path: str) -> pathlib.Path:
        """Returns the location of a path of kubernetes/kubernetes. In kubernetes/api, it must be below `API`."""
        return self.root / (path if self.is_full else pathlib.PurePath(path).relative_to(API))

    def _packages(self) -> dict[str, pathlib.Path]:
        files = self.path(API).glob("*/v*/generated.proto")
        packages = {".".join(file.parts[-3:-1]): file.parent for file in files}
        for name, relative in OTHER_PACKAGES.items() if self.is_full else ():
            directory = self.root / STAGING / relative
            versions = {f"{name}.{file.parent.name}": file.parent for file in directory.glob("v*/generated.proto")}
            packages |= versions or {name: directory}
        return packages

    def _lifecycle(self, event: str) -> dict[str, int]:
        """Returns the minor version in which each kind is `Introduced` or `Removed`."""
        pattern = rf"\*(\w+)\) APILifecycle{event}\(\).*\n\s*return 1, (\d+)"
        minors = {
            f"{package}.{kind}": int(minor)
            for package, directory in self.packages.items()
            for file in directory.glob("zz_generated.prerelease-lifecycle.go")
            for kind, minor in re.findall(pattern, read(file, "lifecycles"))
        }
        if not minors:
            raise not_found(f"APILifecycle{event} functions", self.path(API))
        return minors

    def resources(self) -> Entries:
        """Returns the kinds that have a client with verbs, except those that this version has stopped serving."""
        removed = self._lifecycle("Removed")
        result = {}
        for package, directory in self.packages.items():
            for file in directory.glob("*types*.go"):
                for tags, kind in re.findall(r"(?ms)^// \+genclient$(.*?)^type (\w+) struct", read(file, "kinds")):
                    name = f"{package}.{kind}"
                    if "+genclient:noVerbs" not in tags and removed.get(name, self.minor + 1) > self.minor:
                        result[name] = "cluster-scoped" if "+genclient:nonNamespaced" in tags else "namespaced"
        return required(result, "resources", self.path(API))

    def subresources(self, resources: Entries) -> Entries:
        """Returns the subresources of `resources`, from the recorded discovery documents."""
        directory = self.root / "api/discovery"
        result = {}
        for file in directory.glob("api*__v*.json"):
            try:
                document = json.loads(read(file, "resources"))
                group, _, version = document["groupVersion"].rpartition("/")
                kinds = {resource["name"]: resource["kind"] for resource in document["resources"]}
            except (ValueError, KeyError, TypeError):
                raise not_found("APIResourceList", file) from None
            for name in kinds:
                plural, _, subresource = name.partition("/")
                resource = f"{group.partition('.')[0] or 'core'}.{version}.{kinds.get(plural)}"
                if subresource and resource in resources:
                    result[f"{resource}/{subresource}"] = ""
        return required(result, "subresources", directory)

    def fields(self, ours: Messages) -> Entries:
        """Returns the fields of Martlet's messages, and of the messages that its missing or changed fields need."""
        known: Messages = {}
        for package, directory in self.packages.items():
            known |= messages(directory / "generated.proto", package)
        result = {}
        pending = list(ours)
        while pending:
            message = pending.pop()
            for name, field in known.pop(message, {}).items():
                result[f"{message}.{name}"] = field.description
                our = ours.get(message, {}).get(name)
                if our is None or our.description != field.description:
                    pending.append(field.type)
        return result
