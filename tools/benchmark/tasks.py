"""The tasks of a render farm, as Jobs, as one Indexed Job and as bare pods."""

import random
from typing import Any

from mix.objects import Object

TTL_SECONDS = 2
NODE_LABEL = {"pool": "batch"}
#: A ConfigMap that each pod mounts.
SETTINGS = "settings"


def template(number: int, seed: int, is_restricted: bool) -> Object:
    chance = random.Random(f"{seed}-{number}")
    amounts = {"cpu": f"{100 + chance.randrange(40) * 100}m", "memory": f"{256 + chance.randrange(64) * 128}Mi"}
    container: Object = {
        "name": "main", "image": "example.com/render:1.2.3",
        "args": ["--frame", str(number), "--out", f"/scratch/{number}"],
        "resources": {"requests": amounts, "limits": amounts},
        "env": [{"name": f"SETTING_{index}", "value": f"s3://bucket/run-{number}/part-{chance.randrange(10**6)}"}
                for index in range(8 + chance.randrange(9))],
        "volumeMounts": [{"name": "scratch", "mountPath": "/scratch"},
                         {"name": SETTINGS, "mountPath": "/etc/settings"}]}
    spec: Object = {
        "restartPolicy": "Never", "nodeSelector": NODE_LABEL, "tolerations": [{"key": "batch", "operator": "Exists"}],
        "containers": [container],
        "volumes": [{"name": "scratch", "emptyDir": {}}, {"name": SETTINGS, "configMap": {"name": SETTINGS}}]}
    if is_restricted:
        container["securityContext"] = {"allowPrivilegeEscalation": False, "capabilities": {"drop": ["ALL"]}}
        spec["securityContext"] = {"runAsNonRoot": True, "seccompProfile": {"type": "RuntimeDefault"}}
    labels = {"app": "render", "run": "nightly", "task": f"t{number}", "team": "lighting"}
    return {"metadata": {"labels": labels}, "spec": spec}


def metadata(number: int, pod: Object) -> Object:
    return {"name": f"task-{number}", "labels": pod["metadata"]["labels"],
            "annotations": {"example.com/url": f"https://example.com/tasks/{number}"}}


def job(number: int, pod: Object, **spec: Any) -> Object:
    return {"apiVersion": "batch/v1", "kind": "Job", "metadata": metadata(number, pod),
            "spec": {"backoffLimit": 2, "ttlSecondsAfterFinished": TTL_SECONDS, "template": pod, **spec}}


def jobs(pods: list[Object]) -> list[Object]:
    return [job(number, pod) for number, pod in enumerate(pods)]


def indexed_job(pods: list[Object]) -> list[Object]:
    return [job(0, pods[0], completionMode="Indexed", completions=len(pods), parallelism=len(pods))]


def bare_pods(pods: list[Object]) -> list[Object]:
    return [{"apiVersion": "v1", "kind": "Pod", "metadata": metadata(number, pod), "spec": pod["spec"]}
            for number, pod in enumerate(pods)]
