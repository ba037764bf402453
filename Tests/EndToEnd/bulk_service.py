"""A generated gRPC client of the bulk service, and its messages."""

import base64
import importlib
import subprocess
import sys

import pytest
import yaml

from plane import ROOT

grpc = pytest.importorskip("grpc")


@pytest.fixture(scope="module")
def bulk(tmp_path_factory):
    """The generated module with the messages; `bulk.Stub` makes a client of a channel."""
    out = tmp_path_factory.mktemp("generated")
    subprocess.run(
        [sys.executable, "-m", "grpc_tools.protoc", "-I", ROOT / "proto", f"--python_out={out}",
         f"--grpc_python_out={out}", "martlet/bulk/v1/bulk.proto"], check=True)
    sys.path.insert(0, str(out))
    module = importlib.import_module("martlet.bulk.v1.bulk_pb2")
    module.Stub = importlib.import_module("martlet.bulk.v1.bulk_pb2_grpc").BulkStub
    return module


def credentials(plane):
    """The authority, certificate and key of the administrator's kubeconfig."""
    config = yaml.safe_load(open(plane.kubeconfig))
    cluster, user = config["clusters"][0]["cluster"], config["users"][0]["user"]
    return [base64.b64decode(text) for text in (
        cluster["certificate-authority-data"], user["client-key-data"], user["client-certificate-data"])]


def connect(plane, token=None, **options):
    """A channel of the administrator's certificate, or of a token."""
    authority, key, certificate = credentials(plane)
    how = grpc.ssl_channel_credentials(authority, key, certificate)
    if token:
        how = grpc.composite_channel_credentials(
            grpc.ssl_channel_credentials(authority), grpc.access_token_call_credentials(token))
    return grpc.secure_channel(plane.url.removeprefix("https://"), how, **options)


def batch(bulk, operations, **fields):
    return bulk.Batch(operations=operations, encoding=bulk.ENCODING_YAML,
                      defaults=bulk.Target(namespace="default"), **fields)


def target(bulk, name, **fields):
    return bulk.Target(api_version="v1", resource="configmaps", name=name, **fields)


def selection(bulk, resource, **fields):
    return bulk.Selection(target=bulk.Target(api_version="v1", resource=resource, namespace="default"), **fields)
