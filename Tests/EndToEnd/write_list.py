"""Writes a list of bulk_lists.py with the Python client, and prints the code of each outcome.

usage: python3 write_list.py KUBECONFIG NAMESPACE RUN_ID FILE
"""
import json
import pathlib
import sys

from martlet.bulk import Client, Create, Delete, Patch, Selection, Target


def operation(one):
    target = Target(one["version"], one["resource"], one["name"])
    return {"create": Create(one["body"]), "patch": Patch(target, one["body"]), "delete": Delete(target)}[one["action"]]


if __name__ == "__main__":
    kubeconfig, namespace, run_id, file = sys.argv[1:]
    operations = map(operation, json.loads(pathlib.Path(file).read_text()))
    with Client(kubeconfig, batch_size=20, retry_seconds=300) as client:
        # A server that has never responded is not retried.
        client.read(Selection("v1", "namespaces", names=[namespace]))
        for outcome in client.submit(operations, namespace=namespace, run_id=run_id):
            print(outcome.code)
