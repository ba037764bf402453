"""The credentials of a kubeconfig's user."""

import base64
import json
import os
import subprocess
import sys
import urllib.parse
from dataclasses import dataclass, field

from martlet.bulk import kuberc
from martlet.bulk.errors import KubeconfigError
from martlet.bulk.kubeconfig import Kubeconfig, Section


@dataclass(frozen=True)
class Credentials:
    token: str = field(repr=False)
    certificate: bytes | None
    key: bytes | None = field(repr=False)


def read(config: Kubeconfig) -> Credentials:
    """Reads the user's files, or runs the credential plugin. A later call may return newer credentials."""
    user = config.user
    user.reject("auth-provider", "username", "password")
    token = user.text("token")
    try:
        token = (user.file_content("tokenFile") or b"").decode(errors="replace").strip() or token
    except KubeconfigError:
        # As in client-go, the token is used until the token file can be read.
        if not token:
            raise
    found = Credentials(token, user.data("client-certificate"), user.data("client-key"))
    if user.fields.get("exec") and not found.token and not found.certificate:
        found = _run_plugin(config)
    if bool(found.certificate) != bool(found.key):
        raise KubeconfigError(f"{user.file}: a client certificate and its key must be given together")
    return found


def impersonation(user: Section) -> list[tuple[str, str]]:
    """Returns the gRPC metadata for the fields `as`, `as-uid`, `as-groups` and `as-user-extra`."""
    pairs = [("impersonate-user", user.text("as")), ("impersonate-uid", user.text("as-uid"))]
    pairs += [("impersonate-group", group) for group in user.texts("as-groups")]
    extra = user.section("as-user-extra")
    for key in extra.fields:
        if urllib.parse.quote(key, safe="") != key:
            raise KubeconfigError(f"{user.file}: gRPC cannot send the key {key!r} of as-user-extra")
        pairs += [(f"impersonate-extra-{key.lower()}", value) for value in extra.texts(key)]
    return [(name, value) for name, value in pairs if value]


def _run_plugin(config: Kubeconfig) -> Credentials:
    file = config.user.file
    plugin = config.user.section("exec")
    command = plugin.text("command")
    if os.sep in command:
        command = str(file.parent / command)
    # Python would search the PATH that the kubeconfig sets for the plugin.
    command = kuberc.allowed_executable(command)
    is_interactive = plugin.text("interactiveMode") != "Never" and sys.stdin is not None and sys.stdin.isatty()
    spec: dict[str, object] = {"interactive": is_interactive}
    if plugin.fields.get("provideClusterInfo"):
        authority = base64.b64encode(config.cluster.data("certificate-authority") or b"").decode()
        spec["cluster"] = {"server": config.cluster.text("server"), "certificate-authority-data": authority}
    request = {"apiVersion": plugin.text("apiVersion"), "kind": "ExecCredential", "spec": spec}
    environment = {variable.text("name"): variable.text("value") for variable in plugin.sections("env")}
    try:
        done = subprocess.run(
            [command, *plugin.texts("args")], stdout=subprocess.PIPE, check=True,
            stdin=None if is_interactive else subprocess.DEVNULL,
            env={**os.environ, **environment, "KUBERNETES_EXEC_INFO": json.dumps(request)})
    except OSError as error:
        raise KubeconfigError(f"{file}: cannot run the credential plugin {command}: {error.strerror}. "
                              f"{plugin.text('installHint')}".strip()) from error
    except subprocess.CalledProcessError as error:
        raise KubeconfigError(f"{file}: the credential plugin {command} exited with {error.returncode}") from None
    try:
        status = json.loads(done.stdout)["status"]
        found = Credentials(status.get("token", ""), status.get("clientCertificateData", "").encode() or None,
                            status.get("clientKeyData", "").encode() or None)
    except (ValueError, LookupError, TypeError, AttributeError):
        raise KubeconfigError(f"{file}: the credential plugin {command} did not print an ExecCredential") from None
    if not found.token and not found.certificate:
        raise KubeconfigError(f"{file}: the credential plugin {command} returned neither a token nor a certificate")
    return found
