"""Encryption at rest, as an operator sets it up, changes its keys and loses one."""
import base64
import json
import subprocess

from encryption import plugin as plugin
from encryption import write, write_service
from kubectl import Kubectl
from members import Members, ask, connect
from plane import BIN, ControlPlane
from waiting import eventually

WORD = "correct-horse-battery-staple"
UNSAFE = "ignoreStoreReadErrorWithClusterBreakingPotential=true"


def holds(folder, text):
    return any(text.encode() in file.read_bytes() for file in folder.rglob("*") if file.is_file())


def test_secrets_are_encrypted_and_keys_are_replaced(tmp_path):
    keys = tmp_path / "keys.json"
    write(keys, "one", identity=True)
    flags = ["--encryption-provider-config", keys, "--encryption-provider-config-automatic-reload", "true"]
    plane = ControlPlane(tmp_path, *flags).start()
    kubectl = Kubectl(plane)

    def word():
        return base64.b64decode(kubectl.json("get", "secret", "s")["data"]["word"]).decode()

    kubectl("create", "secret", "generic", "s", f"--from-literal=word={WORD}")
    kubectl("create", "configmap", "c", "--from-literal=word=plainly-there")
    assert word() == WORD
    assert holds(plane.data, "plainly-there") and not holds(plane.data, WORD)
    assert holds(plane.data, "k8s:enc:aesgcm:v1:one:")
    backup = tmp_path / "backup.snap"
    subprocess.run([BIN / "martlet", "store", "snapshot", backup, "--kubeconfig", plane.kubeconfig], check=True)
    assert WORD.encode() not in backup.read_bytes()
    dump = subprocess.run([BIN / "martlet", "store", "dump", backup, "--values", "--prefix",
                           "/registry/default/core/secrets/default/"], check=True, capture_output=True, text=True)
    assert 'encrypted with key "one" of aesgcm' in dump.stdout

    # A new key is used without a restart, and what is replaced is encrypted with it.
    write(keys, "two", "one")

    def replace():
        kubectl("replace", "-f", "-", stdin=kubectl("get", "secrets", "-A", "-o", "json"))
        return holds(plane.data, "k8s:enc:aesgcm:v1:two:")

    eventually(replace)
    replace()  # The new key may have come into use between two secrets.
    assert plane.stop() == 0
    write(keys, "two")
    plane.start()
    assert word() == WORD
    assert plane.stop() == 0

    # Without the key, the server says which one is missing, and loses nothing.
    write(keys, "three", identity=True)
    plane.start()
    for words in (["get", "secret", "s"], ["get", "secrets"]):
        refused = kubectl.run(*words)
        assert refused.returncode and 'encrypted with key "two" of aesgcm' in refused.stderr
    assert kubectl.json("get", "configmap", "c")["data"] == {"word": "plainly-there"}
    assert plane.stop() == 0
    write(keys, "two")
    plane.start()
    assert word() == WORD
    assert plane.stop() == 0
    assert not holds(plane.data, WORD)


def reloading(tmp_path, *flags):
    file = ("--encryption-provider-config", tmp_path / "keys.json")
    reload = ("--encryption-provider-config-automatic-reload", "true")
    return ControlPlane(tmp_path, *file, *reload, "--disable=controllers,scheduler", *flags)


def test_a_key_that_is_removed_too_early_is_named_and_prevents_no_start(tmp_path):
    keys, resources = tmp_path / "keys.json", ("secrets", "configmaps")
    write(keys, "one", resources=resources)
    plane = reloading(tmp_path).start()
    configuration = "/api/v1/namespaces/kube-system/configmaps/kubeadm-config"
    eventually(lambda: plane.curl(configuration)[0] == 200)

    def doctor():
        words = [BIN / "martlet", "doctor", "--kubeconfig", plane.kubeconfig]
        return subprocess.run(words, capture_output=True, text=True, check=False).stdout

    assert "aesgcm/one is current (configmaps: " in doctor()
    write(keys, "two", "one", resources=resources)
    eventually(lambda: "aesgcm/one is still in use (configmaps: " in doctor())
    write(keys, "two", resources=resources)
    eventually(lambda: "lacks aesgcm/one, which" in (tmp_path / "stderr.txt").read_text())
    assert "but not in --encryption-provider-config" in doctor()

    assert plane.stop() == 0
    assert plane.start().curl("/readyz")[0] == 200 and plane.curl(configuration)[0] == 500
    assert "aesgcm/one is in use" in doctor()
    assert plane.curl(f"{configuration}?{UNSAFE}", "-XDELETE")[0] == 200
    eventually(lambda: plane.curl(configuration)[0] == 200)


def test_another_secret_under_the_same_name_makes_objects_unreadable_until_it_is_back(tmp_path):
    keys = tmp_path / "keys.json"
    write(keys, "one")
    plane, secrets = reloading(tmp_path).start(), "/api/v1/namespaces/default/secrets"
    assert ask(connect(plane), "POST", secrets, {"metadata": {"name": "db"}})[0] == 201
    assert plane.stop() == 0
    keys.write_text(keys.read_text().replace("b29v", "AAAA"))
    assert plane.start().curl(f"{secrets}/db")[0] == 500
    eventually(lambda: "secrets/default/db" in (tmp_path / "stderr.txt").read_text())
    assert "\nmartlet_unreadable_objects 1\n" in plane.curl("/metrics")[1]
    write(keys, "one")
    eventually(lambda: "\nmartlet_unreadable_objects 0\n" in plane.curl("/metrics")[1])


def test_without_any_key_the_server_starts_and_rejects_writes_until_it_is_back(tmp_path):
    keys, services = tmp_path / "keys.json", "/api/v1/namespaces/default/services"
    write(keys, "one", resources=["*.*"])
    plane = reloading(tmp_path, "--service-cluster-ip-range=10.7.0.0/24").start()
    assert plane.stop() == 0
    write(keys, "two", resources=["*.*"])
    plane = reloading(tmp_path).start()

    def create():
        return ask(connect(plane), "POST", services, {"metadata": {"name": "web"}, "spec": {"ports": [{"port": 80}]}})

    status, response = create()
    assert status == 503 and "cannot decrypt" in response["message"]
    assert plane.curl("/readyz")[0] == 500 and plane.curl("/apis/example.com/v1/ponds")[0] == 503
    write(keys, "two", "one", resources=["*.*"])
    assert plane.process.stdout.readline().startswith("ready "), "it restarts with the stored Service CIDR"
    assert create()[1]["spec"]["clusterIP"].startswith("10.7.0.") and plane.curl("/readyz")[0] == 200


def test_writes_go_on_when_an_unreadable_role_is_deleted_or_its_key_is_back(tmp_path):
    keys, resources = tmp_path / "keys.json", ["roles.rbac.authorization.k8s.io"]
    roles = "/apis/rbac.authorization.k8s.io/v1/namespaces/default/roles"
    write(keys, "one", "two", resources=resources)
    plane = reloading(tmp_path).start()

    def create(name):
        return ask(connect(plane), "POST", roles, {"metadata": {"name": name}})[0]

    assert plane.stop() == 0
    write(keys, "two", "one", resources=resources)
    plane.start()
    assert create("lost") == 201 and plane.stop() == 0
    write(keys, "three", resources=resources)
    plane.start()
    assert create("new") == 503 and plane.curl(f"{roles}/lost?{UNSAFE}", "-XDELETE")[0] == 200
    assert create("new") == 503, "the built-in roles are unreadable too"
    write(keys, "three", "one", resources=resources)
    eventually(lambda: create("new") == 201)
    eventually(lambda: plane.curl("/readyz")[0] == 200)


def test_a_member_without_the_file_says_so(tmp_path):
    keys = tmp_path / "keys.json"
    write(keys, "one", identity=True)
    members = Members(tmp_path, 3, "--encryption-provider-config", keys)
    first, last = members.planes[0], members.planes[2]
    last.flags = last.flags[:-2]
    members.start()

    def create(plane, name):
        body = json.dumps({"metadata": {"name": name}, "stringData": {"word": WORD}})
        request = ("/api/v1/namespaces/default/secrets", "-d", body, "-H", "Content-Type: application/json")
        # If n3 was elected, it transfers the leadership at about this time.
        eventually(lambda: plane.curl(*request)[0] in (201, 409))

    def log(plane):
        return (plane.folder / "stderr.txt").read_text()

    create(first, "encrypted")
    status, body = last.curl("/api/v1/namespaces/default/secrets/encrypted")
    assert status == 500 and 'encrypted with key \\"one\\" of aesgcm' in body
    eventually(lambda: "All members need the same file" in log(last))
    eventually(lambda: "n3 cannot read the secrets" in last.curl("/readyz/member-keys")[1])
    create(last, "plain")
    eventually(lambda: "was written without encryption" in log(first))
    assert first.get("/api/v1/namespaces/default/secrets/plain")["metadata"]["name"] == "plain"
    assert WORD not in log(first) + log(last)
    assert members.stop() == [0, 0, 0]


def test_a_key_management_service_has_the_keys(tmp_path, plugin):
    keys = tmp_path / "keys.json"
    write_service(keys, plugin)
    plane = ControlPlane(tmp_path, "--encryption-provider-config", keys).start()
    kubectl = Kubectl(plane)

    def word():
        return base64.b64decode(kubectl.json("get", "secret", "s")["data"]["word"]).decode()

    kubectl("create", "secret", "generic", "s", f"--from-literal=word={WORD}")
    assert word() == WORD
    assert holds(plane.data, "k8s:enc:kms:v2:vault:") and not holds(plane.data, WORD)
    assert plane.curl("/readyz/kms-providers") == (200, "ok")
    metrics = kubectl("get", "--raw", "/metrics")
    assert 'method_name="/v2.KeyManagementService/Encrypt",provider_name="vault"' in metrics

    # Another key of the service makes objects outdated: writing them again encrypts them with it.
    before = kubectl.json("get", "secret", "s")["metadata"]["resourceVersion"]
    plugin.set(key="second")

    def replaced():
        kubectl("replace", "-f", "-", stdin=kubectl("get", "secret", "s", "-o", "json"))
        return kubectl.json("get", "secret", "s")["metadata"]["resourceVersion"] != before

    eventually(replaced)
    assert plane.stop() == 0

    # A server that starts without the service reads and writes other objects, and goes on when it is there.
    plugin.stop()
    plane.start()
    kubectl("create", "configmap", "c")
    refused = kubectl.run("get", "secret", "s")
    assert refused.returncode and 'encrypted with key "vault" of kms' in refused.stderr
    refused = kubectl.run("create", "secret", "generic", "t")
    assert refused.returncode and "kmsv2 Provider vault is not healthy" in refused.stderr
    status, body = plane.curl("/readyz/kms-providers")
    assert status == 500 and "kms-provider-0: kmsv2 Provider vault is not healthy" in body
    plugin.start()
    eventually(lambda: plane.curl("/readyz/kms-providers")[0] == 200)
    assert word() == WORD
    kubectl("create", "secret", "generic", "t")
    assert plane.stop() == 0
    assert not holds(plane.data, WORD)
