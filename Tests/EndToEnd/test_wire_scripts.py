"""What scripts need of martlet-wire apply, diff and delete, with kubectl as the judge."""

import base64
import contextlib
import http.server
import json
import random
import re
import ssl
import subprocess
import threading
import time

import pytest
import yaml

from applying import Namespace, definition, either_server, encoded, joined, own_namespace, settings  # noqa: F401
from changes import deployment
from kubectl import Kubectl, kubectl_program
from plane import BIN, make_key_and_certificate
from repositories import manifest, needs_renderers, serving, write
from seeds import seeds
from waiting import eventually

FAILURE = {"apply": 1, "delete": 1, "diff": 2}
SERVER_SIDE = ("--server-side",)
PRUNE = ("--prune", "--applyset", "shop")


@pytest.fixture(autouse=True)
def kubectl_has_apply_sets(monkeypatch):
    monkeypatch.setenv("KUBECTL_APPLYSET", "true")


@pytest.fixture
def twin(place):
    """The namespace of the judge."""
    return Namespace(place.kubeconfig, f"{place.name[:55].rstrip('-')}-twin")


def judged(place, twin, command, source, *flags):
    """Runs both tools, and expects the same status and output."""
    expected = twin.kubectl.run(command, *flags, "-f", "-", stdin=source)
    said = place.output(source, *flags, command=command, status=expected.returncode)
    assert said == expected.stdout.replace(twin.name, place.name), expected.stderr
    return said


def timeless(text):
    return re.sub(
        r'"(uid|resourceVersion|creationTimestamp|time)": "[^"]*"', "", json.dumps(yaml.safe_load(text), sort_keys=True)
    )


def labeled(name, step):
    return manifest("ConfigMap", name, f"  labels: {{step: {step}}}")


def boat(name="boat", spec="{}"):
    return manifest("Boat", name, f"spec: {spec}", "example.com/v1")


def service(name, port):
    return manifest("Service", name, f"spec: {{type: NodePort, ports: [{{port: 80, nodePort: {port}}}]}}")


def wire(*words, source=""):
    return subprocess.run([BIN / "martlet-wire", *words], input=source, capture_output=True, text=True, timeout=300)


@contextlib.contextmanager
def running(handler, context=None):
    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), handler)
    if context:
        server.socket = context.wrap_socket(server.socket, server_side=True, do_handshake_on_connect=False)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    try:
        yield server.server_port
    finally:
        server.shutdown()
        server.server_close()


class Handler(http.server.BaseHTTPRequestHandler):
    def body(self):
        return json.loads(self.rfile.read(int(self.headers["content-length"])))

    def respond(self, status, body):
        text = json.dumps(body).encode()
        self.send_response(status)
        self.send_header("content-type", "application/json")
        self.send_header("content-length", str(len(text)))
        self.end_headers()
        self.wfile.write(text)

    def log_message(self, *words):
        pass


@contextlib.contextmanager
def webhook(place, folder, allows):
    """Asks `allows` about each write of a Deployment, a ConfigMap or a Boat in the namespace."""

    class Hook(Handler):
        def do_POST(self):
            review = self.body()
            request = review.pop("request")
            allowed = request["name"] != "probe" and allows(request)
            self.respond(200, review | {"response": {"uid": request["uid"], "allowed": allowed}})

    key, certificate = make_key_and_certificate(folder, "hook")
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(certificate, key)
    with running(Hook, context) as port:
        rule = {"apiGroups": ["*"], "apiVersions": ["v1"], "resources": ["deployments", "configmaps", "boats"]}
        hook = {
            "name": "hook.example.com",
            "sideEffects": "None",
            "admissionReviewVersions": ["v1"],
            "timeoutSeconds": 30,
            "clientConfig": {
                "url": f"https://127.0.0.1:{port}/",
                "caBundle": base64.b64encode(certificate.read_bytes()).decode(),
            },
            "namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": place.name}},
            "rules": [rule | {"operations": ["*"]}],
        }
        version = "admissionregistration.k8s.io/v1"
        text = manifest("ValidatingWebhookConfiguration", place.name, f"webhooks: {json.dumps([hook])}", version)
        place.kubectl("create", "-f", "-", stdin=text)
        eventually(lambda: "denied" in place.kubectl.run("create", "configmap", "probe", "--dry-run=server").stderr)
        yield
        place.kubectl("delete", "-f", "-", stdin=text)


# Output


def test_each_object_gets_the_word_of_client_side_apply(place, twin):
    first = [deployment(), settings(a="1", b="1"), boat()]
    second = [deployment(), settings(a="1"), boat(spec="{sails: 2}"), settings("new", a="1")]
    said = ""
    for objects in (first, first, second, second):
        for flags in (("--dry-run=server",), ()):
            said += judged(place, twin, "apply", joined(*objects), *flags)
    assert all(f" {word}\n" in said for word in ("created", "configured", "unchanged"))
    assert place.output(encoded(joined(*second))).count(" unchanged\n") == 4
    assert (
        judged(place, twin, "apply", settings("unsent"), "--dry-run=client") == "configmap/unsent created (dry run)\n"
    )
    twice = joined(settings("twice", a="1"), settings("twice", a="2"), settings("twice", a="2"))
    assert place.output(twice).split()[1::2] == ["created", "configured", "unchanged"]
    assert "unsent" not in place.data()


def test_the_writes_of_controllers_are_no_change(plane):
    place = Namespace(plane.kubeconfig, "controlled")
    text = joined(*(deployment(app=f"w{n}", name=f"w{n}") for n in range(30)))
    place.apply(text)
    assert set(place.output(text).split()[1::2]) == {"unchanged"}


def test_names_objects_and_selectors(place, twin):
    text = joined(labeled("a", "one"), labeled("b", "two"), labeled("c", "one"), boat())
    for selector in ("step=three", "step in (two)", "step=one", "!step", ""):
        judged(place, twin, "apply", text, "--server-side", "-l", selector, "-o", "name")
        assert place.data() == twin.data()
    for words in (("-ojson",), ("-o=yaml", "-lstep=two"), ("--output", "json", "--show-managed-fields")):
        own = place.output(text, "--server-side", *words).replace(place.name, twin.name)
        expected = twin.kubectl("apply", "--server-side", *words, "-f", "-", stdin=text)
        assert own[0] == expected[0] and timeless(own) == timeless(expected)


def test_jsonpath_prints_what_kubectl_prints(place, twin):
    several = joined(labeled("a", "one"), deployment(), labeled("b", "two"))
    for text, template in (
        (deployment(), "name={.metadata.name} {.spec.replicas}{.absent} {.spec.selector}{'}'}"),
        (several, "{.kind}: {.items[*].metadata.name}"),
        (several, '{range .items[?(@.kind=="ConfigMap")]}{.metadata.labels.step}{"\\n"}{end}.'),
    ):
        assert judged(place, twin, "apply", text, "-o", f"jsonpath={template}")
    for output in ("jsonpath={.a", "jsonpath={end}", "wide"):
        place.apply(settings("unsent"), "-o", output, status=1)
    assert "unsent" not in place.data()


def test_a_user_who_may_only_patch_can_apply_but_not_compare(place):
    place.apply(settings(a="1"), "--server-side")
    place.kubectl("create", "role", "patcher", "--verb=patch", "--resource=configmaps")
    place.kubectl("create", "rolebinding", "patcher", "--role=patcher", "--user=pat")
    eventually(lambda: place.kubectl.run("auth", "can-i", "patch", "configmaps", "--as=pat").returncode == 0)
    assert "forbidden" in place.apply(settings(a="2"), "--server-side=false", "--as=pat", status=1)
    for flags in ((), SERVER_SIDE):
        assert place.output(settings(a="2"), *flags, "--as", "pat") == "configmap/settings serverside-applied\n"
    assert "cannot read ConfigMap" in place.apply(
        settings(a="3"), "--server-side", "--as=pat", command="diff", status=2
    )
    assert "forbidden" in place.apply(settings(), "--as=pat", "--ignore-not-found", command="delete", status=1)


# Order


@pytest.mark.parametrize("transport", [(), ("--request-timeout=2m",)], ids=["any", "rest"])
def test_a_webhook_finds_the_earlier_objects(kubeconfig, tmp_path, transport):
    place = Namespace(kubeconfig, f"looked-up-{len(transport)}")
    calls = []

    def allows(request):
        calls.append(f"{request['operation']} {request['name']}")
        if request["operation"] == "DELETE":
            return True
        target = request["object"]["metadata"].get("labels", {}).get("needs")
        if not target:
            time.sleep(0.3)
            return True
        return place.kubectl.run("get", target.replace("_", "/")).returncode == 0

    def needing(name, target):
        return manifest("Boat", name, f"  labels: {{needs: {target}}}", "example.com/v1")

    with webhook(place, tmp_path, allows):
        ordered = joined(deployment(), needing("scaler", "deploy_web"), settings())
        place.apply(ordered, *transport)
        place.apply(ordered, *transport, command="delete")
        names = ["settings", "web", "scaler"]
        assert calls == [f"CREATE {name}" for name in names] + [f"DELETE {name}" for name in reversed(names)]
        chain = joined(boat("a"), needing("b", "boat_a"), needing("c", "boat_b"), needing("d", "boat_c"))
        assert place.output(chain, *transport).split()[1::2] == ["created"] * 4
        # The rejected first version must not replace the second one.
        place.apply(joined(needing("e", "boat_f"), boat("e"), boat("f")), *transport, status=1)
        assert "labels" not in place.kubectl.json("get", "boat", "e")["metadata"]


def test_a_claim_does_not_overtake_its_quota(plane):
    place = Namespace(plane.kubeconfig, "limited")
    quota = manifest("ResourceQuota", "q", "spec: {hard: {requests.storage: 1Gi}}")
    spec = "spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 100Gi}}}"
    text = joined(deployment(), quota, manifest("PersistentVolumeClaim", "big", spec))
    assert "exceeded quota" in place.apply(text, status=1)


def test_a_node_port_moves_to_a_later_service(place):
    ports = range(30100, 30140, 2)
    place.apply(joined(*(service(f"old-{port}", port) for port in ports)))
    place.apply(joined(*(joined(service(f"old-{port}", port + 1), service(f"new-{port}", port)) for port in ports)))


@pytest.mark.parametrize("mode", ["--server-side=true", "--server-side=false"])
def test_a_lost_response_leaves_no_object_unsent(mode):
    patched = []

    class Server(Handler):
        def do_GET(self):
            resources = [{"name": "configmaps", "kind": "ConfigMap", "namespaced": True}]
            self.respond(*((200, {"resources": resources}) if self.path == "/api/v1" else (404, {})))

        def do_PATCH(self):
            body = self.body()
            patched.append(body["metadata"]["name"])
            if patched[-1] != "c3":
                self.respond(200, body)

        do_POST = do_PATCH

    names = [f"c{n}" for n in range(40)]
    with running(Server) as port:
        words = ["-s", f"http://127.0.0.1:{port}", "--kubeconfig=/dev/null", "apply", mode, "-f-"]
        done = wire(*words, source=joined(*map(settings, names)))
    assert done.stdout == "".join(f"configmap/{name} created\n" for name in names if name != "c3"), done.stderr
    assert done.returncode == 1 and done.stderr.count("unknown outcome") == 1 and sorted(patched) == sorted(names)


# Pruning


@pytest.mark.parametrize("seed", seeds(range(3)))
def test_pruning_in_turn_with_kubectl(kubeconfig, seed):
    chance = random.Random(seed)
    alone, mixed = (Namespace(kubeconfig, f"{name}-{seed}") for name in ("pruned-alone", "pruned-mixed"))
    flags = ["--server-side", "--prune", f"--applyset={['shop', 'configmaps/shop', 'secret/shop'][seed % 3]}"]
    for namespace in (alone, mixed):
        namespace.kubectl("create", "configmap", "stranger")

    def state(namespace):
        text = json.dumps(namespace.state("deployments,configmaps,secrets,boats"))
        return re.sub(r"applyset-[\w-]+-v1|kubectl/v[^\"]*", "", text)

    for step in range(6):
        chosen = chance.sample([deployment(), settings("a"), settings("b"), boat("a"), boat("b")], chance.randint(1, 3))
        text = joined(*chosen, *[settings("Invalid")] * (chance.random() < 0.15))
        words = flags + ["--dry-run=server"] * (chance.random() < 0.2)
        expected = alone.kubectl.run("apply", *words, "-f", "-", stdin=text)
        if step % 3 == 1:
            assert mixed.kubectl.run("apply", *words, "-f", "-", stdin=text).returncode == expected.returncode
        else:
            said = mixed.output(text, *words, status=expected.returncode)
            pruned = [sorted(re.findall(".* pruned.*", lines)) for lines in (said, expected.stdout)]
            assert pruned[0] == pruned[1]
        assert state(mixed) == state(alone), f"step {step}: {words}\n{text}"


def test_nothing_is_pruned_after_a_failure(place, tmp_path):
    place.apply(joined(settings("a"), settings("b")), *PRUNE)
    place.apply(joined(settings("a"), boat(spec="{sail: 1}")), *PRUNE, status=1)
    place.apply(joined(settings("a"), manifest("Typo", "t")), *PRUNE, status=1)
    place.apply("# nothing\n", *PRUNE, status=1)
    for flags in (
        ("--prune",),
        ("--applyset=shop",),
        (*PRUNE, "-l", "a=b"),
        (*PRUNE, "--atomic"),
        ("--prune", "-la=b"),
        ("--prune", "--all", "-la!=b"),
    ):
        place.apply(settings("a"), *flags, status=1)
    place.kubectl("create", "secret", "generic", "other")
    assert "is no ApplySet" in place.apply(settings("a"), "--prune", "--applyset=other", status=1)
    write(tmp_path, {"a.yaml": settings("a"), "b.yaml": "\0GITCRYPT\0"})
    assert place.run("-f", tmp_path, *PRUNE).returncode == 1
    assert set(place.data()) == {"a", "b"}
    # The failures have left an ApplySet that kubectl can use.
    assert "configmap/b pruned" in place.kubectl("apply", "--server-side", *PRUNE, "-f", "-", stdin=settings("a"))


def test_pruning_deletes_nothing_that_is_applied_or_controlled(place):
    kind = definition("Raft")
    raft = manifest("Raft", "r", version="example.com/v1")
    place.apply(joined(kind, raft, settings("a")), *PRUNE)
    assert "would delete Raft" in place.apply(raft, *PRUNE, status=1)
    metadata = place.kubectl.json("get", "configmap", "a")["metadata"]
    owner = {"apiVersion": "v1", "kind": "ConfigMap", "name": "a", "uid": metadata["uid"], "controller": True}
    child = {"name": "child", "labels": metadata["labels"], "ownerReferences": [owner]}
    place.kubectl("create", "-f", "-", stdin=json.dumps({"apiVersion": "v1", "kind": "ConfigMap", "metadata": child}))
    done = place.run("-f", "-", *PRUNE, "--wait", source=settings("a"))
    assert done.returncode == 0 and done.stdout.count(b" pruned\n") == 2 and b"child is not pruned" in done.stderr
    assert place.kubectl.run("get", "crd", "rafts.example.com").returncode == 1 and set(place.data()) == {"a", "child"}


def test_a_custom_object_can_be_the_parent(place):
    flags = ("--server-side", "--prune", "--applyset=fleets.example.com/shop")
    place.apply(joined(definition("Fleet", "Cluster"), manifest("Fleet", "shop", version="example.com/v1")))
    assert "is-parent-type" in place.apply(settings(), *flags, status=1)
    place.kubectl("label", "crd", "fleets.example.com", "applyset.kubernetes.io/is-parent-type=true")
    place.kubectl("annotate", "fleet", "shop", "applyset.kubernetes.io/tooling=kubectl/v1.36.0")
    place.kubectl("annotate", "fleet", "shop", "applyset.kubernetes.io/contains-group-kinds=")
    place.kubectl(
        "label", "fleet", "shop", re.search(r"needs the label (\S+)", place.apply(settings(), *flags, status=1))[1]
    )
    place.kubectl("apply", *flags, "-f", "-", stdin=settings("old"))
    assert place.output(settings("new"), *flags) == "configmap/new created\nconfigmap/old pruned\n"


# Diff


def test_diff_shows_what_the_next_apply_does(place):
    def secret(value):
        return manifest("Secret", "login", f"stringData: {{password: {value}}}")

    old = joined(
        deployment("{name: web, image: 'web:1', env: [{name: OLD}]}"), secret("first"), boat(spec="{crew: [{name: a}]}")
    )
    new = joined(deployment("{name: web, image: 'web:2'}"), secret("second"), boat(spec="{sails: 1}"), settings(a="1"))
    # Fields that client-side apply owns go only in a second write, which a dry run lacks.
    for tool, own in (((), ()), ((), SERVER_SIDE), (SERVER_SIDE, SERVER_SIDE)):
        place.kubectl("delete", "--ignore-not-found", "-f", "-", stdin=new)
        place.kubectl("apply", *tool, "-f", "-", stdin=old)
        before = place.state()
        done = place.run(*own, "-f", "-", source=old, command="diff")
        assert (done.returncode, done.stdout, done.stderr) == (0, b"", b"")
        said = (
            place.output(new, *own, command="diff", status=1)
            .replace(f"{place.name}/", "")
            .replace(" (standard input)", "")
        )
        assert said.splitlines()[1:] == [
            "~ Deployment web",
            "!   its pods will restart",
            '-   spec.template.spec.containers[name=web].env: [{"name":"OLD"}]',
            '-   spec.template.spec.containers[name=web].image: "web:1"',
            '+   spec.template.spec.containers[name=web].image: "web:2"',
            "~ Secret login",
            "~   data.password: (hidden)",
            "~ Boat boat",
            '-   spec.crew: [{"name":"a"}]',
            "+ ConfigMap settings",
            '+   data.a: "1"',
        ]
        assert place.output(encoded(new), *own, command="diff", status=1).count("\n") == said.count("\n")
        assert place.kubectl.run("diff", *tool, "-f", "-", stdin=new).returncode == 1 and place.state() == before
        place.apply(new, *own)
        assert place.output(new, *own, command="diff") == place.kubectl("diff", *own, "-f", "-", stdin=new) == ""
        assert "271828" not in place.apply(secret(271828), *own, command="diff", status=2)
    assert "~ Boat" in place.output(joined(boat(spec="{sails: 3}"), settings("Invalid")), command="diff", status=2)


def test_diff_shows_the_removal_of_what_a_later_client_side_apply_has_added(place):
    place.apply(settings(a="1"), "--server-side")
    place.kubectl("apply", "-f", "-", stdin=settings(a="1", b="1"))
    owners = place.kubectl.json("get", "configmap", "settings", "--show-managed-fields")["metadata"]["managedFields"]
    earlier = [one | {"time": "2020-01-01T00:00:00Z"} if one["operation"] == "Apply" else one for one in owners]
    place.kubectl(
        "patch", "configmap", "settings", "--type=merge", "-p", json.dumps({"metadata": {"managedFields": earlier}})
    )
    assert '-   data.b: "1"' in place.output(settings(a="1"), "--server-side", command="diff", status=1)
    assert place.output(settings(a="1"), "--server-side") == "configmap/settings configured\n" and place.data() == {
        "settings": {"a": "1"}
    }


def test_diff_shows_pruned_objects_and_those_of_new_namespaces_and_kinds(place):
    place.apply(joined(settings("a"), settings("b")), *PRUNE)
    said = place.output(settings("a"), *PRUNE, command="diff", status=1)
    assert said.splitlines()[1:] == [f"- ConfigMap {place.name}/b (pruned)"] and set(place.data()) == {"a", "b"}
    inner = manifest("ConfigMap", "inner", "  namespace: unborn")
    text = joined(
        manifest("Yacht", "first", version="example.com/v1"),
        inner,
        definition("Yacht"),
        manifest("Namespace", "unborn"),
    )
    done = wire("--kubeconfig", place.kubeconfig, "diff", "-f-", "-ojson", source=text)
    assert done.returncode == 1 and json.loads(done.stdout)["added"] == 4 and "2 not checked" in done.stderr
    assert wire("--kubeconfig", place.kubeconfig, "diff", "-f-", source=inner).returncode == 2


def test_a_dry_run_fails_for_an_object_that_it_cannot_check(kubeconfig):
    inner = manifest("Service", "s", "  namespace: fresh\nspec: {ports: [{port: 80000}]}")
    dinghy = manifest("Dinghy", "d", version="example.com/v1")
    for needed, unchecked in ((manifest("Namespace", "fresh"), inner), (definition("Dinghy"), dinghy)):
        for flags in (("--dry-run=server",), ("--dry-run=server", *SERVER_SIDE)):
            done = wire("--kubeconfig", kubeconfig, "apply", *flags, "-f-", source=joined(needed, unchecked))
            assert (done.returncode, done.stdout.count(" created")) == (1, 1) and "create that first" in done.stderr


def test_diff_warns_about_an_unknown_field(place):
    for known, unknown in ((settings(), settings() + "bogus: 1"), (boat(), boat(spec="{bogus: 1}"))):
        place.apply(known)
        expected = place.kubectl.run("diff", "-f", "-", stdin=unknown)
        said = place.apply(unknown, command="diff", status=expected.returncode)
        assert expected.returncode < 2 and "bogus" in expected.stderr and re.search("warning: .*bogus", said)


def test_diff_compares_the_last_definition_of_an_object(place):
    one, two = settings(a="1"), settings(a="2")
    assert place.output(joined(one, two), command="diff", status=1).count("ConfigMap") == 1
    for flags in ((), SERVER_SIDE):
        place.apply(joined(one, two), *flags)
        for text, status in ((joined(one, two), 0), (joined(two, one), 1)):
            assert place.kubectl.run("diff", *flags, "-f", "-", stdin=text).returncode == status
            assert ('+   data.a: "1"' in place.output(text, *flags, command="diff", status=status)) == status


def test_diff_rejects_an_external_program(place, monkeypatch):
    for program, status in (("true", 2), ("", 1)):
        monkeypatch.setenv("KUBECTL_EXTERNAL_DIFF", program)
        done = wire("--kubeconfig", place.kubeconfig, "-n", place.name, "diff", "-f-", source=settings())
        assert done.returncode == status and ("KUBECTL_EXTERNAL_DIFF is not supported" in done.stderr) == bool(program)


def test_a_tenant_prunes_in_the_namespace(place, twin):
    for namespace in (place, twin):
        kinds = "cm,ep,pvc,po,rc,secrets,svc,jobs,cj,ing,ds,deploy,rs,sts"
        namespace.kubectl("create", "role", "tenant", "--verb=*", f"--resource={kinds}")
        namespace.kubectl("create", "rolebinding", "tenant", "--role=tenant", "--user=tenant")
        namespace.kubectl("apply", "-f", "-", stdin=joined(labeled("a", "own"), labeled("b", "own")))
        eventually(lambda one=namespace: one.kubectl.run("get", "configmaps", "--as=tenant").returncode == 0)
    flags = ("--as=tenant", "--prune", "-lstep=own")
    text = labeled("a", "own")
    assert f"{twin.name}.b" in twin.kubectl.run("diff", *flags, "-f", "-", stdin=text).stdout
    assert f"- ConfigMap {place.name}/b (pruned)" in place.output(text, *flags, command="diff", status=1)
    assert "configmap/b pruned" in judged(place, twin, "apply", text, *flags)
    assert list(place.data()) == list(twin.data()) == ["a"]
    assert twin.kubectl.run("diff", *flags, "-f", "-", stdin=text).returncode == 0
    assert "warning: pruning is incomplete" in place.apply(text, *flags, command="diff")


# Delete


def test_delete_all_removes_only_the_objects_of_the_files(place, twin):
    for namespace in (place, twin):
        namespace.kubectl("apply", "-f", "-", stdin=joined(settings("a"), settings("other")))
    for flags in (("-la!=b",), ("--all=false", "--dry-run=server"), (), (), ("--ignore-not-found=false",)):
        judged(place, twin, "delete", settings("a"), "--all", *flags)
        assert place.data() == twin.data()
    assert list(place.data()) == ["other"]


def test_delete_prints_and_exits_as_kubectl(place, twin):
    text = joined(labeled("a", "one"), deployment(), labeled("b", "two"), boat())
    for namespace in (place, twin):
        namespace.kubectl("apply", "-f", "-", stdin=text)
    for flags in (
        ("--dry-run=client",),
        ("--dry-run=server", "--force"),
        ("-l", "step=three"),
        ("-l", "step=one", "-o", "name"),
        ("-l", "step=one"),
        (),
        ("--ignore-not-found=true",),
        ("--ignore-not-found=false",),
    ):
        judged(place, twin, "delete", text, *flags)
        assert len(place.state()) == len(twin.state())
    assert place.state() == []
    judged(place, twin, "delete", manifest("Typo", "t"), "--ignore-not-found")
    judged(place, twin, "delete", "")
    place.apply(text)
    assert place.output(encoded(text), command="delete").count(" deleted from ") == 4


def test_deleting_again_accepts_the_objects_of_a_deleted_definition(place):
    punt = manifest("Punt", "p", version="example.com/v1")
    text = joined(definition("Punt"), punt)
    place.apply(text)
    assert place.output(text, command="delete").count(" deleted") == 2
    assert place.output(text, "--ignore-not-found", command="delete") == ""
    place.apply(text, command="delete", status=1)
    assert "no matches for kind" in place.apply(punt, "--ignore-not-found", command="delete", status=1)


def test_delete_passes_its_options_and_waits(place, twin):
    pod = "spec: {nodeName: absent, serviceAccountName: own, containers: [{name: c, image: i}]}"
    cases = [
        ("--cascade=orphan",),
        ("--cascade=foreground",),
        ("--cascade=false",),
        ("--now",),
        ("--grace-period", "7"),
    ]
    cases += [("--grace-period=0",), ("--force", "--grace-period=0"), ("--grace-period", "-1", "--cascade")]
    pods = [manifest("Pod", f"p{index}", pod) for index in range(len(cases))]
    for namespace in (place, twin):
        namespace.kubectl("create", "-f", "-", stdin=joined(manifest("ServiceAccount", "own"), *pods))
    for text, flags in zip(pods, cases, strict=True):
        judged(place, twin, "delete", text, "--wait=false", *flags)
    columns = "-ocustom-columns=:metadata.name,:metadata.finalizers,:metadata.deletionGracePeriodSeconds"
    assert place.kubectl("get", "pods", columns) == twin.kubectl("get", "pods", columns)
    held = manifest("ConfigMap", "held", "  finalizers: [example.com/hold]")
    place.apply(held)
    assert "timed out waiting" in place.apply(held, "--timeout=200ms", command="delete", status=1)
    words = [BIN / "martlet-wire", "--kubeconfig", place.kubeconfig, "-n", place.name, "delete", "-f-"]
    with subprocess.Popen(words, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as waiting:
        waiting.stdin.write(held)
        waiting.stdin.close()
        assert "deleted" in waiting.stdout.readline()
        assert "held" in place.data() and waiting.poll() is None
        place.kubectl("patch", "configmap", "held", "--type=merge", "-p", '{"metadata": {"finalizers": null}}')
    assert waiting.returncode == 0


@pytest.mark.parametrize(
    "metadata",
    [
        "generateName: a",
        "name: '..'",
        "name: a/b",
        "name: settings, namespace: 7",
        "name: settings, namespace: default",
    ],
)
def test_delete_removes_no_other_object_than_the_named_one(kubeconfig, metadata):
    place = Namespace(kubeconfig, f"named-{len(metadata)}")
    place.apply(settings())
    for transport in ((), ("--request-timeout=2m",)):
        text = f"{{apiVersion: v1, kind: ConfigMap, metadata: {{{metadata}}}}}"
        done = place.run("-f-", "--ignore-not-found", *transport, source=text, command="delete")
        assert done.returncode == 1 and b"standard input" in done.stderr
    assert (
        set(place.data()) == {"settings"} and place.kubectl.json("get", "ns", place.name)["status"]["phase"] == "Active"
    )


def test_a_damaged_directory_fails_as_in_kubectl_and_changes_nothing(place, tmp_path):
    place.apply(settings(a="1"))
    damages = ["\0GITCRYPT\0", "{kind: Secret, data: {a: b}}", "kind: [", "$ANSIBLE_VAULT;1.1\n6162"]
    for index, damage in enumerate(damages):
        folder = tmp_path / str(index)
        write(folder, {"a.yaml": settings(a="2"), "b.yaml": damage})
        for command in ("apply", "diff", "delete"):
            done = place.run("-f", folder, command=command)
            assert done.returncode == FAILURE[command] and b"b.yaml" in done.stderr, done.stderr
        assert place.kubectl.run("apply", "--dry-run=server", "-f", folder).returncode == 1
    assert place.data() == {"settings": {"a": "1"}}


def test_a_file_of_another_tool_fails_the_command_but_not_the_objects(place, twin, tmp_path):
    for index, stray in enumerate(["replicaCount: 1", "404: Not Found", "data: {a: b}"]):
        folder = tmp_path / str(index)
        write(folder, {"a.yaml": settings("a"), "values.yaml": stray, "z.yaml": settings("z")})
        for command, left in (("diff", []), ("apply", ["a", "z"]), ("delete", [])):
            done = place.run("-f", folder, command=command)
            assert done.returncode == twin.kubectl.run(command, "-f", str(folder)).returncode == FAILURE[command]
            assert b"values.yaml" in done.stderr and list(place.data()) == list(twin.data()) == left
    assert b"values.yaml" in place.run("-f", folder, "--atomic").stderr and not place.data()
    assert "standard input" in place.apply(stray, command="delete", status=1)
    # The file may be what is left of a manifest.
    for flags in (PRUNE, ("--prune", "--all", "--prune-allowlist=core/v1/Secret")):
        place.apply(joined(settings("a"), manifest("Secret", "old")), *flags)
        assert place.run("-f", folder, *flags).returncode == 1
        assert b"pruned" not in place.run("-f", folder, *flags, command="diff").stdout
        assert "secret/old pruned" in place.output(settings("a"), *flags)
        place.kubectl("delete", "secrets,configmaps", "--all")


# Command lines of scripts


def test_a_dry_run_without_a_value_sends_nothing(place, twin):
    frozen = settings(a="1") + "immutable: true"
    for namespace in (place, twin):
        namespace.kubectl("apply", "-f", "-", stdin=frozen)
    text = joined(settings(a="2"), settings("new"))
    assert judged(place, twin, "apply", text, "--dry-run", "--validate").count(" (dry run)\n") == 2
    assert judged(place, twin, "delete", frozen, "--dry-run").endswith(" (dry run)\n")
    for flag in ("--server-side", "--force-conflicts", "--atomic"):
        assert "use --dry-run=server" in place.apply(text, flag, "--dry-run", status=1)
    assert place.data() == {"settings": {"a": "1"}}


@needs_renderers
def test_the_inputs_and_mistakes_of_scripts_give_kubectls_status(place, twin, tmp_path):
    def as_list(kind, *names):
        return json.dumps(
            {"apiVersion": "v1", "kind": kind, "items": [yaml.safe_load(settings(name)) for name in names]}
        )

    files = {
        "list.json": as_list("List", "a", "b"),
        "typed.json": as_list("ConfigMapList", "c"),
        "none.json": as_list("List"),
        "stream.json": "".join(json.dumps(yaml.safe_load(settings(name))) for name in "de"),
        "chart.yaml": "---\n# Source: chart/templates/off.yaml\n---\n" + settings("f") + "\n---\n",
        "empty.yaml": "",
        "tree/g.yml": settings("g"),
        "tree/below/h.yaml": settings("h"),
        "overlay/kustomization.yaml": "{namePrefix: k-, resources: [i.yaml]}",
        "overlay/i.yaml": settings("i"),
        "unknown.yaml": joined(manifest("Typo", "t"), settings("j")),
    }
    write(tmp_path, files)
    with serving(tmp_path) as url:
        for words in (
            "-f list.json -f typed.json --filename=stream.json",
            "-f chart.yaml,empty.yaml",
            "-f none.json",
            "-f empty.yaml",
            "-f tree/",
            "-Rf tree",
            "-k overlay",
            f"-f {url}/list.json",
            "-f unknown.yaml",
            "-f absent.yaml",
            "-f list.json --no-such-flag",
            "-f",
            "",
        ):
            for command, *flags in (
                ("diff", "--server-side"),
                ("apply", "--server-side", "-oname"),
                ("delete", "-oname"),
            ):
                line = [*flags, *words.split()]
                kubectl = [kubectl_program(), "--kubeconfig", twin.kubeconfig, "-n", twin.name, command, *line]
                expected = subprocess.run(kubectl, cwd=tmp_path, capture_output=True)
                done = place.run(*line, command=command, cwd=tmp_path)
                assert done.returncode == expected.returncode, (command, line, done.stderr, expected.stderr)
                assert command == "diff" or done.stdout == expected.stdout, (command, line)


def test_a_version_that_the_new_definition_lacks_is_rejected(place):
    text = joined(definition("Canoe"), manifest("Canoe", "c", version="example.com/v2"))
    for flags in (("--dry-run=server",), ()):
        assert "example.com/v2" in place.apply(text, *flags, status=1)


# Flags

#: Flags with a value other than their default, and what else they need. Those that are not here must be rejected.
WORKING = {
    "--all": ["--all"],
    "--prune-allowlist": ["--prune-allowlist", "core/v1/Secret"],
    "--record": ["--record"],
    "--applyset": ["--applyset=shop", "--prune"],
    "--cascade": ["--cascade=orphan"],
    "--concurrency": ["--concurrency", "4"],
    "--dry-run": ["--dry-run=server"],
    "--field-manager": ["--field-manager", "other"],
    "--filename": ["--filename", "b.yaml", "c.yaml"],
    "--force-conflicts": ["--force-conflicts"],
    "--grace-period": ["--grace-period", "5"],
    "--ignore-not-found": ["--ignore-not-found"],
    "--kustomize": ["--kustomize="],
    "--now": ["--now"],
    "--openapi-patch": ["--openapi-patch=false"],
    "--output": ["--output=name"],
    "--prune": ["--prune=true", "--applyset", "shop"],
    "--recursive": ["-Rfb.yaml"],
    "--selector": ["--selector", "a!=b"],
    "--server-side": ["--server-side"],
    "--timeout": ["--timeout", "5m"],
    "--validate": ["--validate=false"],
    "--wait": ["--wait=1"],
    ("apply", "--show-managed-fields"): ["--show-managed-fields"],
    "--force": ["--force"],
}


def flags_of(*words):
    """The short name, the long name and the default of each flag in kubectl's help."""
    text = subprocess.run([kubectl_program(), *words], capture_output=True, text=True, check=True)
    found = re.findall(r"(?m)^    (?:(-\w), )?(--[\w-]+)=(.*):$", text.stdout + text.stderr)
    assert len(found) > 10
    return [(short, name, default.strip("'[]")) for short, name, default in found]


@pytest.mark.parametrize("command", ["apply", "diff", "delete"])
def test_each_flag_of_kubectl_works_or_is_rejected_with_a_reason(plane, tmp_path, command):
    place = Namespace(plane.kubeconfig, f"flags-of-{command}")
    write(tmp_path, {f"{name}.yaml": settings(name, key="1") for name in "abc"})
    for short, name, default in flags_of(command, "--help"):
        if working := WORKING.get((command, name)) or WORKING.get(name):
            assert place.run("-f", ".", cwd=tmp_path).returncode == 0
            done = place.run("-f=a.yaml", *working, command=command, cwd=tmp_path)
            assert done.returncode == (command == "diff" and name == "--prune"), (name, done.stderr)
            continue
        value = {"true": "false", "false": "true"}.get(default, "x")
        for spelling in filter(None, (short, name)):
            done = place.run("-f", "a.yaml", f"{spelling}={value}", command=command, cwd=tmp_path)
            assert (
                done.returncode == FAILURE[command] and f"{name} is not supported, because ".encode() in done.stderr
            ), done.stderr


def test_each_global_flag_of_kubectl_is_known_before_the_command(plane):
    Kubectl(plane)("create", "namespace", "global")
    defaults = [f"{name}={default}" for _, name, default in flags_of("options")]
    for command, status in (("diff", 1), ("apply", 0), ("diff", 0), ("delete", 0)):
        done = wire(*defaults, "--kubeconfig", plane.kubeconfig, "-n", "global", command, "-f-", source=settings())
        assert done.returncode == status, done.stderr
    assert done.stdout == 'configmap "settings" deleted from global namespace\n'
