"""Other valid forms of the samples in settings_files.py: each registered kind and version, and installers' shapes."""

import dataclasses
import re

from settings_files import ADMISSION, SAMPLES, Sample

BY_NAME = {sample.name: sample for sample in SAMPLES}
KEY = "MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY="


@dataclasses.dataclass(frozen=True)
class Spelling:
    name: str
    sample: Sample
    text: str
    #: A part of the warning that Martlet must give.
    warning: str = ""


def written(name: str, file: str, text: str, warning: str = "") -> Spelling:
    return Spelling(name, BY_NAME[file], text, warning)


def changed(name: str, file: str, old: str, new: str, warning: str = "") -> Spelling:
    assert old in BY_NAME[file].text
    return written(name, file, BY_NAME[file].text.replace(old, new, 1), warning)


def registered(file: str, version: str, kind: str = r"\1") -> Spelling:
    text = re.sub(r"\AapiVersion: .*\nkind: (.*)", f"apiVersion: {version}\nkind: {kind}", BY_NAME[file].text)
    return written(version.rpartition("/")[2], file, text)


TALOS_ENCRYPTION = f"""\
apiVersion: v1
kind: EncryptionConfig
resources:
- resources: [secrets]
  providers:
  - secretbox: {{keys: [{{name: key2, secret: {KEY}}}]}}
  - aescbc: {{keys: [{{name: key1, secret: {KEY}}}]}}
  - identity: {{}}
"""
RKE2_ENCRYPTION = (
    '{"kind":"EncryptionConfiguration","apiVersion":"apiserver.config.k8s.io/v1","resources":[{"resources":["secrets"],'
    '"providers":[{"aescbc":{"keys":[{"name":"aescbckey","secret":"' + KEY + '"}]}},{"identity":{}}]}]}'
)
TALOS_ADMISSION = """\
- name: PodSecurity
  path: ""
  configuration:
    apiVersion: pod-security.admission.config.k8s.io/v1alpha1
    kind: PodSecurityConfiguration
    defaults: {audit: restricted, audit-version: latest, enforce: baseline}
    exemptions: {namespaces: [kube-system], runtimeClasses: [], usernames: []}
"""
GARDENER_ADMISSION = "- {name: ValidatingAdmissionWebhook, configuration: null, path: ValidatingAdmissionWebhook.yaml}"
KUBESPRAY_ADMISSION = "- {name: PodSecurity, path: $FOLDER/PodSecurity.yaml}\n- {name: EventRateLimit, path: none}"
KUBESPRAY_KUBECONFIG = """\
apiVersion: v1
kind: Config
clusters: [{name: auditsink, cluster: {server: "https://$BACKEND", insecure-skip-tls-verify: true}}]
contexts: [{name: default-context, context: {cluster: auditsink, user: ""}}]
current-context: default-context
preferences: {}
users: []
"""
KOPS_SCHEDULER = """\
apiVersion: kubescheduler.config.k8s.io/v1
kind: KubeSchedulerConfiguration
clientConnection: {kubeconfig: $FOLDER/token-kubeconfig.yaml, qps: 100.5, burst: 200}
"""
#: Go's serializer writes every field that is not optional.
TALOS_SCHEDULER = """\
apiVersion: kubescheduler.config.k8s.io/v1
kind: KubeSchedulerConfiguration
clientConnection: {acceptContentTypes: "", burst: 0, contentType: "", kubeconfig: "", qps: 0}
leaderElection: {leaderElect: null, leaseDuration: 0s, renewDeadline: 0s, resourceLock: "", resourceName: "",
  resourceNamespace: "", retryPeriod: 0s}
profiles: [{plugins: {bind: {}, preFilter: {enabled: [], disabled: null}}}]
"""
DEFAULT_SORT = "queueSort: {enabled: [{name: PrioritySort}], disabled: [{name: '*'}]}"
ADMISSION_FILE, SCHEDULER_FILE, KUBECONFIG_FILE = "admission-strict.yaml", "scheduler.yaml", "token-kubeconfig.yaml"
SPELLINGS = [
    *(
        registered(file, f"{group}.k8s.io/{version}", *kind)
        for file, group, *kind in (
            ("authentication.yaml", "apiserver.config"),
            ("authorization.yaml", "apiserver.config"),
            ("PodSecurity.yaml", "pod-security.admission.config"),
            ("ResourceQuota.yaml", "resourcequota.admission", "Configuration"),
        )
        for version in ("v1beta1", "v1alpha1")
    ),
    registered(ADMISSION_FILE, "apiserver.k8s.io/v1alpha1"),
    registered("egress.yaml", "apiserver.k8s.io/v1alpha1"),
    registered("ValidatingAdmissionWebhook.yaml", "apiserver.config.k8s.io/v1alpha1", "WebhookAdmission"),
    written("v0", "abac.jsonl", '{"apiVersion":"abac.authorization.kubernetes.io/v0","kind":"Policy","user":"a"}\n'),
    written("unversioned", "abac.jsonl", '{"user":"a","readonly":true}\n'),
    written("talos", "encryption.yaml", TALOS_ENCRYPTION),
    written("talos", ADMISSION_FILE, ADMISSION + TALOS_ADMISSION),
    written("talos", SCHEDULER_FILE, TALOS_SCHEDULER),
    written("rke2", "encryption.yaml", RKE2_ENCRYPTION),
    changed("rke2", "audit.yaml", "rules:", "metadata: {creationTimestamp: null}\nrules:"),
    written("gardener", ADMISSION_FILE, ADMISSION + GARDENER_ADMISSION),
    written("kubespray", ADMISSION_FILE, ADMISSION + KUBESPRAY_ADMISSION, "is not enabled"),
    written("kubespray", KUBECONFIG_FILE, KUBESPRAY_KUBECONFIG),
    written("kops", SCHEDULER_FILE, KOPS_SCHEDULER),
    written("default-sort", SCHEDULER_FILE, TALOS_SCHEDULER.replace("bind: {}", DEFAULT_SORT)),
    changed("k0s-and-kamaji", "egress.yaml", "HTTPConnect", "GRPC"),
    changed("block", "encryption.yaml", KEY, f"|\n{' ' * 16}{KEY}"),
    changed("one-name", "encryption.yaml", "name: old", "name: new", "two aescbc keys"),
    written("no-context", KUBECONFIG_FILE, "clusters: [{cluster: {server: 'https://$BACKEND'}}]"),
    changed("password", KUBECONFIG_FILE, "https://", "https://a:b@"),
    written("removed", ADMISSION_FILE, ADMISSION + "- {name: PodSecurityPolicy, path: none}", "does not exist"),
    written("unused", ADMISSION_FILE, ADMISSION + "- {name: LimitRanger, configuration: {}}", "takes no configuration"),
    changed("removed", SCHEDULER_FILE, "NodeResourcesBalancedAllocation", "SelectorSpread", "disables nothing"),
    changed("unused", SCHEDULER_FILE, "pluginConfig:", "pluginConfig:\n      - {name: A, args: {b: 1}}", "no effect"),
    changed("weight", SCHEDULER_FILE, "weight: 5", "weight: 10000"),
]
