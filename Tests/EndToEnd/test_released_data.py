"""Data directories of released programs open whole. Each format has one in released/, and so has each kind of record that
older programs do not know, made by the program that first wrote it: a ConfigMap that was changed, one that was deleted,
and a service with an address of its own."""
import tarfile

import pytest

from plane import ControlPlane
from released_data import RELEASED
from store_commands import permit_new_keys


@pytest.mark.parametrize("archive", RELEASED, ids=lambda path: path.name.removesuffix(".tar.xz"))
def test_released_data_opens(archive, tmp_path):
    plane = ControlPlane(tmp_path, "--disable", "controllers,scheduler")
    with tarfile.open(archive) as files:
        files.extraction_filter = lambda member, _: member  # Keeps the modes, in every version of Python.
        files.extractall(plane.data)
    permit_new_keys(plane.data)
    plane.start()
    configmaps = plane.get("/api/v1/namespaces/default/configmaps")["items"]
    assert {item["metadata"]["name"]: item.get("data") for item in configmaps} == {"kept": {"text": "last"}}
    service = plane.get("/api/v1/namespaces/default/services/web")
    assert service["spec"]["clusterIPs"] == ["10.0.0.77"]
    assert plane.stop() == 0
