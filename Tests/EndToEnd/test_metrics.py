"""kubectl top, with what simulated pods use."""
import json

import pytest

from waiting import KUBECTL_TIMEOUT, eventually


@pytest.fixture
def pods(kubectl, namespace):
    """Two pods, of which the second uses more."""
    for name, cpu, memory in [("small", "20m", "300Mi"), ("large", "1500m", "10Mi")]:
        usage = {"simulated.martlet.dev/cpu": cpu, "simulated.martlet.dev/memory": memory}
        pod = {"apiVersion": "v1", "kind": "Pod",
               "metadata": {"name": name, "labels": {"size": name}, "annotations": usage},
               "spec": {"containers": [{"name": "main", "image": "example.com/app"}]}}
        kubectl("-n", namespace, "create", "-f", "-", stdin=json.dumps(pod))
    kubectl("-n", namespace, "wait", "--for=condition=ready", "pods", "--all", KUBECTL_TIMEOUT)

    def top(*words):
        return [line.split() for line in kubectl("-n", namespace, "top", *words, "--no-headers").splitlines()]
    return top


def test_top_shows_pods(pods):
    assert pods("pods", "--sort-by=cpu") == [["large", "1500m", "10Mi"], ["small", "20m", "300Mi"]]
    assert pods("pods", "--sort-by=memory")[0][0] == "small"
    assert pods("pods", "-l", "size=large") == [["large", "1500m", "10Mi"]]
    assert pods("pod", "small", "--containers") == [["small", "main", "20m", "300Mi"]]


def test_top_shows_nodes(kubectl, namespace, pods):
    node = kubectl.json("-n", namespace, "get", "pod", "large")["spec"]["nodeName"]
    used = {name: (int(cpu[:-1]), share) for name, cpu, share, *_ in pods("nodes")}
    assert len([name for name in used if name.startswith("node-")]) == 3
    assert used[node][0] >= 1500 and used[node][1].endswith("%")


def test_an_unknown_pod_has_no_metrics(kubectl, namespace):
    missing = kubectl.run("-n", namespace, "top", "pod", "none")
    assert f'podmetrics.metrics.k8s.io "{namespace}/none" not found' in missing.stderr


def test_the_metrics_of_a_pod_that_ended_are_gone(kubectl, namespace, pods):
    kubectl("-n", namespace, "delete", "pod", "small", "--now")
    eventually(lambda: [line[0] for line in pods("pods")] == ["large"])
