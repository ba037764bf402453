"""Two control planes that get the same requests: Kubernetes' own and Martlet's."""

import json
import re
from typing import NamedTuple

from upstream import SERVER, MixedCluster

JSON, PROTOBUF = "application/json", "application/vnd.kubernetes.protobuf"
MERGE, APPLY = "application/merge-patch+json", "application/apply-patch+yaml"
MAKERS = ("kubernetes", "martlet")
#: Fields whose values are bound to differ. Only their presence is compared.
OWN_VALUES = re.compile(r"uid|resourceVersion|time|\w+Time(stamp)?|clusterIPs?|nodePort|description")
#: UIDs, and ages and times in the cells of tables.
OWN_TEXTS = re.compile(r"\w{8}(-\w{4}){3}-\w{12}|^(\d+[ms])+$|^\d{4}-[-\d]+T[:\d]+Z$")


class Request(NamedTuple):
    method: str
    path: str
    body: object = None
    content_type: str = JSON
    accept: str = JSON


class Response(NamedTuple):
    status: int
    content_type: str
    warnings: list
    #: The first event of a watch, and bytes if it is no JSON.
    body: object


def send(cluster, request):
    body = request.body if request.body is None or isinstance(request.body, bytes) else json.dumps(request.body)
    headers = {"Content-Type": request.content_type, "Accept": request.accept, "User-Agent": "twins"}
    with cluster.connections.borrow() as connection:
        connection.request(request.method, request.path, body, headers)
        response = connection.getresponse()
        text = response.read()
    if text.startswith(b"{"):
        text = json.JSONDecoder().raw_decode(text.decode())[0]
    warnings = response.headers.get_all("Warning") or []
    return Response(response.status, response.getheader("Content-Type", "").split(";")[0], warnings, text)


def leaves(value, path=""):
    """The plain values of a document by their paths, without what is bound to differ."""
    if isinstance(value, list) and path.endswith("managedFields"):
        identity = ("manager", "operation", "apiVersion", "subresource")
        value = {"/".join(entry[key] for key in identity if key in entry): entry for entry in value}
    if isinstance(value, dict) and value:
        for key, inner in value.items():
            yield from leaves("…" if OWN_VALUES.fullmatch(key) else inner, f"{path}.{key}")
    elif isinstance(value, list) and value:
        for index, inner in enumerate(value):
            yield from leaves(inner, f"{path}[{index}]")
    else:
        yield path, OWN_TEXTS.sub("…", value) if isinstance(value, str) else value


def differences(theirs, ours):
    """One line for each path at which two documents differ."""
    theirs, ours = dict(leaves(theirs)), dict(leaves(ours))
    return [
        f"{path}: {theirs.get(path, 'absent')!r} in Kubernetes, {ours.get(path, 'absent')!r} in Martlet"
        for path in sorted(theirs | ours)
        if theirs.get(path, "absent") != ours.get(path, "absent")
    ]


class Twins:
    def __init__(self, folder, *server_flags):
        self.clusters = []
        try:
            for maker in MAKERS:
                (folder / maker).mkdir()
                self.clusters.append(MixedCluster(folder / maker))
                self.clusters[-1].use(SERVER, maker, *server_flags)
        except BaseException:
            self.close()
            raise

    def send(self, request):
        return [send(cluster, request) for cluster in self.clusters]

    def must(self, *request):
        for response in self.send(Request(*request)):
            assert response.status < 300, f"{request[:2]}: {response.body}"

    def close(self):
        for cluster in self.clusters:
            cluster.close()
