"""The controllers inside `martlet serve` cover the objects of an extension API server."""

import json

import pytest

from extension import GROUP, VERSION, Extension
from members import ask, connect
from plane import ControlPlane
from waiting import eventually

NAMESPACE = "/api/v1/namespaces/shop"
WIDGETS = f"/apis/{VERSION}/namespaces/shop/widgets"


@pytest.fixture
def extension(tmp_path):
    extension = Extension(tmp_path)
    yield extension
    extension.stop()


def create(plane, path, body):
    status, created = ask(connect(plane), "POST", path, body)
    assert status == 201, json.dumps(created)
    return created


def widget(name, **metadata):
    return {"apiVersion": VERSION, "kind": "Widget", "metadata": {"name": name, **metadata}}


def owned_by(owner):
    return [
        {
            "apiVersion": owner["apiVersion"],
            "kind": owner["kind"],
            **{key: owner["metadata"][key] for key in ("name", "uid")},
        }
    ]


@pytest.fixture
def plane(tmp_path, extension):
    plane = ControlPlane(tmp_path).start()
    service, registration = extension.registration
    create(plane, "/api/v1/namespaces/default/services", service)
    create(plane, "/apis/apiregistration.k8s.io/v1/apiservices", registration)
    create(plane, "/api/v1/namespaces", {"metadata": {"name": "shop"}})
    eventually(lambda: plane.get(WIDGETS))
    return plane


def test_they_are_collected_counted_and_deleted_with_their_namespace(plane, extension):
    first = create(plane, f"{NAMESPACE}/configmaps", {"metadata": {"name": "first"}})
    second = create(plane, WIDGETS, widget("second", ownerReferences=owned_by(first)))
    create(plane, f"{NAMESPACE}/configmaps", {"metadata": {"name": "third", "ownerReferences": owned_by(second)}})
    create(plane, WIDGETS, widget("free"))
    create(
        plane,
        f"{NAMESPACE}/resourcequotas",
        {"metadata": {"name": "q"}, "spec": {"hard": {f"count/widgets.{GROUP}": "9"}}},
    )
    eventually(lambda: plane.get(f"{NAMESPACE}/resourcequotas/q")["status"]["used"] == {f"count/widgets.{GROUP}": "2"})
    plane.curl(f"{NAMESPACE}/configmaps/first", "-X", "DELETE")
    eventually(lambda: plane.curl(f"{NAMESPACE}/configmaps/third")[0] == 404)
    assert extension.names("shop") == ["free"]
    plane.curl(NAMESPACE, "-X", "DELETE")
    eventually(lambda: plane.curl(NAMESPACE)[0] == 404)
    assert extension.names("shop") == []


def test_a_namespace_waits_for_a_server_that_is_down_and_says_so(plane, extension):
    owner = create(plane, WIDGETS, widget("owner"))
    create(
        plane, "/api/v1/namespaces/shop/configmaps", {"metadata": {"name": "kept", "ownerReferences": owned_by(owner)}}
    )
    extension.stop()
    eventually(lambda: plane.curl(WIDGETS)[1] == "service unavailable\n")
    plane.get(f"{NAMESPACE}/configmaps/kept")
    plane.curl(NAMESPACE, "-X", "DELETE")
    condition = eventually(lambda: next(one for one in plane.get(NAMESPACE)["status"]["conditions"]))
    assert (condition["type"], condition["status"]) == ("NamespaceDeletionDiscoveryFailure", "True")
    assert VERSION in condition["message"]
    plane.curl(f"/apis/apiregistration.k8s.io/v1/apiservices/v1.{GROUP}", "-X", "DELETE")
    eventually(lambda: plane.curl(NAMESPACE)[0] == 404)
