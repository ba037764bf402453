"""Finds and reads kubeconfig files by the rules of Martlet's commands."""

import base64
import binascii
import json
import os
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import yaml

from martlet.bulk.errors import KubeconfigError

_SERVICE_ACCOUNT = Path("/var/run/secrets/kubernetes.io/serviceaccount")


@dataclass(frozen=True)
class Section:
    """A cluster, user or context, with the file that its relative paths refer to."""

    fields: dict[str, Any]
    file: Path

    def text(self, name: str) -> str:
        value = self.fields.get(name) or ""
        if not isinstance(value, str):
            raise KubeconfigError(f"{self.file}: {name} must be a string")
        return value

    def texts(self, name: str) -> list[str]:
        values = self.fields.get(name) or []
        if not isinstance(values, list) or not all(isinstance(value, str) for value in values):
            raise KubeconfigError(f"{self.file}: {name} must be a list of strings")
        return values

    def section(self, name: str) -> "Section":
        fields = self.fields.get(name) or {}
        if not isinstance(fields, dict):
            raise KubeconfigError(f"{self.file}: {name} must be a map")
        return Section(fields, self.file)

    def sections(self, name: str) -> list["Section"]:
        listed = self.fields.get(name) or []
        if not isinstance(listed, list) or not all(isinstance(fields, dict) for fields in listed):
            raise KubeconfigError(f"{self.file}: {name} must be a list of maps")
        return [Section(fields, self.file) for fields in listed]

    def file_content(self, name: str) -> bytes | None:
        """Reads the file that a field names; None if the field is not set."""
        return _read(self.file.parent / self.text(name)) if self.text(name) else None

    def data(self, name: str) -> bytes | None:
        """Returns the field `NAME-data`, or else the content of the file `NAME`."""
        encoded = "".join(self.text(f"{name}-data").split())
        try:
            return base64.b64decode(encoded, validate=True) or self.file_content(name)
        except (binascii.Error, ValueError) as error:
            raise KubeconfigError(f"{self.file}: {name}-data is not valid base64") from error

    def reject(self, *names: str) -> None:
        for name in names:
            if self.fields.get(name):
                raise KubeconfigError(f"{self.file}: the bulk client does not support {name}")


@dataclass(frozen=True)
class Kubeconfig:
    """One context of a kubeconfig."""

    cluster: Section
    user: Section
    namespace: str


def load(path: str | os.PathLike[str] | None, context: str | None) -> Kubeconfig:
    """Uses the first of: `path`, $KUBECONFIG, ~/.kube/config, the service account."""
    files = [Path(path)] if path is not None else _find()
    if not files:
        if context is None and os.environ.get("KUBERNETES_SERVICE_HOST"):
            return _in_cluster()
        raise KubeconfigError("no kubeconfig was found: pass its path, or set KUBECONFIG")
    sections: dict[tuple[str, str], Section] = {}
    for file in files:
        document = Section(_parse(file), file.absolute())
        context = context or document.text("current-context")
        for kind in ("cluster", "user", "context"):
            for entry in document.sections(f"{kind}s"):
                # The first file that has a name wins.
                sections.setdefault((kind, entry.text("name")), entry.section(kind))
    place = ", ".join(map(str, files))

    def find(kind: str, name: str) -> Section:
        if (kind, name) not in sections:
            raise KubeconfigError(f"{place}: there is no {kind} {name!r}")
        return sections[kind, name]

    if not context:
        raise KubeconfigError(f"{place}: current-context is not set; pass a context")
    chosen = find("context", context)
    # As in kubectl, a user without an entry is anonymous.
    user = sections.get(("user", chosen.text("user")), Section({}, chosen.file))
    return Kubeconfig(find("cluster", chosen.text("cluster")), user, chosen.text("namespace") or _default_namespace())


def _default_namespace() -> str:
    """As in client-go, a program in a pod uses the pod's namespace."""
    if not (os.environ.get("KUBERNETES_SERVICE_HOST") and os.environ.get("KUBERNETES_SERVICE_PORT")
            and (_SERVICE_ACCOUNT / "token").is_file()):
        return "default"
    file = _SERVICE_ACCOUNT / "namespace"
    return os.environ.get("POD_NAMESPACE") or (_read(file).decode().strip() if file.exists() else "") or "default"


def _find() -> list[Path]:
    if listed := os.environ.get("KUBECONFIG"):
        files = [Path(name) for name in listed.split(os.pathsep) if name and os.path.exists(name)]
        if not files:
            raise KubeconfigError(f"KUBECONFIG is {listed}, but there is no such file")
        return files
    usual = os.path.expanduser("~/.kube/config")
    return [Path(usual)] if os.path.exists(usual) else []


def _in_cluster() -> Kubeconfig:
    host = os.environ["KUBERNETES_SERVICE_HOST"]
    server = f"https://{f'[{host}]' if ':' in host else host}:{os.environ.get('KUBERNETES_SERVICE_PORT', '443')}"
    token = _SERVICE_ACCOUNT / "token"
    return Kubeconfig(Section({"server": server, "certificate-authority": "ca.crt"}, token),
                      Section({"tokenFile": "token"}, token), _default_namespace())


def _read(file: Path) -> bytes:
    try:
        return file.read_bytes()
    except OSError as error:
        raise KubeconfigError(f"cannot read {file}: {error.strerror}") from error


def _parse(file: Path) -> dict[str, Any]:
    content = _read(file)
    try:
        # JSON may be indented with tabs, which YAML forbids.
        document = json.loads(content)
    except ValueError:
        try:
            document = yaml.safe_load(content) or {}
        except yaml.YAMLError as error:
            # The library's message quotes the line, which may have a credential.
            mark = getattr(error, "problem_mark", None)
            raise KubeconfigError(f"{file}{f':{mark.line + 1}' if mark else ''}: not valid YAML") from None
    if not isinstance(document, dict):
        raise KubeconfigError(f"{file} is not a kubeconfig")
    return document
