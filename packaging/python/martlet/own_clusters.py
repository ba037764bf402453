"""Finds the clusters that clients in this process would use without Martlet's fixtures."""

import os
import urllib.parse
from collections.abc import Iterator, Mapping
from pathlib import Path

import yaml

Address = tuple[str, int]

#: Variables other than KUBECONFIG with which kubectl, Helm, Terraform, Ansible and pods select a cluster.
_CLUSTER_VARIABLES = ("KUBERNETES_SERVICE_", "KUBERNETES_PORT", "KUBERNETES_MASTER", "HELM_KUBE", "K8S_AUTH_",
                      "KUBE_CONFIG_PATH", "KUBE_CTX", "KUBE_HOST")
_IN_CLUSTER_NAMES = ["kubernetes", "kubernetes.default", "kubernetes.default.svc",
                     "kubernetes.default.svc.cluster.local"]


class OwnClusters:
    """The kubeconfig files of environments, and the API servers of all their contexts."""

    def __init__(self, *environments: Mapping[str, str]) -> None:
        #: The texts by which code can refer to the files.
        self.paths: set[str] = {"~/.kube/config"}
        self.homes: set[str] = set()
        self.variables: set[tuple[str, str]] = set()
        self.servers: set[Address] = set()
        for environment in environments:
            self._add(environment)

    def _add(self, environment: Mapping[str, str]) -> None:
        home = environment.get("HOME") or os.path.expanduser("~")
        self.homes.add(home)
        self.variables.update(pair for pair in environment.items() if pair[0].startswith(_CLUSTER_VARIABLES))
        listed = environment.get("KUBECONFIG", "")
        names = [*listed.split(os.pathsep), os.path.join(home, ".kube/config")]
        names += filter(os.path.exists, [os.path.abspath("martlet-data/admin.kubeconfig")])
        urls = [environment.get(name, "") for name in ("KUBERNETES_MASTER", "HELM_KUBEAPISERVER")]
        for name in filter(None, names):
            file = os.path.abspath(os.path.expanduser(name))
            self.paths |= {listed, name, file, os.path.realpath(file)}
            urls += _server_urls(Path(file))
        self.paths -= {"", os.devnull}
        if host := environment.get("KUBERNETES_SERVICE_HOST"):
            port = environment.get("KUBERNETES_SERVICE_PORT", "443")
            urls += [f"[{host}]:{port}" if ":" in host else f"{host}:{port}", *_IN_CLUSTER_NAMES]
        self.servers.update(filter(None, map(_address, urls)))


def servers(kubeconfig: Path) -> set[Address]:
    """Returns the API servers of one file."""
    return set(filter(None, map(_address, _server_urls(kubeconfig))))


def _server_urls(file: Path) -> Iterator[str]:
    """Yields nothing for a file that no client can load."""
    try:
        # JSON may be indented with tabs, which YAML forbids.
        document = yaml.safe_load(file.read_bytes().replace(b"\t", b" ")) if file.is_file() else None
    except (OSError, yaml.YAMLError):
        return
    match document:
        case {"clusters": [*entries]}:
            for entry in entries:
                match entry:
                    case {"cluster": {"server": str(server)} as cluster}:
                        yield server
                        # Such a proxy leads to the cluster, whatever the name of its server.
                        yield str(cluster.get("proxy-url") or "")
                        if cluster.get("tls-server-name") and (address := _address(server)):
                            yield f"{cluster['tls-server-name']}:{address[1]}"


def _address(text: str) -> Address | None:
    try:
        url = urllib.parse.urlsplit(text if "://" in text else f"https://{text}")
        return (url.hostname, url.port or (80 if url.scheme == "http" else 443)) if url.hostname else None
    except ValueError:
        return None
