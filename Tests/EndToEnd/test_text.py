"""Outside text is bytes, in debug and release builds alike."""

import json
import re
import shutil
import subprocess
import urllib.parse

import pytest
import yaml

from etcd import Etcd
from members import ask, connect
from plane import BIN, TOKENS, ControlPlane, make_key_and_certificate
from production import EXAMPLE, write_encryption
from tenants import CORE, RBAC, THINGS, named, pod, start_tenant, thing
from waiting import eventually

pytestmark = pytest.mark.self_checks

FORMS = [("\xe9", "e\u0301"), ("K", "\u212a"), ("\uac00", "\u1100\u1161")]


@pytest.fixture(scope="module")
def tenant(tmp_path_factory):
    tenant = start_tenant(tmp_path_factory.mktemp("text"))
    item = {"type": "string", "maxLength": 9}
    pair = {"type": "array", "items": item, "maxItems": 2, "x-kubernetes-list-type": "set"}
    pair["x-kubernetes-validations"] = [{"rule": "self[0] != self[1] && !(self[0] in {self[1]: 1})"}]
    tenant.define({"type": "object", "properties": {"pair": pair}, "x-kubernetes-preserve-unknown-fields": True})
    return tenant


@pytest.mark.parametrize(("one", "other"), FORMS)
def test_names_that_differ_only_in_their_normal_form_are_different(tenant, one, other):
    rule = {"apiGroups": [""], "resources": ["nodes"], "verbs": ["get"], "resourceNames": [one]}
    tenant.set_up(RBAC + "roles", named(one, rules=[rule]))
    tenant.set_up(RBAC + "roles", named(other))
    subjects = [{"kind": kind, "name": one} for kind in ("User", "Group")]
    tenant.set_up(RBAC + "rolebindings", named(one, roleRef={"kind": "Role", "name": one}, subjects=subjects))

    def may_get(name, **who):
        spec = {"resourceAttributes": {"namespace": "default", "verb": "get", "resource": "nodes", "name": name}, **who}
        path = "/apis/authorization.k8s.io/v1/subjectaccessreviews"
        return ask(connect(tenant.plane), "POST", path, {"spec": spec})[1]["status"]["allowed"]

    eventually(lambda: may_get(one, user=one) and may_get(one, groups=[one]))
    assert [may_get(one, user=other), may_get(one, groups=[other]), may_get(other, user=one)] == [False] * 3
    found = tenant.plane.get(RBAC + "roles?fieldSelector=metadata.name!=" + urllib.parse.quote(one))["items"]
    assert {role["metadata"]["name"] for role in found} & {one, other} == {other}


@pytest.mark.parametrize(("one", "other"), FORMS)
def test_keys_and_values_in_two_normal_forms(tenant, one, other):
    spec, name = {one: 1, other: 2, "pair": [one, other], "text": one}, f"x{ord(one)}"
    for generation, text in enumerate([one, other], 1):
        body = yaml.safe_dump(thing(spec | {"text": text}, name=name))
        assert tenant.send("PATCH", f"{THINGS}/{name}?fieldManager=a", body, "apply-patch+yaml")[1] == ""
        stored = tenant.plane.get(f"{THINGS}/{name}")
        assert (stored["spec"], stored["metadata"]["generation"]) == (spec | {"text": text}, generation)
    mounts = [{"name": "v", "mountPath": f"/{text}"} for text in (one, other)]
    tenant.set_up(CORE + "pods?dryRun=All", pod({"volumeMounts": mounts}, volumes=[{"name": "v"}]))


def files(folder, style):
    """The content for each flag that names a file. Some flags exclude each other, so there are two styles."""
    key, certificate = (path.read_text() for path in make_key_and_certificate(folder, "any"))
    kubeconfig = yaml.safe_dump(
        {"current-context": "a", "contexts": [{"name": "a", "context": {"cluster": "a", "user": "a"}}]}
        | {"clusters": [{"name": "a", "cluster": {"server": "https://127.0.0.1:1"}}], "users": [{"name": "a"}]}
    )
    header = "apiVersion: apiserver.config.k8s.io/v1\nkind: "
    policy = {"apiVersion": "abac.authorization.kubernetes.io/v1beta1", "kind": "Policy"}
    policy["spec"] = {"group": "visitors", "namespace": "*", "resource": "pods"}
    certificates = "proxy-client-cert-file requestheader-client-ca-file client-ca-file kubelet-client-certificate"
    keys = "proxy-client-key-file kubelet-client-key service-account-key-file service-account-signing-key-file"
    if style == "structured":
        return {
            "authentication-config": header + "AuthenticationConfiguration\njwt: []\n",
            "authorization-config": header + "AuthorizationConfiguration\nauthorizers:\n- {type: RBAC, name: rbac}\n",
            "egress-selector-config-file": "apiVersion: apiserver.k8s.io/v1beta1\nkind: EgressSelectorConfiguration\n"
            "egressSelections:\n- {name: cluster, connection: {proxyProtocol: Direct}}\n",
            "etcd-cafile": certificate,
            "etcd-certfile": certificate,
            "etcd-keyfile": key,
            "etcd-user-file": "root:word\n",
        }
    return {
        **dict.fromkeys([*certificates.split(), "tls-cert-file", "oidc-ca-file"], certificate),
        **dict.fromkeys([*keys.split(), "tls-private-key-file"], key),
        **{f"{use}-webhook-config-file": kubeconfig for use in ("audit", "authorization", "authentication-token")},
        "config": "# A comment\nauthorization-mode: ABAC,RBAC,Webhook\n"
        "oidc-issuer-url: https://127.0.0.1:1\noidc-client-id: a\n",
        "authorization-policy-file": f"# A comment\n\n{json.dumps(policy)}\n",
        "audit-policy-file": (EXAMPLE / "audit-policy.yaml").read_text(),
        "admission-control-config-file": (EXAMPLE / "admission.yaml").read_text(),
        "encryption-provider-config": write_encryption(folder).read_text(),
    }


def start(folder, contents, mark, *flags):
    def save(path, text):
        path.write_bytes((mark + text.replace("\n", "\r\n")).encode())
        return path

    flags += tuple(f"--{flag}={save(folder / flag, text)}" for flag, text in contents.items())
    plane = ControlPlane(folder, "--disable=controllers,scheduler", *flags)
    save(plane.tokens, TOKENS)
    return plane.start()


@pytest.mark.parametrize("mark", ["", "\ufeff"], ids=["CRLF", "BOM"])
def test_files_from_windows(tmp_path, mark):
    contents = files(tmp_path, "flags")
    (tmp_path / "data/pki").mkdir(parents=True)
    for suffix in ("crt", "key"):
        shutil.copy(tmp_path / f"any.{suffix}", tmp_path / f"data/pki/ca.{suffix}")
    by_name = f"--tls-sni-cert-key={tmp_path}/tls-cert-file,{tmp_path}/tls-private-key-file:example.com"
    plane = start(tmp_path, contents, mark, by_name)
    assert plane.curl(CORE + "pods", token="nobody-token")[0] == 200
    data = eventually(lambda: plane.get("/api/v1/namespaces/kube-system/configmaps/extension-apiserver-authentication"))
    assert (tmp_path / "any.crt").read_text() in data["data"]["requestheader-client-ca-file"]


@pytest.mark.parametrize("mark", ["", "\ufeff"], ids=["CRLF", "BOM"])
def test_structured_files_and_those_for_etcd_from_windows(tmp_path, mark):
    contents = files(tmp_path, "structured")
    for name in ("ca.crt", "server.crt", "server.key", "client.crt", "client.key"):
        (tmp_path / name).symlink_to("any" + name[-4:])
    etcd = Etcd(tmp_path, pki=tmp_path)
    try:
        for words in ("user add root:word", "user grant-role root root", "auth enable"):
            etcd.ctl(*words.split())
        plane = start(tmp_path, contents, mark, f"--etcd-servers={etcd.urls}")
        assert [plane.curl(CORE + "pods", token=f"{user}-token")[0] for user in ("admin", "nobody")] == [200, 403]
    finally:
        etcd.kill()


def test_every_file_is_tried(tmp_path):
    usage = subprocess.run([BIN / "martlet", "serve", "--help-all"], capture_output=True, text=True, check=True).stdout
    flags = set(re.findall(r"(?m)^  --([a-z-]*(?:file|config|certificate|client-key)) <", usage))
    assert flags - {"runtime-config", "token-auth-file"} == {*files(tmp_path, "flags"), *files(tmp_path, "structured")}
