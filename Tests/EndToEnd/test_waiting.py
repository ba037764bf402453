"""A request that waits for another service, another request or its client keeps no seat or thread from other requests.

The server has one priority level with a single seat for the user `nobody`, so that one held seat stops that user."""

import base64
import http.server
import json
import ssl
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

from addresses import own_address
from api_requests import as_user
from bulk_service import bulk as bulk
from bulk_service import connect
from plane import ControlPlane, make_key_and_certificate
from waiting import eventually

DEFAULT = "/api/v1/namespaces/default"
FLOWS = "/apis/flowcontrol.apiserver.k8s.io/v1"
ADMISSION = "/apis/admissionregistration.k8s.io/v1"
RBAC = "/apis/rbac.authorization.k8s.io/v1"
#: More than the server has threads for long requests.
WAITERS = 20


class Service(http.server.BaseHTTPRequestHandler):
    """All webhooks and an extension API server. A request with the word `slow` waits until the test ends it."""

    def do_POST(self):
        body = self.rfile.read(int(self.headers["content-length"] or 0))
        if b"slow" in body + self.path.encode():
            self.server.waiting.append(self.path)
            self.server.ending.wait()
        self.send_response(200)
        self.send_header("content-type", "application/json")
        self.end_headers()
        review = json.loads(body or "{}")
        request = review.pop("request", {})
        converted = [{**item, "apiVersion": request["desiredAPIVersion"]} for item in request.get("objects", [])]
        response = {"uid": request.get("uid"), "allowed": True, "result": {"status": "Success"}}
        review |= {"status": {"allowed": False}, "response": {**response, "convertedObjects": converted}}
        self.wfile.write(json.dumps(review).encode())

    do_GET = do_POST  # noqa: N815

    def log_message(self, *words):
        pass


class Server(http.server.ThreadingHTTPServer):
    request_queue_size = 128


@pytest.fixture(scope="module")
def service(tmp_path_factory):
    key, certificate = make_key_and_certificate(tmp_path_factory.mktemp("service"), "service")
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(certificate, key)
    server = Server(("", 0), Service)
    server.socket = context.wrap_socket(server.socket, server_side=True, do_handshake_on_connect=False)
    server.url = f"https://127.0.0.1:{server.server_port}"
    server.authority = base64.b64encode(certificate.read_bytes()).decode()
    threading.Thread(target=server.serve_forever, daemon=True).start()
    yield server
    server.shutdown()


def create(plane, path, name, **fields):
    status, body = as_user(plane, "admin", "POST", path, {"metadata": {"name": name}, **fields})
    assert status == 201, body


def grant(plane, groups, verbs):
    create(plane, RBAC + "/clusterroles", "some", rules=[{"apiGroups": groups, "resources": ["*"], "verbs": verbs}])
    role = {"kind": "ClusterRole", "name": "some"}
    create(plane, RBAC + "/clusterrolebindings", "some", roleRef=role, subjects=[{"kind": "User", "name": "nobody"}])


def limit_to_one_seat(plane):
    queuing = {"type": "Queue", "queuing": {"queues": 1, "handSize": 1, "queueLengthLimit": 2000}}
    limited = {"nominalConcurrencyShares": 1, "borrowingLimitPercent": 0, "limitResponse": queuing}
    create(plane, FLOWS + "/prioritylevelconfigurations", "one", spec={"type": "Limited", "limited": limited})
    everything = {"verbs": ["*"], "apiGroups": ["*"], "resources": ["*"], "clusterScope": True, "namespaces": ["*"]}
    rule = {"subjects": [{"kind": "User", "user": {"name": "nobody"}}], "resourceRules": [everything]}
    spec = {"priorityLevelConfiguration": {"name": "one"}, "matchingPrecedence": 5, "rules": [rule]}
    create(plane, FLOWS + "/flowschemas", "one", spec=spec)
    seats = 'apiserver_flowcontrol_nominal_limit_seats{priority_level="one"} 1\n'
    eventually(lambda: seats in plane.curl("/metrics")[1])


@pytest.fixture(scope="module")
def server(tmp_path_factory, service):
    folder = tmp_path_factory.mktemp("waiting")
    cluster = {"server": service.url, "certificate-authority-data": service.authority}
    kubeconfig = {
        "current-context": "c",
        "clusters": [{"name": "c", "cluster": cluster}],
        "contexts": [{"name": "c", "context": {"cluster": "c"}}],
    }
    (folder / "webhook").write_text(json.dumps(kubeconfig))
    plane = ControlPlane(
        folder,
        *("--simulated-nodes", "1", "--max-requests-inflight", "100", "--max-mutating-requests-inflight", "100"),
        *("--authorization-mode", "RBAC,Webhook", "--authorization-webhook-config-file", folder / "webhook"),
        *("--authentication-token-webhook-config-file", folder / "webhook"),
    ).start()
    groups = ["", "example.com", "remote.example.com", "scheduling.martlet.dev", "rbac.authorization.k8s.io"]
    grant(plane, [*groups, "authentication.k8s.io"], ["get", "list", "watch", "create"])
    limit_to_one_seat(plane)
    yield plane
    assert plane.stop() == 0


def authorization(plane, service):
    return lambda name: ("GET", f"/apis/apps/v1/namespaces/default/deployments/{name}")


def access_review(plane, service):
    path = "/apis/authorization.k8s.io/v1/selfsubjectaccessreviews"
    return lambda name: ("POST", path, {"spec": {"resourceAttributes": {"verb": "delete", "resource": name}}})


def token_review(plane, service):
    return lambda name: ("POST", "/apis/authentication.k8s.io/v1/tokenreviews", {"spec": {"token": name}})


def role_escalation(plane, service):
    rules = [{"apiGroups": [""], "resources": ["pods"], "verbs": ["delete"]}]
    path = RBAC + "/namespaces/default/rolebindings"
    create(plane, RBAC + "/namespaces/default/roles", "slow-role", rules=rules)
    return lambda name: ("POST", path, {"metadata": {"name": name}, "roleRef": {"kind": "Role", "name": "slow-role"}})


def rules_for(resource):
    return [{"operations": ["CREATE"], "apiGroups": [""], "apiVersions": ["v1"], "resources": [resource]}]


def admission_policy(plane, service):
    expression = "authorizer.group('a').resource(object.metadata.name).check('delete').allowed()"
    spec = {"matchConstraints": {"resourceRules": rules_for("secrets")}, "validations": [{"expression": expression}]}
    create(plane, ADMISSION + "/validatingadmissionpolicies", "asks", spec=spec)
    binding = {"policyName": "asks", "validationActions": ["Deny"]}
    create(plane, ADMISSION + "/validatingadmissionpolicybindings", "asks", spec=binding)

    def request(name):
        return "POST", DEFAULT + "/secrets?dryRun=All", {"metadata": {"name": name}}

    eventually(lambda: as_user(plane, "nobody", *request("fast"))[0] == 422)
    return request


def admission_webhook(plane, service):
    webhook = {
        "name": "a.example.com",
        "clientConfig": {"url": service.url, "caBundle": service.authority},
        "sideEffects": "None",
        "admissionReviewVersions": ["v1"],
        "timeoutSeconds": 30,
        "rules": rules_for("serviceaccounts"),
    }
    create(plane, ADMISSION + "/validatingwebhookconfigurations", "waits", webhooks=[webhook])
    return lambda name: ("POST", DEFAULT + "/serviceaccounts", {"metadata": {"name": name}})


def conversion_webhook(plane, service):
    schema = {"openAPIV3Schema": {"type": "object"}}
    webhook = {"conversionReviewVersions": ["v1"], "clientConfig": {"url": service.url, "caBundle": service.authority}}
    spec = {
        "group": "example.com",
        "scope": "Cluster",
        "names": {"plural": "ponds", "kind": "Pond"},
        "versions": [
            {"name": name, "served": True, "storage": name == "v1", "schema": schema} for name in ("v1", "v2")
        ],
        "conversion": {"strategy": "Webhook", "webhook": webhook},
    }
    create(plane, "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", "ponds.example.com", spec=spec)
    eventually(lambda: plane.curl("/apis/example.com/v1/ponds")[0] == 200)
    for number in range(WAITERS):
        create(plane, "/apis/example.com/v1/ponds", f"slow-{number}", apiVersion="example.com/v1", kind="Pond")
    return lambda name: ("GET", f"/apis/example.com/v2/ponds/{name}")


def extension_server(plane, service):
    create(plane, DEFAULT + "/services", "remote", spec={"ports": [{"port": 443}]})
    create(
        plane,
        "/apis/discovery.k8s.io/v1/namespaces/default/endpointslices",
        "remote",
        metadata={"name": "remote", "labels": {"kubernetes.io/service-name": "remote"}},
        addressType="IPv4",
        endpoints=[{"addresses": [own_address()]}],
        ports=[{"name": "", "port": service.server_port}],
    )
    spec = {
        "group": "remote.example.com",
        "version": "v1",
        "service": {"name": "remote", "namespace": "default"},
        "insecureSkipTLSVerify": True,
        "groupPriorityMinimum": 100,
        "versionPriority": 10,
    }
    create(plane, "/apis/apiregistration.k8s.io/v1/apiservices", "v1.remote.example.com", spec=spec)
    eventually(lambda: plane.curl("/apis/remote.example.com/v1/lakes/fast")[0] == 200)
    return lambda name: ("GET", f"/apis/remote.example.com/v1/lakes/{name}")


def is_served(plane):
    status, _ = as_user(plane, "nobody", "POST", DEFAULT + "/configmaps?dryRun=All", {"metadata": {"name": "other"}})
    return status == 201


@pytest.mark.parametrize(
    "prepare",
    [
        authorization,
        access_review,
        token_review,
        role_escalation,
        admission_policy,
        admission_webhook,
        conversion_webhook,
        extension_server,
    ],
)
def test_requests_go_on_while_others_wait_for(server, service, prepare):
    service.waiting, service.ending = [], threading.Event()
    request = prepare(server, service)
    with ThreadPoolExecutor(WAITERS) as pool:
        try:
            waiters = [pool.submit(as_user, server, "nobody", *request(f"slow-{n}")) for n in range(WAITERS)]
            eventually(lambda: len(service.waiting) >= WAITERS)
            assert is_served(server)
            assert not any(waiter.done() for waiter in waiters)
        finally:
            service.ending.set()
        assert all(waiter.result()[0] < 429 for waiter in waiters)


def test_a_simulation_needs_one_seat(server):
    template = {"spec": {"containers": [{"name": "a", "image": "a"}]}}
    path = "/apis/scheduling.martlet.dev/v1/schedulingsimulations"
    eventually(lambda: server.curl(DEFAULT + "/serviceaccounts/default")[0] == 200)
    status, body = as_user(server, "nobody", "POST", path, {"spec": {"pods": [{"template": template}]}})
    assert status == 201, body


def test_follow_with_the_most_names_needs_one_seat(server, bulk):  # noqa: F811
    create(server, DEFAULT + "/configmaps", "map-777")
    target = bulk.Target(api_version="v1", resource="configmaps", namespace="default")
    selection = bulk.Selection(target=target, names=[f"map-{number}" for number in range(1000)])
    with connect(server, "nobody-token") as channel:
        call = bulk.Stub(channel).Follow(bulk.FollowRequest(selections=[selection]), timeout=300)
        first = next(call)
        assert [change.object.name for change in first.changes] == ["map-777"]
        assert is_served(server)


@pytest.mark.parametrize("method", ["Read", "Follow"])
def test_a_client_that_does_not_read_keeps_no_seat(server, bulk, method):  # noqa: F811
    namespace = method.lower()
    create(server, "/api/v1/namespaces", namespace)
    for number in range(24):
        create(server, f"/api/v1/namespaces/{namespace}/configmaps", f"large-{number}", data={"a": "x" * 500_000})
    selection = bulk.Selection(target=bulk.Target(api_version="v1", resource="configmaps", namespace=namespace))
    request = getattr(bulk, method + "Request")(selections=[selection], view=bulk.VIEW_OBJECT)
    with connect(server, "nobody-token", options=[("grpc.http2.bdp_probe", 0)]) as channel:
        call = getattr(bulk.Stub(channel), method)(request)
        next(call)
        assert is_served(server)
        assert call.is_active()
