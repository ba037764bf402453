"""The stable metrics of Kubernetes' control plane exist, and mean the same."""

import re

from members import ask, connect
from plane import ROOT
from tenants import CORE, named, pod
from waiting import eventually

#: From test/instrumentation/testdata/stable-metrics-list.yaml of v1.36, without the kubelet's.
STABLE = {
    "apiserver": """admission_controller_admission_duration_seconds admission_step_admission_duration_seconds
        admission_webhook_admission_duration_seconds current_inflight_requests longrunning_requests request_total
        request_duration_seconds requested_deprecated_apis response_sizes storage_objects storage_size_bytes""",
    "cronjob_controller": "job_creation_skew_duration_seconds",
    "job_controller": "job_pods_finished_total job_sync_duration_seconds job_syncs_total jobs_finished_total",
    "kube_pod": "resource_limit resource_request",
    "kubernetes": "healthcheck healthchecks_total",
    "node_collector": "evictions_total",
    "scheduler": """framework_extension_point_duration_seconds pending_pods pod_scheduling_attempts preemption_victims
        preemption_attempts_total queue_incoming_pods_total schedule_attempts_total
        scheduling_attempt_duration_seconds""",
}
BATCH = "/apis/batch/v1/namespaces/default/"


def total(plane, metric, page="/metrics", **labels):
    samples = re.findall(rf"(?m)^{metric}(\{{.*\}})? (\S+)$", plane.curl(page)[1])
    return sum(float(value) for own, value in samples if all(f'{key}="{text}"' in own for key, text in labels.items()))


def create(plane, path, body):
    status, response = ask(connect(plane), "POST", path, body)
    assert status == 201, response


def test_the_reference_has_all():
    wanted = {f"{prefix}_{name}" for prefix, names in STABLE.items() for name in names.split()}
    assert not wanted - set(re.findall(r"`(\w+)`", (ROOT / "docs/reference/metrics.md").read_text()))


def test_requests(plane):
    size = len(plane.curl(CORE + "endpoints/kubernetes")[1])
    assert total(plane, "apiserver_response_sizes_sum", resource="endpoints", verb="GET") == size
    assert total(plane, "apiserver_requested_deprecated_apis", resource="endpoints", removed_release="") == 1
    assert total(plane, "apiserver_requested_deprecated_apis") == 1
    assert ask(connect(plane), "POST", "/api/v1/namespaces/absent/secrets", named())[0] == 404
    plugins = "apiserver_admission_controller_admission_duration_seconds"
    assert total(plane, plugins + "_count", name="NamespaceLifecycle", rejected="true") == 1


def test_the_service_level_leaves_out_webhooks(plane):
    create(plane, CORE + "secrets", named())
    # Nobody else deletes anything.
    assert ask(connect(plane), "DELETE", CORE + "secrets/x")[0] == 200
    webhook = total(plane, "apiserver_admission_webhook_admission_duration_seconds_sum", operation="DELETE")
    whole, own = (total(plane, f"apiserver_request_{sli}duration_seconds_sum", verb="DELETE") for sli in ("", "sli_"))
    assert 0 < webhook <= whole - own < whole


def test_resources_of_pods(plane):
    create(plane, CORE + "pods", pod({"resources": {"requests": {"cpu": "250m"}, "limits": {"memory": "1Ki"}}}))
    assert total(plane, "kube_pod_resource_request", "/metrics/resources", pod="x", unit="cores") == 0.25
    assert total(plane, "kube_pod_resource_limit", "/metrics/resources", pod="x", unit="bytes") == 1024
    assert plane.curl("/metrics/resources", token="nobody-token")[0] == 403


def test_jobs(plane):
    job = {"completions": 2, "completionMode": "Indexed", "template": pod(restartPolicy="Never")}
    create(plane, BATCH + "cronjobs", named(spec={"schedule": "0 0 1 1 *", "jobTemplate": {"spec": job}}))
    status = {"lastScheduleTime": "2020-01-01T00:00:00Z"}
    assert ask(connect(plane), "PUT", BATCH + "cronjobs/x/status", named(status=status))[0] == 200
    labels = {"completion_mode": "Indexed", "result": "succeeded"}
    eventually(lambda: total(plane, "job_controller_jobs_finished_total", reason="CompletionsReached", **labels) == 1)
    assert total(plane, "job_controller_job_pods_finished_total", **labels) == 2
    assert total(plane, "job_controller_job_syncs_total", action="pods_created") == 2
    assert total(plane, "cronjob_controller_job_creation_skew_duration_seconds_count") == 1


def test_evictions(plane):
    create(plane, "/api/v1/nodes", named(status={"conditions": [{"type": "Ready", "status": "False"}]}))
    eventually(lambda: "NoExecute" in str(plane.get("/api/v1/nodes/x")["spec"]))
    eventually(lambda: total(plane, "node_collector_evictions_total") == 1)


def test_the_page_is_plain_text(plane):
    labels = {"topology.kubernetes.io/region": "r", "topology.kubernetes.io/zone": "z"}
    create(plane, "/api/v1/nodes", {"metadata": {"name": "in-zone", "labels": labels}})
    eventually(lambda: 'node_collector_evictions_total{zone="r/z"}' in plane.curl("/metrics")[1])
    assert "\0" not in plane.curl("/metrics")[1]
