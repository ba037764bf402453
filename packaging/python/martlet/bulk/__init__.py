"""A client of Martlet's bulk service, which writes, reads and follows many objects over gRPC.

    from martlet.bulk import Client, Selection

    with Client() as client:
        client.create({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": f"map-{n}"}} for n in range(1000))
        print(len(client.read(Selection("v1", "configmaps")).objects))
"""

from martlet.bulk.client import Client
from martlet.bulk.documents import load_yaml
from martlet.bulk.errors import BulkError, KubeconfigError, RejectedError, UnknownOutcomeError
from martlet.bulk.operations import Apply, Create, Delete, Operation, Outcome, Patch, Target, Update
from martlet.bulk.selections import Change, Selection, Snapshot

__all__ = [
    "Apply", "BulkError", "Change", "Client", "Create", "Delete", "KubeconfigError", "Operation", "Outcome", "Patch",
    "RejectedError", "Selection", "Snapshot", "Target", "UnknownOutcomeError", "Update", "load_yaml",
]
