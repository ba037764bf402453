"""REST is the judge of the bulk service.

Three servers get the same operations: over REST, in bulk, and in atomic batches. Their outcomes, objects and audit
events may differ only as docs/reference/bulk.md says. Concurrent requests of all three forms must have the outcomes of
a serial order, on each storage back end. The lists of bulk_lists.py must have the same effects through both clients as
one by one, also if responses are lost and the leader changes.
"""

import base64
import http.client
import http.server
import json
import random
import re
import ssl
import subprocess
import sys
import threading

import pytest

import bulk_lists
import bulk_operations as generated
from bulk_histories import DISTURBANCES, History
from bulk_operations import CLUSTER_SCOPED, KINDS, SENDERS, SUBRESOURCES
from bulk_programs import GoModule, python_environment
from bulk_service import bulk as bulk
from bulk_service import credentials, grpc
from bulk_site import Site
from plane import API_ONLY, ROOT, TOKENS, UNVERIFIED, ControlPlane, make_key_and_certificate
from seeds import seeds
from waiting import PATIENCE_SECONDS, eventually

STEPS = 60
AGENT = "judge/1"
PATCH_TYPES = {
    "merge": "merge-patch+json",
    "json": "json-patch+json",
    "strategic": "strategic-merge-patch+json",
    "apply": "apply-patch+yaml",
    "forced-apply": "apply-patch+yaml",
}
CALL_CODES = {
    grpc.StatusCode.UNAUTHENTICATED: 401,
    grpc.StatusCode.PERMISSION_DENIED: 403,
    grpc.StatusCode.NOT_FOUND: 404,
}
#: What each server chooses by itself: UIDs, times, revisions and tokens.
CHOSEN = re.compile(
    r'[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}|\d{4}-\d\d-\d\dT[\d:.]+Z|eyJ[\w.-]+|(?<=esourceVersion": ")\d+'
)


def normal(value):
    if isinstance(value, list):
        return [normal(item) for item in value]
    if not isinstance(value, dict):
        return CHOSEN.sub("*", value) if isinstance(value, str) else value
    result = {key: bool(item) if key == "resourceVersion" else normal(item) for key, item in value.items()}
    if isinstance(result.get("managedFields"), list):  # They are in the order of their times.
        result["managedFields"].sort(key=json.dumps)
    return result


class Webhook(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    wbufsize = -1

    def do_POST(self):
        request = json.loads(self.rfile.read(int(self.headers["content-length"])))["request"]
        seen = {key: request[key] for key in ["operation", "userInfo", "dryRun", "options", "requestKind"]}
        response = {
            "uid": request["uid"],
            "allowed": True,
            "auditAnnotations": {"seen": json.dumps(seen, sort_keys=True)},
        }
        colour = (request["object"] or {}).get("data", {}).get("colour")
        if self.path.startswith("/label") and colour == "red":
            patch = [{"op": "add", "path": "/data/by", "value": request["userInfo"]["username"]}]
            response |= {
                "patchType": "JSONPatch",
                "patch": base64.b64encode(json.dumps(patch).encode()).decode(),
                "warnings": ["labelled"],
            }
        if self.path.startswith("/check") and colour in ("blue", "gone"):
            status = {"code": 403 if colour == "blue" else 404, "message": colour}
            response |= {"allowed": False, "status": status, "warnings": ["denied"]}
        body = json.dumps(
            {"apiVersion": "admission.k8s.io/v1", "kind": "AdmissionReview", "response": response}
        ).encode()
        self.send_response(200)
        self.send_header("content-length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *words):
        pass


def collection(resource, namespace):
    version = KINDS[resource][0]
    scope = "" if resource in CLUSTER_SCOPED else f"namespaces/{namespace}/"
    return f"/{'api' if version == 'v1' else 'apis'}/{version}/{scope}{resource}"


class Server:
    def __init__(self, folder, bulk):
        policy, self.bulk = folder / "policy.json", bulk
        policy.write_text(
            json.dumps(
                {
                    "apiVersion": "audit.k8s.io/v1",
                    "kind": "Policy",
                    "rules": [
                        {"level": "None", "users": ["observer", "system:apiserver"]},
                        {"level": "RequestResponse"},
                    ],
                }
            )
        )
        self.plane = ControlPlane(
            folder, *API_ONLY, "--audit-policy-file", policy, "--audit-log-path", folder / "audit.log"
        )
        self.plane.tokens.write_text(
            TOKENS + 'ann-token,ann,3\ncarl-token,carl,4\nobserver-token,observer,5,"system:masters"\n'
        )
        address = self.plane.start().url.removeprefix("https://")
        self.connection = http.client.HTTPSConnection(address, context=UNVERIFIED, timeout=PATIENCE_SECONDS)
        self.log = (folder / "audit.log").open()
        self.channel = grpc.secure_channel(
            address, grpc.ssl_channel_credentials(credentials(self.plane)[0]), [("grpc.primary_user_agent", AGENT)]
        )
        self.stub = bulk.Stub(self.channel)

    def request(self, method, path, body=None, headers=None):
        headers = {"authorization": "Bearer observer-token"} if headers is None else headers
        self.connection.request(
            method, path, None if body is None else json.dumps(body), {"content-type": "application/json", **headers}
        )
        response = self.connection.getresponse()
        warnings = [json.loads(text.removeprefix("299 - ")) for text in response.headers.get_all("warning", [])]
        return response.status, json.loads(response.read()), warnings

    def add(self, objects):
        patching = {"authorization": "Bearer observer-token", "content-type": "application/merge-patch+json"}
        for path, body in objects:
            is_status = path.endswith("/status")
            code, response, _ = self.request(
                "PATCH" if is_status else "POST", path, body, patching if is_status else None
            )
            assert code < 300, response

    def objects(self, namespace):
        paths = [collection(resource, namespace) for resource in KINDS if resource not in CLUSTER_SCOPED]
        paths += [
            f"{collection(resource, '')}/{namespace}" for resource in ["namespaces", "certificatesigningrequests"]
        ]
        paths += [
            f"/api/v1/namespaces/{namespace}/resourcequotas",
            f"/apis/policy/v1/namespaces/{namespace}/poddisruptionbudgets",
        ]
        return {path: normal(self.request("GET", path)[1]) for path in paths}

    def events(self):
        """The new audit events. The log has a request's last one before its client has the response."""
        events = [json.loads(line) for line in self.log.readlines()]
        for event in events:
            event.get("annotations", {}).pop("apiserver.latency.k8s.io/total", None)
            event["userAgent"] = event.get("userAgent", "").split(" ")[0]  # gRPC adds its own name.
        return [normal(event) for event in events if event["userAgent"] == AGENT]

    def over_rest(self, operation, step):
        query = {
            "fieldManager": step.manager,
            "fieldValidation": step.validation,
            "dryRun": "All" * step.is_dry_run,
            "force": "true" * (operation.action == "forced-apply"),
        }
        path = collection(operation.resource, step.namespace)
        if operation.action != "create" or operation.subresource:
            path = f"{path}/{operation.name}/{operation.subresource}".removesuffix("/")
        path = (path + "?" + "&".join(f"{key}={value}" for key, value in query.items() if value)).removesuffix("?")
        method = {"create": "POST", "update": "PUT", "delete": "DELETE"}.get(operation.action, "PATCH")
        body = operation.body | {"dryRun": ["All"]} if method == "DELETE" and step.is_dry_run else operation.body
        headers = {"content-type": "application/" + PATCH_TYPES.get(operation.action, "json"), "user-agent": AGENT}
        code, body, warnings = self.request(method, path, body, headers | step.metadata)
        return normal([code, body if code < 300 else [body.get("reason", ""), body["message"]], warnings])

    def message(self, number, operation, namespace):
        bulk, action, body = self.bulk, operation.action, operation.body
        message = bulk.Operation(
            id=number,
            target=bulk.Target(
                api_version=KINDS[operation.resource][0],
                resource=operation.resource,
                name=operation.name,
                namespace="" if operation.resource in CLUSTER_SCOPED else namespace,
                subresource=operation.subresource,
            ),
        )
        if action == "delete":
            message.delete.CopyFrom(
                bulk.Delete(
                    uid=body.get("preconditions", {}).get("uid"),
                    propagation_policy=body.get("propagationPolicy"),
                    grace_period_seconds=body.get("gracePeriodSeconds"),
                )
            )
        elif action in ("create", "update"):
            getattr(message, action).object = json.dumps(body).encode()
        elif action.endswith("apply"):
            message.apply.CopyFrom(bulk.Apply(object=json.dumps(body).encode(), force=action == "forced-apply"))
        else:
            message.patch.CopyFrom(
                bulk.Patch(type=["merge", "json", "strategic"].index(action) + 1, patch=json.dumps(body).encode())
            )
        return message

    def in_bulk(self, operations, step, **fields):
        batch = self.bulk.Batch(
            operations=[self.message(number, one, step.namespace) for number, one in enumerate(operations)],
            encoding="ENCODING_JSON",
            view="VIEW_OBJECT",
            field_manager=step.manager,
            field_validation=step.validation,
            **{"dry_run": step.is_dry_run, **fields},
        )
        outcomes = self.stub.Write(batch, metadata=tuple(step.metadata.items()), timeout=PATIENCE_SECONDS).outcomes
        return [
            normal(
                [one.code, json.loads(one.object) if one.code < 300 else [one.reason, one.message], list(one.warnings)]
            )
            for one in outcomes
        ]


class Step:
    """What the operations of a batch have in common."""

    def __init__(self, chance, namespace):
        self.namespace = namespace
        token, user = chance.choice(SENDERS)
        fields = {
            "authorization": token and f"Bearer {token}",
            "impersonate-user": user and user.format(namespace=namespace),
        }
        self.metadata = {name: value for name, value in fields.items() if value}
        self.is_refused = (token, user) in SENDERS[-2:]
        self.manager = chance.choice(["one", "one", "two", "two", ""])
        self.validation = chance.choice(["", "", "Strict", "Ignore"])
        self.is_dry_run = chance.random() < 0.15
        # Only in an atomic batch does a dry run see the earlier ones.
        count = 1 if self.is_dry_run or self.is_refused else chance.randint(1, 5)
        self.operations = [generated.operation(chance, namespace) for _ in range(count)]


@pytest.fixture(scope="module")
def servers(tmp_path_factory, bulk):
    key, certificate = make_key_and_certificate(tmp_path_factory.mktemp("webhooks"), "webhooks")
    webhooks = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Webhook)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(certificate, key)
    webhooks.socket = context.wrap_socket(webhooks.socket, server_side=True, do_handshake_on_connect=False)
    threading.Thread(target=webhooks.serve_forever, daemon=True).start()
    authority = base64.b64encode(certificate.read_bytes()).decode()
    request = subprocess.run(
        ["openssl", "req", "-new", "-key", key, "-subj", "/CN=a"], capture_output=True, check=True
    ).stdout
    servers = [Server(tmp_path_factory.mktemp(name), bulk) for name in ["rest", "bulk", "atomic"]]
    for server in servers:
        server.add(
            generated.cluster_objects(
                lambda path: {"url": f"https://127.0.0.1:{webhooks.server_port}/{path}", "caBundle": authority}
            )
        )
        server.certificate_request = base64.b64encode(request).decode()
        eventually(lambda server=server: server.request("GET", collection("trees", "default"))[0] == 200)
    yield servers
    for server in servers:
        server.channel.close()
        assert server.plane.stop() == 0
    webhooks.shutdown()


def completed(events):
    return [event for event in events if event["stage"] != "RequestReceived"]


def compare_refusal(rest, others, step):
    """The whole call is refused, so its only event names the method in place of the object."""

    def summary(event):
        return [event.get(key) for key in ["stage", "user", "impersonatedUser", "sourceIPs"]], event["responseStatus"][
            "code"
        ]

    code = rest.over_rest(step.operations[0], step)[0]
    expected = [summary(event) for event in completed(rest.events())]
    for server, is_atomic in zip(others, [False, True], strict=True):
        with pytest.raises(grpc.RpcError) as failure:
            server.in_bulk(step.operations, step, atomic=is_atomic)
        assert CALL_CODES[failure.value.code()] == code
        assert [summary(event) for event in server.events()] == expected, "audit events"


def compare_writes(rest, plain, atomic, step):
    """Returns the outcomes over REST, up to the first rejection."""
    expected = []
    for operation in step.operations:
        expected.append(rest.over_rest(operation, step))
        assert plain.in_bulk([operation], step) == expected[-1:], f"outcome of {operation}"
        if expected[-1][0] >= 300:
            break
    events = rest.events()
    assert plain.events() == events, "audit events"

    done = step.operations[: sum(code < 300 for code, _, _ in expected)]
    is_refused = len(done) < len(step.operations)
    codes = [code if code >= 300 or not is_refused else 424 for code, _, _ in expected]
    codes += [424] * (len(step.operations) - len(codes))
    before = atomic.objects(step.namespace)
    predicted = atomic.in_bulk(step.operations, step, atomic=True, dry_run=True)
    assert [code for code, _, _ in predicted] == codes, "dry run"
    atomic.events()
    if is_refused:
        outcomes = atomic.in_bulk(step.operations, step, atomic=True)
        assert [code for code, _, _ in outcomes] == codes and outcomes[len(done)] == expected[-1], "rejected batch"
        rejected, *others = completed(atomic.events())
        assert rejected == events[-1] and [event["responseStatus"]["code"] for event in others] == [424] * len(done)
    assert atomic.objects(step.namespace) == before, "objects after a dry run or a rejected batch"
    assert atomic.in_bulk(done, step, atomic=True) == expected[: len(done)], "outcomes of the atomic batch"
    assert completed(atomic.events()) == completed(events)[: len(done)], "audit events of the atomic batch"
    return expected


def compare_read(rest, plain, step, resource, name):
    path = f"{collection(resource, step.namespace)}/{name}".removesuffix("/")
    code, body, _ = rest.request("GET", path, headers={"user-agent": AGENT, **step.metadata})
    target = plain.bulk.Target(api_version=KINDS[resource][0], resource=resource, namespace=step.namespace, name=name)
    request = plain.bulk.ReadRequest(selections=[{"target": target}], encoding="ENCODING_JSON", view="VIEW_OBJECT")
    try:
        results = list(plain.stub.Read(request, metadata=tuple(step.metadata.items())))
        found = [json.loads(one.object) for result in results for one in result.objects]
    except grpc.RpcError as error:
        assert (CALL_CODES[error.code()], error.details()) == (code, body["message"])
    else:
        # A missing object is left out.
        listed = [] if code == 404 else [body] if name else body["items"]
        assert normal(found) == [
            normal(dict(zip(["apiVersion", "kind"], KINDS[resource], strict=True)) | one) for one in listed
        ]
    # The event of a list follows its last byte.
    expected = []
    eventually(lambda: expected.extend(rest.events()) or completed(expected))
    shown = ["stage", "verb", "requestURI", "user", "impersonatedUser", "sourceIPs", "objectRef", "annotations"]
    assert [[event.get(key) for key in shown] for event in plain.events()] == [
        [event.get(key) for key in shown] for event in expected
    ]


@pytest.mark.self_checks
@pytest.mark.parametrize("seed", seeds([1, 2, 3]))
def test_operations_have_the_same_effects(servers, seed):
    rest, plain, atomic = servers
    chance, namespace = random.Random(seed), f"seed-{seed}"
    for server in servers:
        server.add(generated.namespace_objects(namespace, server.certificate_request))
        server.events()
    codes = set()
    for number in range(STEPS):
        step = Step(chance, namespace)
        print(number, vars(step))
        if step.is_refused:
            compare_refusal(rest, [plain, atomic], step)
            continue
        codes |= {code for code, _, _ in compare_writes(rest, plain, atomic, step)}
        expected = rest.objects(namespace)
        assert plain.objects(namespace) == expected, "objects"
        assert atomic.objects(namespace) == expected, "objects after the atomic batch"
        compare_read(rest, plain, step, chance.choice(["configmaps", "pods", "trees"]), chance.choice(["", "a"]))
    assert codes >= {200, 201, 403, 404}


@pytest.mark.self_checks
def test_every_writable_subresource_is_generated(servers):
    groups = [
        version["groupVersion"]
        for group in servers[0].request("GET", "/apis")[1]["groups"]
        for version in group["versions"]
    ]
    served = {
        resource["name"].partition("/")[2]
        for path in ["/api/v1", *(f"/apis/{group}" for group in groups)]
        for resource in servers[0].request("GET", path)[1]["resources"]
        if set(resource["verbs"]) - {"get"}
    }
    chance = random.Random(1)
    assert {generated.operation(chance, "a").subresource for _ in range(1000)} == SUBRESOURCES | {""}
    assert served - {"", "attach", "exec", "portforward", "proxy"} == SUBRESOURCES


@pytest.fixture(scope="module", params=[pytest.param("one", marks=pytest.mark.self_checks), "members", "etcd"])
def site(request, tmp_path_factory, bulk):
    with Site(tmp_path_factory.mktemp(request.param), bulk, request.param) as site:
        yield site


@pytest.mark.parametrize("seed", seeds([1]))
@pytest.mark.parametrize("disturbance", DISTURBANCES)
def test_concurrent_requests_have_a_serial_order(site, disturbance, seed):
    history = History(site, random.Random(f"{disturbance} {seed}"), f"{disturbance}-{seed}")
    for is_replaced in [False, True]:
        history.play(disturbance, is_replaced)
        history.check()


@pytest.fixture(scope="module", params=["members", "etcd"])
def cluster(request, tmp_path_factory):
    with bulk_lists.Cluster(tmp_path_factory.mktemp(request.param), request.param) as cluster:
        yield cluster


@pytest.fixture(scope="module")
def programs(tmp_path_factory):
    """The first words of the command that writes a list with each client, and its environment."""
    folder = tmp_path_factory.mktemp("programs")
    module = GoModule(folder)
    module.add_program("lists", (ROOT / "Tests/EndToEnd/write_list.go").read_text())
    module.run("go", "build", "-o", folder / "write_list", "./lists")
    return {"python": ([sys.executable, ROOT / "Tests/EndToEnd/write_list.py"], python_environment(folder)),
            "go": ([folder / "write_list"], None)}


def possible_codes(code):
    """The codes that the guide allows after an interruption, in place of the code of the REST request."""
    return {code, 200 if code < 300 else 504}


@pytest.mark.parametrize("seed", seeds([1]))
@pytest.mark.parametrize("disturbance", ["none", "losses", "failover"])
@pytest.mark.parametrize("client", ["python", "go"])
def test_a_list_equals_its_requests_sent_one_by_one(cluster, programs, tmp_path, client, disturbance, seed):
    name = f"{client}-{disturbance}-{seed}"
    chance = random.Random(name)
    # An interrupted delete without a UID is not repeated, so its effect is unknown.
    operations = [one for one in bulk_lists.generate(chance, 150) if disturbance == "none" or one["action"] != "delete"]
    (tmp_path / "list.json").write_text(json.dumps(operations))
    judge, judged = (cluster.add("/api/v1/namespaces", {"metadata": {"name": one}}) for one in [f"rest-{name}", name])
    expected = cluster.one_by_one(f"rest-{name}", operations)
    assert set(expected) >= {200, 201, 400, 409, 422}
    expected_history = cluster.history(judge)

    cluster.balancer.losses = [chance.randrange(3000, 7000) for _ in range(3) if disturbance == "losses"]
    words, environment = programs[client]
    run_id = chance.choice(["", name])
    with subprocess.Popen([*words, cluster.kubeconfig, name, run_id, tmp_path / "list.json"], env=environment,
                          stdout=subprocess.PIPE, text=True) as process:
        try:
            if disturbance == "failover":
                eventually(lambda: cluster.webhook.calls[name] >= 10 or process.poll() is not None)
                cluster.fail_over()
            codes = [int(line) for line in process.communicate()[0].split()]
        finally:
            process.kill()
    assert process.returncode == 0 and not cluster.balancer.losses
    if disturbance == "none":
        assert codes == expected
    results = zip(operations, expected, codes, strict=True)
    assert [(one, wanted, code) for one, wanted, code in results if code not in possible_codes(wanted)] == []
    assert cluster.history(judged) == expected_history
