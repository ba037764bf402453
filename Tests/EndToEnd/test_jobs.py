"""Jobs as people run them: by kubectl, from a schedule, and as hooks that somebody waits for."""
import json

import pytest

from kubectl import only_new_kubectl as only_new_kubectl
from waiting import KUBECTL_TIMEOUT, eventually

JOB = {
    "apiVersion": "batch/v1", "kind": "Job", "metadata": {"name": "job"},
    "spec": {"template": {"spec": {
        "restartPolicy": "Never", "containers": [{"name": "main", "image": "example.com/job"}]}}}}


@pytest.fixture
def in_namespace(kubectl, namespace):
    return lambda *words, **options: kubectl("-n", namespace, *words, **options)


def job(annotations=None, **spec):
    """A Job whose pods have these annotations."""
    made = json.loads(json.dumps(JOB))
    made["spec"].update(spec)
    made["spec"]["template"]["metadata"] = {
        "annotations": {f"simulated.martlet.dev/{name}": value for name, value in (annotations or {}).items()}}
    return json.dumps(made)


def read(in_namespace, *words):
    return json.loads(in_namespace("get", *words, "-o", "json"))


def test_a_job_is_complete_when_its_pod_has_succeeded(in_namespace):
    in_namespace("create", "job", "once", "--image=example.com/job")
    in_namespace("wait", "--for=condition=complete", "job/once", KUBECTL_TIMEOUT)
    status = read(in_namespace, "job", "once")["status"]
    assert status["succeeded"] == 1 and status["uncountedTerminatedPods"] == {}
    assert [condition["type"] for condition in status["conditions"]] == ["SuccessCriteriaMet", "Complete"]
    [pod] = read(in_namespace, "pods")["items"]
    assert pod["status"]["phase"] == "Succeeded"
    eventually(lambda: "finalizers" not in read(in_namespace, "pods")["items"][0]["metadata"])
    assert "Job completed" in eventually(
        lambda: "Completed" in (events := in_namespace("get", "events")) and events)
    in_namespace("delete", "job", "once")
    eventually(lambda: not in_namespace("get", f"pod/{pod['metadata']['name']}", "--ignore-not-found"))


def test_a_job_fails_when_its_pods_do(in_namespace):
    in_namespace("create", "-f", "-", stdin=job({"exit-code": "3"}, backoffLimit=0))
    in_namespace("wait", "--for=condition=failed", "job/job", KUBECTL_TIMEOUT)
    status = read(in_namespace, "job", "job")["status"]
    assert status["failed"] == 1
    assert status["conditions"][-1]["reason"] == "BackoffLimitExceeded"


def test_an_indexed_job_waits_until_it_is_resumed(in_namespace):
    in_namespace("create", "-f", "-", stdin=job(completionMode="Indexed", completions=4, parallelism=2, suspend=True))
    in_namespace("wait", "--for=condition=suspended", "job/job", KUBECTL_TIMEOUT)
    assert read(in_namespace, "pods")["items"] == []
    in_namespace("patch", "job", "job", "--type=merge", "-p", '{"spec": {"suspend": false}}')
    in_namespace("wait", "--for=condition=complete", "job/job", KUBECTL_TIMEOUT)
    assert read(in_namespace, "job", "job")["status"]["completedIndexes"] == "0-3"
    pods = read(in_namespace, "pods")["items"]
    assert sorted(pod["spec"]["hostname"] for pod in pods) == [f"job-{index}" for index in range(4)]


def test_a_job_is_deleted_some_time_after_its_end(in_namespace):
    in_namespace("create", "-f", "-", stdin=job(ttlSecondsAfterFinished=0))
    eventually(lambda: not in_namespace("get", "job/job", "--ignore-not-found"))
    eventually(lambda: read(in_namespace, "pods")["items"] == [])


def test_a_cron_job_can_be_started_by_hand(in_namespace):
    in_namespace("create", "cronjob", "yearly", "--image=example.com/job", "--schedule=0 0 1 1 *")
    in_namespace("create", "job", "--from=cronjob/yearly", "now")
    in_namespace("wait", "--for=condition=complete", "job/now", KUBECTL_TIMEOUT)
    eventually(lambda: "lastSuccessfulTime" in read(in_namespace, "cronjob", "yearly")["status"])
    in_namespace("delete", "cronjob", "yearly")
    eventually(lambda: not in_namespace("get", "job/now", "--ignore-not-found"))


def test_the_pod_of_a_hook_ends(in_namespace):
    pod = {"apiVersion": "v1", "kind": "Pod",
           "metadata": {"name": "test", "annotations": {"helm.sh/hook": "test"}},
           "spec": JOB["spec"]["template"]["spec"]}
    in_namespace("create", "-f", "-", stdin=json.dumps(pod))
    in_namespace("wait", "--for=jsonpath={.status.phase}=Succeeded", "pod/test", KUBECTL_TIMEOUT)


def test_a_container_for_debugging_runs(in_namespace):
    in_namespace("run", "web", "--image=example.com/web")
    in_namespace("wait", "--for=condition=ready", "pod/web", KUBECTL_TIMEOUT)
    in_namespace("debug", "web", "--image=example.com/shell", "--container=shell", "--attach=false")
    eventually(lambda: "running" in read(in_namespace, "pod", "web")["status"]["ephemeralContainerStatuses"][0]["state"])


def test_a_job_that_counts_failures_by_index_lets_its_namespace_go(kubectl):
    kubectl("create", "namespace", "by-index")
    indexed = json.loads(job(completionMode="Indexed", completions=2, parallelism=2, backoffLimitPerIndex=3))
    indexed["spec"]["template"]["spec"]["nodeSelector"] = {"none": "true"}
    kubectl("-n", "by-index", "create", "-f", "-", stdin=json.dumps(indexed))
    eventually(lambda: len(kubectl.json("-n", "by-index", "get", "pods")["items"]) == 2)
    kubectl("delete", "namespace", "by-index", "--wait=false")
    eventually(lambda: not kubectl("get", "namespace", "by-index", "--ignore-not-found"))
