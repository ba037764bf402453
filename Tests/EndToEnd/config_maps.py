"""Writes and reads the ConfigMaps of the default namespace, which tests use as sample data."""

import json
import time

from members import ask, connect
from waiting import PATIENCE_SECONDS

CONFIGMAPS = "/api/v1/namespaces/default/configmaps"


def configmap(name, text="x"):
    return {"metadata": {"name": name}, "data": {"text": text}}


def create(plane, name, text="x"):
    return ask(connect(plane), "POST", CONFIGMAPS, configmap(name, text))


def put(plane, name, text):
    status, answer = ask(connect(plane), "POST", CONFIGMAPS,
                         {"metadata": {"name": name}, "data": {"text": text}})
    assert status == 201, answer
    return answer["metadata"]["resourceVersion"]


def wait_for_write(plane, name):
    """Writes until it succeeds: there may be an election first."""
    deadline = time.monotonic() + PATIENCE_SECONDS
    while True:
        status, answer = create(plane, name, "x")
        if status in (201, 409):  # An attempt whose outcome was unknown may have succeeded.
            return
        assert status >= 500 and time.monotonic() < deadline, answer


def configmaps(plane):
    """Names, versions and contents of all."""
    status, answer = ask(connect(plane), "GET", CONFIGMAPS)
    assert status == 200, answer
    return {item["metadata"]["name"]: (item["metadata"]["resourceVersion"], item.get("data"))
            for item in answer["items"] if item["metadata"]["name"] != "kube-root-ca.crt"}


def watch_status(plane, version):
    """What a watch from a version of old is told: its status, or that of its first event."""
    connection = connect(plane)
    connection.request("GET", f"{CONFIGMAPS}?watch=true&resourceVersion={version}&timeoutSeconds=50",
                       headers={"Authorization": "Bearer admin-token"})
    answer = connection.getresponse()
    if answer.status != 200:
        return answer.status
    line = answer.readline()
    event = json.loads(line) if line else {"type": "none"}
    return event["object"]["code"] if event["type"] == "ERROR" else event["type"]
