"""What is stored can be read: listed and watched in every format, written back, and deleted."""

import contextlib
import json

from members import connect

META = ";g=meta.k8s.io;v=v1"
JSON, YAML, PROTOBUF = "application/json", "application/yaml", "application/vnd.kubernetes.protobuf"
ACCEPTS = [YAML, f"{PROTOBUF},{JSON}", f"{JSON};as=Table{META}", f"{JSON};as=PartialObjectMetadataList{META}"]


def send(connection, method, path, body=None, media=JSON, accept=JSON):
    headers = {"Authorization": "Bearer admin-token", "Content-Type": media, "Accept": accept}
    connection.request(method, path, body, headers)
    response = connection.getresponse()
    return response.status, response.read()


def check_collection(plane, collection):
    with contextlib.closing(connect(plane)) as connection:
        for accept in [*ACCEPTS, JSON]:
            status, body = send(connection, "GET", collection, accept=accept)
            assert status == 200, (collection, accept, body[:500])
        query = "watch=1&sendInitialEvents=true&allowWatchBookmarks=true&resourceVersionMatch=NotOlderThan"
        connection.request("GET", f"{collection}?{query}", headers={"Authorization": "Bearer admin-token"})
        kinds = (json.loads(line)["type"] for line in connection.getresponse())
        assert next(kind for kind in kinds if kind != "ADDED") == "BOOKMARK", collection
    return json.loads(body)["items"]


def write_back(connection, path):
    """A controller may have deleted the object, or may change it meanwhile."""
    status = 409
    while status == 409:
        status, body = send(connection, "GET", path)
        if status == 200:
            status, body = send(connection, "PUT", path, body)
    if status == 422 and b"status.storedVersions" in body and not path.endswith("/status"):
        # As in Kubernetes, only a CRD's status accepts stored versions that its spec lacks.
        return write_back(connection, path + "/status")
    assert status in (200, 201, 404), (path, body[:500])


def check_readable(plane, paths):
    for collection in sorted({path.rpartition("/")[0] for path in paths}):
        check_collection(plane, collection)
    with contextlib.closing(connect(plane)) as connection:
        for path in paths:
            write_back(connection, path)
        assert b"\nmartlet_unreadable_objects 0\n" in send(connection, "GET", "/metrics")[1]


def delete_all(plane, paths):
    with contextlib.closing(connect(plane)) as connection:
        for path in reversed(paths):
            status, body = send(connection, "DELETE", path, '{"gracePeriodSeconds": 0}')
            assert status in (200, 202), (path, body[:500])
