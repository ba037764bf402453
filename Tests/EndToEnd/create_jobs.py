"""Creates the Jobs of bulk_trial.py with the Python client.

usage: python3 create_jobs.py KUBECONFIG NAMESPACE COUNT
"""
import sys

from martlet.bulk import Client, Create, Selection


def job(number):
    pod = {"restartPolicy": "Never", "containers": [{"name": "main", "image": "task", "args": [str(number)]}]}
    return {"apiVersion": "batch/v1", "kind": "Job", "metadata": {"generateName": "task-"},
            "spec": {"template": {"spec": pod}}}


if __name__ == "__main__":
    kubeconfig, namespace, count = sys.argv[1:]
    with Client(kubeconfig) as client:
        # A server that has never responded is not retried.
        client.read(Selection("v1", "namespaces", names=[namespace]))
        for outcome in client.submit((Create(job(number)) for number in range(int(count))), namespace=namespace):
            assert outcome.ok, outcome
