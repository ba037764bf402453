"""The flags of Kubernetes' components, as installers set them, and `martlet migrate`."""

import base64
import http.server
import json
import os
import pathlib
import re
import socket
import ssl
import subprocess
import threading

import pytest
import yaml

from api_requests import post
from authorities import FOREIGN
from certificates import make_authority, sign
from config_maps import CONFIGMAPS, configmap
from egress import write_egress
from encryption import write
from etcd import serve
from members import ask, connect, free_ports
from plane import BIN, ControlPlane
from upstream import COMPONENTS, CONTROLLERS, KUBERNETES, SCHEDULER, SERVER, MixedCluster, needs_kubernetes
from waiting import PATIENCE_SECONDS, eventually

INSTALLERS = yaml.safe_load(pathlib.Path(__file__).with_name("installers.yaml").read_text())
API_ONLY = ("--disable", "controllers,scheduler")
ADMISSION = json.dumps(
    {
        "apiVersion": "apiserver.config.k8s.io/v1",
        "kind": "AdmissionConfiguration",
        "plugins": [
            {
                "name": "EventRateLimit",
                "configuration": {
                    "apiVersion": "eventratelimit.admission.k8s.io/v1alpha1",
                    "kind": "Configuration",
                    "limits": [{"type": "Namespace", "qps": 1, "burst": 3}],
                },
            }
        ],
    }
)


def martlet(*words):
    return subprocess.run([BIN / "martlet", *map(str, words)], capture_output=True, text=True, timeout=PATIENCE_SECONDS)


def findings(*flags):
    done = martlet("migrate", "check", "--json", *flags)
    found = {(row["effect"], row["subject"]) for row in json.loads(done.stdout)}
    assert done.returncode == any(effect in ("fails", "restarts") for effect, _ in found), done.stderr
    return {one for one in found if one[0] != "not checked"}, done.stdout


@pytest.fixture
def cluster(tmp_path):
    cluster = MixedCluster(tmp_path, FOREIGN)
    yield cluster
    cluster.close()


# MARK: The table


@pytest.mark.parametrize("component", COMPONENTS)
def test_each_implemented_flag_is_one_of_the_program(component):
    table = json.loads(martlet("migrate", "flags", "--json").stdout)
    own = set(re.findall(r"--[\w-]+", martlet(component, "--help-hidden").stdout))
    assert {row["flag"] for row in table if (row["component"], row["treatment"]) == (component, "implemented")} <= own


@needs_kubernetes
@pytest.mark.parametrize("component", COMPONENTS)
def test_the_table_has_each_flag_of_kubernetes(component):
    table = json.loads(martlet("migrate", "flags", "--json").stdout)
    text = subprocess.run([KUBERNETES / component, "--help"], capture_output=True, text=True, check=True).stdout
    theirs = set(re.findall(r"^ +(?:-\w, )?(--[\w-]+)(?: \S+)?  ", text, re.MULTILINE)) - {"--help", "--version"}
    assert len(theirs) > 50 and theirs <= {row["flag"] for row in table if row["component"] == component}


def test_all_rejected_flags_are_reported_at_once():
    done = martlet(
        SERVER, "--tracing-config-file=a", "--profiling", "--disable-http2-serving", "--storage-backend", "etcd2"
    )
    assert done.returncode == 64
    assert [line.split()[0] for line in done.stderr.splitlines()] == [
        "--tracing-config-file",
        "--disable-http2-serving",
        "--storage-backend",
    ]


# MARK: Installers


@pytest.mark.parametrize("installer", INSTALLERS)
def test_the_flags_of_an_installer_start(cluster, installer):
    (cluster.folder / "admission.json").write_text(ADMISSION)
    names = {"DIR": cluster.folder, "CA": cluster.folder / "pki/ca.crt", "KEY": cluster.folder / "pki/ca.key"}
    files = {"caBundle": str(names["CA"]), "clientCert": str(names["CA"]), "clientKey": str(names["KEY"])}
    # The installers start their proxies after the API server.
    tunnel = {"tcp": {"url": f"https://127.0.0.1:{free_ports(1)[0]}", "tlsConfig": files}}
    write_egress(cluster.folder / "connect.json", "HTTPConnect", tunnel)
    write_egress(cluster.folder / "konnectivity.json", "GRPC", {"uds": {"udsName": f"{cluster.folder}/none"}})
    for component in COMPONENTS:
        flags = re.sub(r"\b(DIR|CA|KEY)\b", lambda match: str(names[match[0]]), INSTALLERS[installer][component])
        cluster.use(component, "martlet", *flags.split())
    cluster.until(
        lambda: cluster.get("/api/v1/namespaces/default/serviceaccounts/default") and cluster.holder(SCHEDULER)
    )
    assert cluster.is_gone("/api/v1/namespaces/default/endpoints/kubernetes") == (
        "type=none" in INSTALLERS[installer][SERVER]
    )


@needs_kubernetes
def test_the_manifests_that_kubeadm_writes_for_dual_stack_pass_the_check(tmp_path, etcd):
    version = subprocess.run([KUBERNETES / "kubeadm", "version", "-o", "short"], capture_output=True, text=True).stdout
    (tmp_path / "kubeadm.yaml").write_text(f"""
apiVersion: kubeadm.k8s.io/v1beta4
kind: InitConfiguration
localAPIEndpoint: {{advertiseAddress: 192.0.2.7}}
nodeRegistration: {{name: node, criSocket: "unix://{tmp_path}/none"}}
---
apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
kubernetesVersion: {re.match(r"v[0-9.]+", version)[0]}
certificatesDir: {tmp_path}/pki
encryptionAlgorithm: ECDSA-P384
networking: {{podSubnet: "10.244.0.0/16,fd00:10:244::/56", serviceSubnet: "10.96.0.0/16,fd00:10:96::/112"}}
""")
    written = tmp_path / "written"
    written.mkdir()
    for phase in (
        ["certs", "all"],
        ["kubeconfig", "all", "--kubeconfig-dir", tmp_path],
        ["control-plane", "all", "--dry-run"],
    ):
        subprocess.run(
            [KUBERNETES / "kubeadm", "init", "phase", *phase, "--config", tmp_path / "kubeadm.yaml"],
            check=True,
            capture_output=True,
            env={**os.environ, "KUBEADM_INIT_DRYRUN_DIR": str(written)},
        )
    manifests = tmp_path / "manifests"
    manifests.mkdir()
    for file in written.rglob("kube-*.yaml"):
        (manifests / file.name).write_text(file.read_text().replace("/etc/kubernetes", str(tmp_path)))
    etcd = etcd()
    assert serve(tmp_path / "a", etcd, *API_ONLY).stop() == 0
    found, text = findings("--manifests", manifests, "--etcd", etcd.urls)
    assert {effect for effect, _ in found} == {"no effect"}, text
    (verified,) = (str(row) for row in json.loads(text) if row["subject"] == "client certificates")
    assert all(f"{tmp_path}/{name}.conf" in verified for name in ("admin", "kubelet", "scheduler")), text

    # --master replaces a name that the server's certificate lacks, and a kubeconfig has the front proxy's certificate.
    own = tmp_path / "controller-manager.conf"
    own.write_text(own.read_text().replace("192.0.2.7", "127.0.0.9"))
    manifest = manifests / "kube-controller-manager.yaml"
    pod = yaml.safe_load(manifest.read_text())
    container = pod["spec"]["containers"][0]
    container["command"] = [word for word in container["command"] if not word.startswith("--auth")]
    container["command"].append("--master=https://192.0.2.7:6443")
    manifest.write_text(json.dumps(pod))
    proxy = yaml.safe_load((tmp_path / "admin.conf").read_text())
    pair = "pki/front-proxy-client"
    proxy["users"][0]["user"] = {"client-certificate": f"{pair}.crt", "client-key": f"{pair}.key"}
    (tmp_path / "proxy.conf").write_text(json.dumps(proxy))
    found, text = findings("--manifests", manifests, "--etcd", etcd.urls)
    assert {effect for effect, _ in found} == {"no effect"} and "names no user" in text, text
    (tmp_path / "proxy.conf").unlink()

    # The CA is renewed with its key and another key identifier. One certificate has a weak signature.
    def openssl(words):
        subprocess.run(["openssl", *words.split()], cwd=tmp_path, check=True, capture_output=True)

    (tmp_path / "extensions").write_text("subjectKeyIdentifier=" + "01" * 20)
    openssl("x509 -in pki/ca.crt -signkey pki/ca.key -extfile extensions -out renewed.crt")
    (tmp_path / "renewed.crt").replace(tmp_path / "pki/ca.crt")
    openssl("req -new -key pki/sa.key -subj /CN=jane -out jane.csr")
    openssl("x509 -req -sha1 -in jane.csr -CA pki/ca.crt -CAkey pki/ca.key -out jane.crt")
    config = yaml.safe_load((tmp_path / "admin.conf").read_text())
    config["users"][0]["user"] = {"client-certificate": "jane.crt", "client-key": "pki/sa.key"}
    (tmp_path / "jane.conf").write_text(json.dumps(config))
    (manifests / f"{SCHEDULER}.yaml").unlink()
    found, text = findings("--manifests", manifests, "--etcd", etcd.urls)
    assert {one for one in found if one[0] != "no effect"} == {("fails", f"{tmp_path}/jane.conf")}, text
    assert "ecdsa-with-SHA1" in text
    unchecked = {row["subject"] for row in json.loads(text) if row["effect"] == "not checked"}
    assert unchecked >= {SCHEDULER, "client certificates", "other servers"}
    summary = martlet("migrate", "check", "--etcd", etcd.urls).stdout
    assert "flags, files and certificates" in summary and summary.endswith("can still fail.\n")

    # A context that is not current, an expired leftover, and a front proxy's certificate from the wrong CA.
    (tmp_path / "jane.conf").write_text(json.dumps(config | {"current-context": ""}))
    openssl("x509 -req -days -1 -in jane.csr -CA pki/ca.crt -CAkey pki/ca.key -out old.crt")
    (tmp_path / "old.conf").write_text(json.dumps(config).replace("jane.crt", "old.crt"))
    (tmp_path / "pki/front-proxy-ca.crt").write_text((tmp_path / "pki/etcd/ca.crt").read_text())
    found, text = findings("--manifests", manifests, "--etcd", etcd.urls)
    assert ("no effect", f"{tmp_path}/old.conf") in found, text
    failing = {f"{tmp_path}/jane.conf (context {config['current-context']})", "kube-apiserver --proxy-client-cert-file"}
    assert {subject for effect, subject in found if effect == "fails"} == failing, text


# MARK: martlet migrate check


def test_the_check_lists_every_problem_and_changes_nothing(tmp_path, etcd):
    etcd = etcd()
    write(tmp_path / "keys.json", "one", identity=True)
    plane = serve(tmp_path / "a", etcd, "--encryption-provider-config", tmp_path / "keys.json", *API_ONLY)
    post(plane, "/api/v1/namespaces/default/secrets", {"metadata": {"name": "s"}})
    for name, image in (("same", "a"), ("changed", "old")):
        template = {"metadata": {"labels": {"a": name}}, "spec": {"containers": [{"name": "a", "image": "a"}]}}
        owner = post(
            plane,
            "/apis/apps/v1/namespaces/default/statefulsets",
            {"metadata": {"name": name}, "spec": {"selector": {"matchLabels": {"a": name}}, "template": template}},
        )
        template = owner["spec"]["template"] | {"$patch": "replace"}
        template["metadata"]["creationTimestamp"] = None
        template["spec"]["containers"][0]["image"] = image
        reference = {"apiVersion": "apps/v1", "kind": "StatefulSet", "name": name, "uid": owner["metadata"]["uid"]}
        post(
            plane,
            "/apis/apps/v1/namespaces/default/controllerrevisions",
            {"metadata": {"name": name, "ownerReferences": [reference]}, "data": {"spec": {"template": template}}},
        )
    assert plane.stop() == 0
    etcd.put("/registry/podsecuritypolicy/old", b"x")
    (tmp_path / "manifests").mkdir()
    command = [
        SERVER,
        f"--etcd-servers={etcd.urls}",
        "--profiling=true",
        "--service-account-lookup=false",
        "--no-such-flag=1",
        "--nor-this",
        "--feature-gates=No=true",
        "--goaway-chance=0.001",
        "--enable-admission-plugins=ImagePolicyWebhook",
    ]
    (tmp_path / "manifests/server.yaml").write_text(
        json.dumps(
            {
                "apiVersion": "v1",
                "kind": "Pod",
                "spec": {
                    "containers": [
                        {
                            "name": "a",
                            "image": "example.com/kube-apiserver:v1.29.1",
                            "command": ["/go-runner"],
                            "args": command,
                        }
                    ]
                },
            }
        )
    )
    of_objects = {
        ("fails", "/registry/secrets/default/s"),
        ("restarts", "StatefulSet default/changed"),
        ("left behind", "/registry/podsecuritypolicy"),
    }
    revision = etcd.revision
    assert findings("--manifests", tmp_path / "manifests")[0] == of_objects | {
        ("fails", SERVER),
        ("no effect", f"{SERVER} --goaway-chance"),
        ("fails", f"{SERVER} --enable-admission-plugins"),
        ("no effect", f"{SERVER} --profiling"),
        ("fails", f"{SERVER} --service-account-lookup"),
        *(("fails", f"{SERVER} --{name}") for name in ("no-such-flag", "nor-this", "feature-gates")),
    }
    assert etcd.revision == revision
    etcd.ctl("snapshot", "save", tmp_path / "backup.db")
    with_keys = findings(
        "--etcd-snapshot", tmp_path / "backup.db", "--encryption-provider-config", tmp_path / "keys.json"
    )[0]
    assert with_keys == {finding for finding in of_objects if finding[0] != "fails"}


def test_the_check_names_patterns_and_expressions_that_do_not_compile(tmp_path, etcd):
    etcd = etcd()
    plane = serve(tmp_path / "a", etcd, *API_ONLY)
    admission = "/apis/admissionregistration.k8s.io/v1"
    pattern = r"^\p{Lu}{1,9}$"
    expression = f"object.metadata.name.matches(r'{pattern}')"
    rules = [{"operations": ["CREATE"], "apiGroups": [""], "apiVersions": ["v1"], "resources": ["podtemplates"]}]
    schema = {"type": "object", "properties": {"title": {"type": "string", "pattern": pattern}}}
    version = {"name": "v1", "served": True, "storage": True, "schema": {"openAPIV3Schema": schema}}
    names = {"plural": "ponds", "kind": "Pond"}
    spec = {"group": "example.com", "scope": "Cluster", "names": names, "versions": [version]}
    definition = {"metadata": {"name": "ponds.example.com"}, "spec": spec}
    post(plane, "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", definition)
    spec = {"matchConstraints": {"resourceRules": rules}, "validations": [{"expression": expression}]}
    post(plane, f"{admission}/validatingadmissionpolicies", {"metadata": {"name": "names"}, "spec": spec})
    webhook = {
        "name": "names.example.com",
        "admissionReviewVersions": ["v1"],
        "sideEffects": "None",
        "clientConfig": {"url": "https://127.0.0.1:1/"},
        "matchConditions": [{"name": "name", "expression": expression}],
    }
    post(plane, f"{admission}/mutatingwebhookconfigurations", {"metadata": {"name": "names"}, "webhooks": [webhook]})
    assert plane.stop() == 0
    found, text = findings("--etcd", etcd.urls)
    assert not found and "ponds" not in text and " names" not in text

    # Kubernetes knows the category Cn.
    for key in (
        "apiextensions.k8s.io/customresourcedefinitions/ponds.example.com",
        "validatingadmissionpolicies/names",
        "mutatingwebhookconfigurations/names",
    ):
        stored = base64.b64decode(etcd.get(f"/registry/{key}")[0]["value"])
        etcd.put(f"/registry/{key}", stored.replace(b"p{Lu}", b"p{Cn}"))
    assert findings("--etcd", etcd.urls)[0] == {
        ("fails", "CustomResourceDefinition ponds.example.com"),
        ("fails", "ValidatingAdmissionPolicy names"),
        ("fails", "MutatingWebhookConfiguration names"),
    }


# MARK: Single flags


def test_the_admission_plugins_of_the_cis_benchmark(tmp_path):
    (tmp_path / "admission.json").write_text(ADMISSION)
    plane = ControlPlane(
        tmp_path,
        *API_ONLY,
        "--admission-control-config-file",
        tmp_path / "admission.json",
        "--disable-admission-plugins=ServiceAccount",
        "--enable-admission-plugins=EventRateLimit,AlwaysPullImages",
        "--enable-admission-plugins=DenyServiceExternalIPs",
    ).start()
    core = "/api/v1/namespaces/default"
    pod = post(
        plane, f"{core}/pods", {"metadata": {"name": "a"}, "spec": {"containers": [{"name": "a", "image": "a:1"}]}}
    )
    assert pod["spec"]["containers"][0]["imagePullPolicy"] == "Always"
    post(
        plane,
        f"{core}/services",
        {"metadata": {"name": "a"}, "spec": {"ports": [{"port": 1}], "externalIPs": ["192.0.2.1"]}},
        403,
    )

    def event(namespace):
        return {"metadata": {"generateName": "e"}, "involvedObject": {"namespace": namespace}}

    connection = connect(plane)
    eventually(lambda: 429 in [ask(connection, "POST", f"{core}/events", event("default"))[0] for _ in range(10)])
    post(plane, "/api/v1/namespaces/kube-public/events", event("kube-public"))


def test_flags_for_slices_volumes_and_the_node_port_of_the_server(tmp_path):
    flags = ("--max-endpoints-per-slice=2", "--enable-hostpath-provisioner", "--kubernetes-service-node-port=30443")
    plane = ControlPlane(tmp_path, "--simulated-nodes=1", "--disable-admission-plugins=ServiceAccount", *flags).start()
    core = "/api/v1/namespaces/default"
    assert plane.get(f"{core}/services/kubernetes")["spec"]["ports"][0]["nodePort"] == 30443
    service = {"ports": [{"port": 1}], "selector": {"a": "a"}}
    post(plane, f"{core}/services", {"metadata": {"name": "a"}, "spec": service})
    for name in "abc":
        pod = {"metadata": {"name": name, "labels": {"a": "a"}}, "spec": {"containers": [{"name": "a", "image": "a"}]}}
        post(plane, f"{core}/pods", pod)
    slices = "/apis/discovery.k8s.io/v1/endpointslices?labelSelector=kubernetes.io/service-name=a"
    eventually(lambda: sum(len(item["endpoints"]) for item in plane.get(slices)["items"]) == 3)
    assert max(len(item["endpoints"]) for item in plane.get(slices)["items"]) <= 2
    host_paths = {"metadata": {"name": "a"}, "provisioner": "kubernetes.io/host-path"}
    post(plane, "/apis/storage.k8s.io/v1/storageclasses", host_paths)
    claim = {"storageClassName": "a", "accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1"}}}
    post(plane, f"{core}/persistentvolumeclaims", {"metadata": {"name": "a"}, "spec": claim})
    eventually(lambda: plane.get(f"{core}/persistentvolumeclaims/a")["status"]["phase"] == "Bound")


def test_a_webhook_reviews_unknown_tokens(tmp_path):
    asked = []

    class Reviewer(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            review = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
            asked.append((review["apiVersion"], token := review["spec"]["token"]))
            self.send_response(200)
            self.end_headers()
            status = {
                "authenticated": token != "bad",
                "audiences": ["other"] if token == "for-others" else None,
                "user": {"username": "ann", "groups": ["system:masters"]},
            }
            self.wfile.write(json.dumps(review | {"status": status}).encode())

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Reviewer) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        (tmp_path / "hook").write_text(
            json.dumps(
                {
                    "current-context": "a",
                    "contexts": [{"name": "a", "context": {"cluster": "a"}}],
                    "clusters": [
                        {"name": "a", "cluster": {"server": f"http://127.0.0.1:{server.server_address[1]}/review"}}
                    ],
                }
            )
        )
        plane = ControlPlane(
            tmp_path,
            *API_ONLY,
            "--authentication-token-webhook-config-file",
            tmp_path / "hook",
            "--authentication-token-webhook-cache-ttl=1h",
        ).start()
        tokens = {"good": 200, "bad": 401, "for-others": 401, "admin-token": 200}
        # Concurrent requests with a new token share one review.
        assert plane.curl(CONFIGMAPS + "?n=[1-50]", "--parallel", "--parallel-immediate", token="good")[0] == 200
        for _ in range(2):
            assert {token: plane.curl(CONFIGMAPS, token=token)[0] for token in tokens} == tokens
        server.shutdown()
    assert asked == [("authentication.k8s.io/v1beta1", token) for token in list(tokens)[:3]]


def test_certificates_are_selected_by_the_name_that_a_client_asks_for(tmp_path):
    authority = make_authority(tmp_path, "ca")
    for name in ("own", "named"):
        sign(tmp_path, authority, name, f"/CN={name}", f"subjectAltName=DNS:{name}.example.com")
    plane = ControlPlane(
        tmp_path,
        *API_ONLY,
        f"--tls-sni-cert-key={tmp_path}/own.crt,{tmp_path}/own.key",
        f"--tls-sni-cert-key={tmp_path}/named.crt,{tmp_path}/named.key:*.example.org,a.test",
    ).start()
    port = int(plane.url.rsplit(":", 1)[1])

    def shown(name):
        context = ssl.create_default_context(cafile=tmp_path / "ca.crt")
        context.load_verify_locations(plane.data / "pki/ca.crt")
        context.check_hostname = False
        with context.wrap_socket(socket.create_connection(("127.0.0.1", port)), server_hostname=name) as connection:
            return connection.getpeercert()["subject"][-1][0][1]

    assert [shown(name) for name in ("own.example.com", "API.example.org", "a.test")] == ["own", "named", "named"]
    assert shown("named.example.com") == shown("a.b.example.org") == shown(None) not in ("own", "named")
    # A client certificate still counts.
    config = yaml.safe_load(pathlib.Path(plane.kubeconfig).read_text())
    config["clusters"][0]["cluster"] = {
        "server": plane.url,
        "tls-server-name": "own.example.com",
        "certificate-authority": "ca.crt",
    }
    (tmp_path / "config").write_text(json.dumps(config))
    assert martlet("token", "list", "--kubeconfig", tmp_path / "config").returncode == 0


def test_requests_time_out_and_are_served_during_the_shutdown_delay(tmp_path):
    plane = ControlPlane(tmp_path, *API_ONLY, "--request-timeout=2s", "--shutdown-delay-duration=1h").start()
    # The body never arrives.
    assert (
        plane.curl(
            CONFIGMAPS,
            "--http1.1",
            "-m",
            "50",
            "-d",
            "{",
            "-H",
            "Content-Length: 9",
            "-H",
            "Content-Type: application/json",
        )[0]
        == 504
    )
    plane.process.terminate()
    eventually(lambda: plane.curl("/readyz")[0] == 500)
    eventually(lambda: plane.curl(CONFIGMAPS)[0] == 200)


def test_etcd_may_listen_on_a_unix_socket(tmp_path, etcd, monkeypatch):
    etcd = etcd()
    etcd.kill()
    # etcd 3.5 takes the host and the port of the URL as the name of the file.
    monkeypatch.chdir(tmp_path)
    etcd.start(0, "--listen-client-urls", f"{etcd.urls},unix://etcd:0")
    etcd.wait()
    (tmp_path / "etcd:0").chmod(0o777)
    (tmp_path / "a").mkdir()
    post(
        ControlPlane(tmp_path / "a", *API_ONLY, "--etcd-servers", f"unix://{tmp_path}/etcd:0").start(),
        CONFIGMAPS,
        configmap("a"),
    )
    assert etcd.get("/registry/configmaps/default/a")


# MARK: Controller manager and scheduler


def test_the_garbage_collector_and_provisioning_can_be_turned_off(cluster):
    cluster.use(SERVER, "martlet")
    cluster.until(lambda: cluster.get("/api/v1/namespaces/default"))
    core = "/api/v1/namespaces/default"
    owner = {"apiVersion": "v1", "kind": "ConfigMap", "name": "gone", "uid": "gone"}
    cluster.must("POST", f"{core}/configmaps", {"metadata": {"name": "a", "ownerReferences": [owner]}})
    host_paths = {"metadata": {"name": "a"}, "provisioner": "martlet.dev/host-path"}
    cluster.must("POST", "/apis/storage.k8s.io/v1/storageclasses", host_paths)
    cluster.must("POST", "/api/v1/nodes", {"metadata": {"name": "a"}})
    claim = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1"}}}
    claims = f"{core}/persistentvolumeclaims"
    cluster.must("POST", claims, {"metadata": {"name": "a"}, "spec": claim | {"storageClassName": "a"}})
    cluster.must("POST", claims, {"metadata": {"name": "classless"}, "spec": claim})
    cluster.use(CONTROLLERS, "martlet", "--enable-garbage-collector=false", "--enable-dynamic-provisioning=false")
    cluster.until(lambda: any(event["reason"] == "FailedBinding" for event in cluster.get(f"{core}/events")["items"]))
    assert cluster.get(f"{core}/configmaps/a") and cluster.get("/api/v1/persistentvolumes")["items"] == []
    cluster.use(CONTROLLERS, "martlet")
    cluster.until(lambda: cluster.is_gone(f"{core}/configmaps/a") and cluster.get("/api/v1/persistentvolumes")["items"])


def test_metrics_need_authorization_and_a_rejected_token_is_renewed(cluster):
    for component in COMPONENTS:
        cluster.use(component, "martlet")
    accounts = "/api/v1/namespaces/default/serviceaccounts"
    cluster.until(lambda: cluster.get(f"{accounts}/default"))
    cluster.must("DELETE", "/api/v1/namespaces/kube-system/serviceaccounts/service-account-controller")
    cluster.must("DELETE", f"{accounts}/default")
    cluster.until(lambda: cluster.get(f"{accounts}/default"))
    token = cluster.must("POST", f"{accounts}/default/token", {"spec": {}})["status"]["token"]

    def scrape(component, token, page="/metrics"):
        out = subprocess.run(
            [
                "curl",
                "-sk",
                "-w",
                "%{http_code}",
                *(["-H", f"Authorization: Bearer {token}"] if token else []),
                f"https://127.0.0.1:{cluster.ports[component]}{page}",
            ],
            capture_output=True,
            text=True,
        ).stdout
        return int(out[-3:]), set(re.findall(r"^\w+", out, re.MULTILINE))

    for component in (CONTROLLERS, SCHEDULER):
        assert [scrape(component, one)[0] for one in (None, "wrong", token)] == [403, 401, 403]
    cluster.kubectl(
        "create", "clusterrolebinding", "a", "--clusterrole=system:monitoring", "--serviceaccount=default:default"
    )
    assert scrape(SCHEDULER, None, "/metrics/resources")[0] == 403
    cluster.kubectl("create", "clusterrole", "b", "--verb=get", "--non-resource-url=/metrics/resources")
    cluster.kubectl("create", "clusterrolebinding", "b", "--clusterrole=b", "--serviceaccount=default:default")
    eventually(lambda: scrape(SCHEDULER, token, "/metrics/resources")[0] == 200)
    common = {"kubernetes_build_info", "process_cpu_seconds_total", "process_resident_memory_bytes"}
    of_clients = common | {
        "leader_election_master_status",
        "rest_client_requests_total",
        "rest_client_request_duration_seconds_bucket",
    }
    for component, names in {
        SERVER: common | {"apiserver_request_total", "apiserver_request_sli_duration_seconds_bucket"},
        CONTROLLERS: of_clients
        | {"workqueue_adds_total", "workqueue_depth", "workqueue_queue_duration_seconds_bucket"},
        SCHEDULER: of_clients | {"scheduler_pending_pods", "scheduler_scheduling_attempt_duration_seconds_bucket"},
    }.items():
        assert names <= cluster.until(
            lambda component=component: (found := scrape(component, token))[0] == 200 and found[1]
        )
