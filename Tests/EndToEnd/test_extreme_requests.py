"""No number in a request's options, in metadata, in an object that is not stored or in a flag ends the server."""

import base64
import contextlib
import itertools
import json
import random
import re
import subprocess
import urllib.parse

import pytest

from etcd import serve
from extreme_cluster import (
    ANY_POD,
    DEFAULT,
    DEPLOYMENTS,
    create,
    deploy,
    patch,
    prepare,
    read,
    reporting_crashes,
    roll_out,
    start,
    status_when,
)
from extremes import BASES, changed, changes, mixtures
from members import ask, connect
from plane import BIN, ControlPlane
from seeds import seeds

INT64 = [2**63 - 1, 2**63 - 2, -(2**63), 2**31 - 1, -(2**31), -1, 0]
INTEGERS = [*INT64, 2**63, 2**64 - 1]
DURATIONS = ["2562047h47m16.854775807s", "-2562047h47m16.854775808s", "1ns", "0s"]
PODS = DEFAULT + "/pods"


@contextlib.contextmanager
def surviving(plane, folder):
    """Yields a connection to a server, which must still work afterwards."""
    with reporting_crashes(plane, folder):
        connection = connect(plane, 120)
        prepare(connection, 100)
        yield connection
        roll_out(connect(plane, 120), "last")
    assert plane.stop() == 0


def continue_token(revision: int) -> str:
    text = json.dumps({"v": "meta.k8s.io/v1", "rv": revision, "start": "a"})
    return base64.urlsafe_b64encode(text.encode()).decode().rstrip("=")


def queries(chance: random.Random, **options: list):
    """Yields each value of each option, and then some pairs."""
    pairs = [(name, value) for name, values in {"timeout": DURATIONS, **options}.items() for value in values]
    for chosen in [[pair] for pair in pairs] + [chance.sample(pairs, 2) for _ in range(10)]:
        yield urllib.parse.urlencode(chosen)


@pytest.mark.parametrize("seed", seeds([1]))
@pytest.mark.parametrize("storage", ["log", "etcd"])
def test_options(tmp_path, etcd, storage, seed):
    plane = serve(tmp_path, etcd(), "--simulated-nodes", "3") if storage == "etcd" else start(tmp_path)
    listing = dict.fromkeys(["limit", "timeoutSeconds", "resourceVersion"], INTEGERS)
    listing["continue"] = [continue_token(revision) for revision in INTEGERS]
    logs = dict.fromkeys(["sinceSeconds", "tailLines", "limitBytes"], INTEGERS)
    logs["sinceTime"] = ["0000-01-01T00:00:00Z", "9999-12-31T23:59:59-23:59"]
    deletion = dict.fromkeys(["gracePeriodSeconds", "resourceVersion"], INTEGERS)
    with surviving(plane, tmp_path) as first:
        pod = f"{PODS}/{read(first, PODS)['items'][0]['metadata']['name']}"
        for method, path, options in [
            ("GET", f"{pod}?", {"resourceVersion": INTEGERS}),
            ("GET", f"{pod}/log?", logs),
            ("GET", f"{PODS}?", listing),
            ("GET", f"{PODS}?labelSelector=app%3Dfirst&resourceVersionMatch=Exact&", listing),
            ("GET", f"{PODS}?watch=1&", listing),
            ("GET", f"{PODS}?watch=1&sendInitialEvents=true&resourceVersionMatch=NotOlderThan&", listing),
            ("GET", "/apis/metrics.k8s.io/v1beta1/pods?", listing),
            ("DELETE", f"{pod}?dryRun=All&", deletion),
            ("DELETE", f"{PODS}?dryRun=All&", listing | deletion),
        ]:
            sent = {query: connect(plane, 120) for query in queries(random.Random(seed), **options)}
            for query, connection in sent.items():
                connection.request(method, path + query, headers={"Authorization": "Bearer admin-token"})
            statuses = {query: connection.getresponse().status for query, connection in sent.items()}
            # As in Kubernetes, a future revision or a tiny timeout gets 504, and a watch's invalid revision 500.
            failed = [query for query, status in statuses.items() if status >= 500 and status != 504]
            assert all("watch=1" in path and "resourceVersion=" in query for query in failed), (path, failed)
            assert set(statuses.values()).isdisjoint({401, 403, 404}), path
            for connection in sent.values():
                connection.close()


@pytest.mark.parametrize("seed", seeds([1]))
def test_validation_computes_with_numbers_that_it_rejects(tmp_path, seed):
    plane = start(tmp_path)
    with surviving(plane, tmp_path) as connection:
        for base in itertools.chain(*BASES.values()):
            for mixture in mixtures(plane, base, random.Random(seed), 12):
                body = json.loads(json.dumps({**mixture, "metadata": {"name": "NAME"}}).replace("NAME", "mixed"))
                status, response = ask(connection, "POST", base["path"] + "?dryRun=All", body)
                assert status in (201, 400, 403, 422), response


@pytest.mark.parametrize("seed", seeds([1]))
def test_kinds_that_are_not_stored(tmp_path, seed):
    plane = start(tmp_path)
    simulation = {"path": "/apis/scheduling.martlet.dev/v1/schedulingsimulations", "kind": "SchedulingSimulation"}
    additions = {"pods": [{"template": {"spec": ANY_POD}}], "nodes": [{"like": "node-1"}]}
    with surviving(plane, tmp_path) as connection:
        requests = []
        for spec, only in (additions, "^spec.(pods|nodes)"), ({"consolidate": {}}, "^spec.consolidate"):
            base = {**simulation, "spec": spec, "only": only}
            requests += [(base["path"], changed(base, [change])) for change in changes(plane, base)]
        for pod in mixtures(plane, BASES["pods"][0], random.Random(seed), 30):
            requests.append((simulation["path"], {"spec": {"pods": [{"count": 2, "template": {"spec": pod["spec"]}}]}}))
        for number in INT64:
            requests.append((f"{DEFAULT}/serviceaccounts/default/token", {"spec": {"expirationSeconds": number}}))
        for index, periods in enumerate(itertools.permutations(INT64, 2)):
            metadata = {"name": f"evicted-{index}"}
            create(connection, PODS, metadata["name"], spec={**ANY_POD, "nodeName": "absent"})
            eviction = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": metadata}
            path = f"{PODS}/{metadata['name']}/eviction"
            requests += [(path, {**eviction, "deleteOptions": {"gracePeriodSeconds": period}}) for period in periods]
        for path, body in requests:
            status, response = ask(connection, "POST", path, body)
            assert status in (201, 400, 403, 422) or (status == 404 and path.endswith("/eviction")), response


def test_metadata_and_annotations(tmp_path):
    names = ["revision", "desired-replicas", "max-replicas"]
    keys = [f"deployment.kubernetes.io/{name}" for name in names] + ["deprecated.deployment.rollback.to"]
    keys += [f"batch.kubernetes.io/job-{name}" for name in ("index-failure-count", "completion-index")]
    keys += ["deprecated.daemonset.template.generation", "controller.kubernetes.io/pod-deletion-cost"]
    apps, jobs = "/apis/apps/v1/namespaces/default", "/apis/batch/v1/namespaces/default/jobs"
    with surviving(start(tmp_path), tmp_path) as connection:
        deploy(connection, "web", ANY_POD)
        template = {"metadata": {"labels": {"app": "agent"}}, "spec": {**ANY_POD, "nodeName": "node-1"}}
        selector = {"matchLabels": {"app": "agent"}}
        create(connection, f"{apps}/daemonsets", "agent", spec={"selector": selector, "template": template})
        job = {"completionMode": "Indexed", "completions": 1, "backoffLimitPerIndex": 100}
        job["template"] = {"spec": {**ANY_POD, "restartPolicy": "Never", "schedulerName": "none"}}
        create(connection, jobs, "batch", spec=job)
        for step, number in enumerate(INT64):
            edits = [{"annotations": {key: str(number)}} for key in keys] + [{"resourceVersion": str(number)}]
            edits += [{"generation": number}, {"deletionGracePeriodSeconds": number}]
            for path in DEPLOYMENTS, f"{apps}/replicasets", f"{apps}/daemonsets", PODS:
                for item, edit in itertools.product(read(connection, path)["items"], edits):
                    status, response = patch(connection, f"{path}/{item['metadata']['name']}", {"metadata": edit})
                    assert status < 500, response
            spec = {"replicas": 1 + step % 2, "template": {"metadata": {"annotations": {"step": str(step % 2)}}}}
            generation = patch(connection, f"{DEPLOYMENTS}/web", {"spec": spec})[1]["metadata"]["generation"]
            status_when(connection, f"{DEPLOYMENTS}/web", lambda it, n=generation: it["observedGeneration"] >= n)


def test_flags(tmp_path):
    """A flag whose default is a number either refuses an extreme one, or the server works with it."""
    usage = subprocess.run([BIN / "martlet", "serve", "--help-hidden"], check=True, capture_output=True, text=True)
    entries = [" ".join(entry.split()) for entry in re.split(r"\n(?=  -)", usage.stdout)]
    flags = [found[1] for entry in entries if (found := re.search(r"(--[\w-]+) <.*\(default: \d+\)", entry))]
    assert "--max-requests-inflight" in flags
    failures = []
    for index, (flag, number) in enumerate(itertools.product(flags, [2**63 - 1, -(2**63)])):
        folder = tmp_path / str(index)
        folder.mkdir()
        audit = ("--audit-log-path", folder / "audit.log", "--audit-policy-file", folder / "policy.yaml")
        audit[-1].write_text("{apiVersion: audit.k8s.io/v1, kind: Policy, rules: [{level: Metadata}]}")
        plane = ControlPlane(folder, "--unsafe-no-fsync=true", *audit, f"{flag}={number}")
        plane.launch()
        if line := plane.process.stdout.readline():
            plane.url = line.split()[1]
            with reporting_crashes(plane, folder):
                assert ask(connect(plane, 120), "GET", PODS)[0] == 200
            plane.stop()
        if plane.process.wait() < 0:
            failures.append((flag, number, plane.process.returncode))
    assert failures == []
