"""The credential plugins that kubectl's preferences file, kuberc, allows."""

import os
import shutil
from pathlib import Path

import yaml

from martlet.bulk.errors import KubeconfigError
from martlet.bulk.kubeconfig import Section

_VERSIONS = ("kubectl.config.k8s.io/v1beta1", "kubectl.config.k8s.io/v1alpha1")


def allowed_executable(command: str) -> str:
    """Returns what to run for a plugin's command: with an allowlist, the file that was checked.

    Raises:
        KubeconfigError: The command is not allowed, or the kuberc file is invalid.
    """
    preferences = _preferences()
    policy = preferences.text("credentialPluginPolicy") or "AllowAll"
    allowed = [one.text("command") or one.text("name") for one in preferences.sections("credentialPluginAllowlist")]
    if policy not in (["Allowlist"] if allowed else ["AllowAll", "DenyAll"]) or not all(allowed):
        raise KubeconfigError(f"{preferences.file}: credentialPluginPolicy must be Allowlist with commands in "
                              "credentialPluginAllowlist, or AllowAll or DenyAll without")
    if policy == "AllowAll":
        return command
    file = _executable(command)
    if file is None or file not in map(_executable, allowed):
        raise KubeconfigError(f"{preferences.file} does not allow {command!r}: "
                              "it must be installed, and in credentialPluginAllowlist")
    return file


def _preferences() -> Section:
    named = os.environ.get("KUBERC", "")
    file = Path(named or os.path.expanduser("~/.kube/kuberc"))
    if named == "off" or os.environ.get("KUBECTL_KUBERC", "").lower() == "false" or not (named or os.path.exists(file)):
        return Section({}, file)
    try:
        documents = [document for document in yaml.safe_load_all(file.read_bytes()) if document]
    except (OSError, yaml.YAMLError) as error:
        raise KubeconfigError(f"cannot read {file}: {error}") from None
    for fields in documents:
        if isinstance(fields, dict) and fields.get("kind") == "Preference" and fields.get("apiVersion") in _VERSIONS:
            return Section(fields, file)
    if documents:
        raise KubeconfigError(f"{file} has no Preference of {_VERSIONS[0]}")
    return Section({}, file)


def _executable(command: str) -> str | None:
    """Links are followed only for the directory, since one binary can act as many commands."""
    file = shutil.which(command)
    return file and os.path.join(os.path.realpath(os.path.dirname(file)), os.path.basename(file))
