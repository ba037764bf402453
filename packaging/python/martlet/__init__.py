"""Martlet, a Kubernetes control plane in one binary: temporary clusters for tests, and a client of the bulk service.

    import martlet

    with martlet.Cluster(apply=["deploy/"]) as cluster:
        print(cluster.kubeconfig)

pytest finds the fixtures `martlet_cluster` and `martlet_module_cluster` without an import.
`martlet.bulk` has the client.
"""

from martlet.cluster import Cluster, ClusterError
from martlet.files import BINARY, DEMO, DOCS, ENVTEST, INCLUDE, PROTO

__all__ = ["BINARY", "DEMO", "DOCS", "ENVTEST", "INCLUDE", "PROTO", "Cluster", "ClusterError"]
