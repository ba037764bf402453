"""A valid sample of each file that both Kubernetes and Martlet read, and the mistakes that people make in such files.

In a sample, $FOLDER is the directory of the files, and $BACKEND an address of the test where nothing listens.
"""

import dataclasses
import json
import random
import re
import textwrap
from collections.abc import Callable, Iterator

import yaml


@dataclasses.dataclass(frozen=True)
class Sample:
    #: Also the name of the file.
    name: str
    text: str
    flags: tuple[str, ...]
    #: Kubernetes accepts unknown keys in this file. The sample has each of its keys at every level where it is valid.
    is_lenient: bool = False

    @property
    def is_yaml(self) -> bool:
        return self.name.endswith(".yaml")


ENCRYPTION = """\
apiVersion: apiserver.config.k8s.io/v1
kind: EncryptionConfiguration
resources:
  - resources:
      - secrets
      - configmaps
    providers:
      - aescbc:
          keys:
            - name: new
              secret: MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY=
            - name: old
              secret: ZmVkY2JhOTg3NjU0MzIxMGZlZGNiYTk4NzY1NDMyMTA=
      - identity: {}
  - resources:
      - events
    providers:
      - identity: {}
"""
AUTHENTICATION = """\
apiVersion: apiserver.config.k8s.io/v1
kind: AuthenticationConfiguration
jwt:
  - issuer:
      url: https://$BACKEND/staff
      audiences:
        - kubernetes
        - dashboard
      audienceMatchPolicy: MatchAny
    claimValidationRules:
      - claim: hd
        requiredValue: example.com
      - expression: claims.exp - claims.nbf <= 86400
        message: the token lasts too long
    claimMappings:
      username:
        claim: sub
        prefix: "oidc:"
      groups:
        claim: groups
        prefix: "oidc:"
      extra:
        - key: example.com/tenant
          valueExpression: claims.tenant
    userValidationRules:
      - expression: "!user.username.startsWith('system:')"
        message: the prefix is reserved
anonymous:
  enabled: true
  conditions:
    - path: /livez
    - path: /readyz
"""
AUTHORIZATION = """\
apiVersion: apiserver.config.k8s.io/v1
kind: AuthorizationConfiguration
authorizers:
  - type: Node
    name: node
  - type: RBAC
    name: rbac
  - type: Webhook
    name: guard
    webhook:
      timeout: 3s
      authorizedTTL: 30s
      unauthorizedTTL: 30s
      subjectAccessReviewVersion: v1
      matchConditionSubjectAccessReviewVersion: v1
      failurePolicy: Deny
      connectionInfo:
        type: KubeConfigFile
        kubeConfigFile: $FOLDER/authorization-kubeconfig.yaml
      matchConditions:
        - expression: has(request.resourceAttributes)
        - expression: request.resourceAttributes.namespace == 'shop'
"""
AUDIT = """\
apiVersion: audit.k8s.io/v1
kind: Policy
omitStages:
  - RequestReceived
omitManagedFields: true
rules:
  - level: None
    users:
      - system:kube-proxy
    verbs:
      - watch
      - list
  - level: Metadata
    resources:
      - group: ""
        resources:
          - secrets
        resourceNames:
          - registry
    namespaces:
      - shop
  - level: Request
    userGroups:
      - system:authenticated
    nonResourceURLs:
      - /version
    omitManagedFields: false
    omitStages:
      - ResponseStarted
"""
EGRESS = """\
apiVersion: apiserver.k8s.io/v1beta1
kind: EgressSelectorConfiguration
egressSelections:
  - name: cluster
    connection:
      proxyProtocol: HTTPConnect
      transport:
        uds:
          udsName: $FOLDER/konnectivity.socket
  - name: controlplane
    connection:
      proxyProtocol: Direct
"""
KUBECONFIG = """\
apiVersion: v1
kind: Config
clusters:
  - name: backend
    cluster:
      certificate-authority: $FOLDER/server.crt
      server: https://$BACKEND/review
users:
  - name: api-server
    user:
      client-certificate: $FOLDER/server.crt
      client-key: $FOLDER/server.key
contexts:
  - name: webhook
    context:
      cluster: backend
      user: api-server
current-context: webhook
"""
SCHEDULER = """\
apiVersion: kubescheduler.config.k8s.io/v1
kind: KubeSchedulerConfiguration
percentageOfNodesToScore: 50
leaderElection:
  leaderElect: false
profiles:
  - schedulerName: default-scheduler
  - schedulerName: packing
    plugins:
      score:
        disabled:
          - name: NodeResourcesBalancedAllocation
        enabled:
          - name: NodeResourcesFit
            weight: 5
    pluginConfig:
      - name: NodeResourcesFit
        args:
          scoringStrategy:
            type: MostAllocated
            resources:
              - name: cpu
                weight: 2
              - name: memory
                weight: 1
extenders:
  - urlPrefix: http://$BACKEND/scheduler
    filterVerb: filter
    httpTimeout: 5s
    ignorable: true
"""
ABAC = "".join(
    json.dumps({"apiVersion": "abac.authorization.kubernetes.io/v1beta1", "kind": "Policy", "spec": spec}) + "\n"
    for spec in (
        {"user": "alice", "namespace": "shop", "resource": "*", "apiGroup": "*"},
        {"group": "system:authenticated", "readonly": True, "nonResourcePath": "*"},
    )
)
TOKENS = """\
31ada4fd-adec,alice,1001,"developers,testers"
9c1e07b2-55f0,bob,1002,operators
c47d88e1-0b3a,monitor,1003
"""
PLUGINS = {
    "PodSecurity": """\
apiVersion: pod-security.admission.config.k8s.io/v1
kind: PodSecurityConfiguration
defaults:
  enforce: baseline
  enforce-version: latest
  warn: restricted
exemptions:
  usernames: []
  namespaces:
    - kube-system
    - monitoring
""",
    "ResourceQuota": """\
apiVersion: apiserver.config.k8s.io/v1
kind: ResourceQuotaConfiguration
limitedResources:
  - resource: pods
    matchScopes:
      - scopeName: PriorityClass
        operator: In
        values:
          - cluster-services
  - resource: persistentvolumeclaims
    matchContains:
      - requests.storage
""",
    "ValidatingAdmissionWebhook": """\
apiVersion: apiserver.config.k8s.io/v1
kind: WebhookAdmissionConfiguration
kubeConfigFile: $FOLDER/token-kubeconfig.yaml
""",
    "EventRateLimit": """\
apiVersion: eventratelimit.admission.k8s.io/v1alpha1
kind: Configuration
limits:
  - type: Namespace
    qps: 50
    burst: 100
    cacheSize: 2000
  - type: User
    qps: 10
    burst: 50
""",
    "PodTolerationRestriction": """\
apiVersion: podtolerationrestriction.admission.k8s.io/v1alpha1
kind: Configuration
default:
  - key: dedicated
    operator: Equal
    value: shop
    effect: NoSchedule
whitelist:
  - key: dedicated
    operator: Exists
""",
    "PodNodeSelector": """\
podNodeSelectorPluginConfig:
  clusterDefaultNodeSelector: pool=general
  shop: pool=shop
""",
    "ImagePolicyWebhook": """\
imagePolicy:
  kubeConfigFile: $FOLDER/image-kubeconfig.yaml
  allowTTL: 50
  denyTTL: 50
  retryBackoff: 500
  defaultAllow: false
""",
}
LENIENT_PLUGINS = ("EventRateLimit", "PodTolerationRestriction", "PodNodeSelector", "ImagePolicyWebhook")
#: Kubernetes ignores the letter case of these keys, and of the keys below them.
CASELESS_KEYS = {"imagepolicy", "podnodeselectorpluginconfig"}
#: Any key is valid below this key.
FREE_MAP = "podnodeselectorpluginconfig"
ADMISSION = "apiVersion: apiserver.config.k8s.io/v1\nkind: AdmissionConfiguration\nplugins:\n"
#: Files that only lead to a sample.
OTHER_FILES = {f"uses-{name}.yaml": f"{ADMISSION}  - name: {name}\n    path: $FOLDER/{name}.yaml\n" for name in PLUGINS}


def admission_flags(file: str, *plugins: str) -> tuple[str, ...]:
    return f"--admission-control-config-file=$FOLDER/{file}", f"--enable-admission-plugins={','.join(plugins)}"


def embedding(name: str, plugins: tuple[str, ...], is_lenient: bool) -> Sample:
    entries = (f"  - name: {one}\n    configuration:\n{textwrap.indent(PLUGINS[one], ' ' * 6)}" for one in plugins)
    return Sample(name, ADMISSION + "".join(entries), admission_flags(name, *plugins), is_lenient)


def named_by(flag: str, name: str, text: str, *flags: str, is_lenient: bool = False) -> Sample:
    return Sample(name, text, (f"{flag}=$FOLDER/{name}", *flags), is_lenient)


def plugin_flags(name: str) -> tuple[str, ...]:
    return admission_flags(f"uses-{name}.yaml", name)


SAMPLES = [
    named_by("--encryption-provider-config", "encryption.yaml", ENCRYPTION),
    named_by("--authentication-config", "authentication.yaml", AUTHENTICATION),
    named_by("--authorization-config", "authorization.yaml", AUTHORIZATION),
    named_by("--audit-policy-file", "audit.yaml", AUDIT, "--audit-log-path=/dev/null", is_lenient=True),
    named_by("--egress-selector-config-file", "egress.yaml", EGRESS),
    named_by("--config", "scheduler.yaml", SCHEDULER),
    named_by("--authorization-policy-file", "abac.jsonl", ABAC, "--authorization-mode=RBAC,ABAC", is_lenient=True),
    named_by("--token-auth-file", "tokens.csv", TOKENS),
    embedding("admission-strict.yaml", ("PodSecurity", "ResourceQuota"), is_lenient=False),
    embedding("admission-lenient.yaml", LENIENT_PLUGINS, is_lenient=True),
    *(Sample(f"{name}.yaml", text, plugin_flags(name), name in LENIENT_PLUGINS) for name, text in PLUGINS.items()),
    named_by("--authentication-token-webhook-config-file", "token-kubeconfig.yaml", KUBECONFIG, is_lenient=True),
    named_by(
        "--authorization-webhook-config-file",
        "authorization-kubeconfig.yaml",
        KUBECONFIG,
        "--authorization-mode=RBAC,Webhook",
        is_lenient=True,
    ),
    named_by(
        "--audit-webhook-config-file",
        "audit-kubeconfig.yaml",
        KUBECONFIG,
        "--audit-policy-file=$FOLDER/audit.yaml",
        is_lenient=True,
    ),
    Sample("image-kubeconfig.yaml", KUBECONFIG, plugin_flags("ImagePolicyWebhook"), is_lenient=True),
]

# Each mistake yields the text for every place where it can be made.
Mistake = Callable[[str], Iterator[str]]
KEY = re.compile(r"(?P<indent> *)(?P<dash>- )?(?P<key>[\w-]+):(?P<value> .*)?$")


def in_each_line(change: Callable[[str], Iterator[str]]) -> Mistake:
    def mistake(text: str) -> Iterator[str]:
        lines = text.splitlines()
        for number, line in enumerate(lines):
            for changed in change(line):
                yield "\n".join([*lines[:number], changed, *lines[number + 1 :], ""])

    return mistake


def in_each_match(pattern: str, *changes: Callable[[str], str]) -> Mistake:
    def mistake(text: str) -> Iterator[str]:
        for match in re.finditer(pattern, text, re.MULTILINE):
            for change in changes:
                yield text[: match.start()] + change(match[0]) + text[match.end() :]

    return mistake


def in_each_key(change: Callable[[str], str]) -> Mistake:
    return in_each_match(r'[A-Za-z][\w-]*(?=:( |$)|": )', change)


def blocks(text: str) -> Iterator[tuple[str, re.Match[str], str, str]]:
    """For each key: the text before its line, its line, the further lines of its value, and the rest."""
    lines = text.splitlines(keepends=True)
    for number, line in enumerate(lines):
        if match := KEY.match(line):
            end = number + 1
            while end < len(lines) and lines[end].startswith(" " * (match.start("key") + 1)):
                end += 1
            yield "".join(lines[:number]), match, "".join(lines[number + 1 : end]), "".join(lines[end:])


def repeated_key(text: str) -> Iterator[str]:
    for before, line, inner, after in blocks(text):
        again = " " * line.start("key") + line.string[line.start("key") :]
        yield before + line.string + inner + again + inner + after


def misindented_key(text: str) -> Iterator[str]:
    """The key moves by one level, with its value."""
    for before, line, inner, after in blocks(text):
        block = line.string + inner
        yield before + textwrap.indent(block, "  ") + after
        for width in (2, 4):
            if len(line["indent"]) >= width:
                yield before + re.sub(f"(?m)^ {{{width}}}", "", block) + after


def wrong_type(text: str) -> Iterator[str]:
    for before, line, inner, after in blocks(text):
        value = (line["value"] or "").strip()
        if inner or value in ("{}", "[]"):
            others = ["all", ""]
        elif value.isdigit() or value in ("true", "false"):
            others = [f'"{value}"', "1.5"]
        else:
            others = ["30", "true", f"[{value}]", ""]
        for other in others:
            yield f"{before}{line.string[: line.end('key')]}: {other}\n{after}"


@in_each_line
def extra_dash(line: str) -> Iterator[str]:
    if (match := KEY.match(line)) and match["indent"] and not match["dash"]:
        yield f"{match['indent'][2:]}- {line.lstrip()}"


def misspell(key: str) -> str:
    return key[:-1] if key.endswith("s") else key[0] + key[2] + key[1] + key[3:]


def change_case(key: str) -> str:
    return key.capitalize() if key.islower() else key.lower()


def as_json(text: str) -> Iterator[str]:
    yield json.dumps(yaml.safe_load(text), indent="\t") + "\n"


def repeated_key_in_json(text: str) -> Iterator[str]:
    last_pair = r'^\t+".*": .*[^\[{,\n]$'
    return in_each_match(last_pair, lambda line: f"{line},\n{line}")(next(as_json(text)))


ANY_FILE: dict[str, Mistake] = {
    "deleted line": in_each_match(r"^.*\n", lambda _: ""),
    "empty file": lambda _: iter(["", "\n", "# Nothing yet.\n"]),
    "BOM": lambda text: iter(["\ufeff" + text]),
    "CRLF": lambda text: iter([text.replace("\n", "\r\n")]),
}
KEYS: dict[str, Mistake] = {"misspelled key": in_each_key(misspell), "wrong case": in_each_key(change_case)}
LINES: dict[str, Mistake] = {
    "repeated line": in_each_match(r"^.*\n", lambda line: line * 2),
    "extra line": in_each_match(r"^(?=.)", lambda _: "\n", lambda _: "  \n", lambda _: "# Added in May.\n"),
    "missing comma": in_each_match(",", lambda _: " "),
    "missing quote": in_each_match('"', lambda _: ""),
}
MISTAKES: dict[str, dict[str, Mistake]] = {
    "yaml": {
        "repeated key": repeated_key,
        "missing dash": in_each_match(r"(?<= )- ", lambda _: "  "),
        "extra dash": extra_dash,
        "misindented key": misindented_key,
        "wrong type": wrong_type,
        "tab": in_each_match(r"^  |(?<=:) ", lambda _: "\t"),
        "second document": lambda text: iter([f"{text}---\n{text}"]),
        "separator": in_each_match(r"^(?=\w)|\Z", lambda _: "---\n"),
        "JSON": as_json,
        "repeated key in JSON": repeated_key_in_json,
        **KEYS,
        **ANY_FILE,
    },
    "jsonl": {
        "repeated key": in_each_match(r'"\w+": ("[^"]*"|true)', lambda pair: f"{pair}, {pair}"),
        "wrong type": in_each_match(r'(?<=: )("[^"]*"|true)', lambda _: "30", lambda value: f"[{value}]"),
        "trailing comma": in_each_match("}", lambda _: ",}"),
        "joined lines": in_each_match(r"\n(?=.)", lambda _: " "),
        **KEYS,
        **LINES,
        **ANY_FILE,
    },
    "csv": {
        "space": in_each_match(",", lambda _: ", "),
        "empty field": in_each_match(r"[\w-]+(?=,)", lambda _: ""),
        "unquoted groups": lambda text: iter([text.replace('"', "")]),
        **LINES,
        **ANY_FILE,
    },
}


class Document:
    """The keys of a text, as PyYAML sees them. A text with a syntax error has none."""

    def __init__(self, sample: Sample, text: str) -> None:
        #: The path of each key in the first document, without list indexes.
        self.paths: set[tuple[str, ...]] = set()
        #: For each repeated key, the lines of both occurrences.
        self.repeated_lines: set[int] = set()
        self.has_second_document = False
        self.is_valid = True
        # JSON can be indented with tabs, and YAML can have one after a colon. PyYAML accepts neither.
        text = text.replace("\t", " ") if text.startswith("{") else text.replace(":\t", ": ")
        try:
            if sample.is_yaml:
                first, *others = [*yaml.compose_all(text)] or [None]
                self.has_second_document = any(node.value for node in others)
                self.visit(first, ())
            elif sample.name.endswith(".jsonl"):
                for number, line in enumerate(text.splitlines()):
                    self.visit(yaml.compose("\n" * number + line), ())
        except yaml.YAMLError:
            self.is_valid = False

    def visit(self, node: yaml.Node | None, path: tuple[str, ...]) -> None:
        if isinstance(node, yaml.SequenceNode):
            for element in node.value:
                self.visit(element, path)
        elif isinstance(node, yaml.MappingNode):
            lines: dict[str, int] = {}
            for key, value in node.value:
                name = str(key.value)
                if name in lines:
                    self.repeated_lines |= {lines[name], key.start_mark.line + 1}
                lines[name] = key.start_mark.line + 1
                if CASELESS_KEYS & {*path, name.lower()}:
                    name = name.lower()
                if FREE_MAP not in path:
                    self.paths.add((*path, name))
                self.visit(value, (*path, name))


@dataclasses.dataclass(frozen=True)
class Case:
    sample: Sample
    mistake: str
    #: Counts the places where this mistake can be made.
    place: int
    text: str

    @property
    def name(self) -> str:
        return f"{self.sample.name}-{self.mistake.replace(' ', '_')}-{self.place}"

    @property
    def document(self) -> Document:
        return Document(self.sample, self.text)

    @property
    def new_paths(self) -> set[tuple[str, ...]]:
        return self.document.paths - Document(self.sample, self.sample.text).paths


def all_cases(sample: Sample) -> dict[str, list[Case]]:
    """The cases of each mistake that can be made in the sample."""
    cases = {}
    for name, mistake in MISTAKES[sample.name.rpartition(".")[2]].items():
        texts = [text for text in mistake(sample.text) if text != sample.text]
        if texts:
            cases[name] = [Case(sample, name, place, text) for place, text in enumerate(texts)]
    return cases


def generate(sample: Sample, seeds: list[int]) -> Iterator[Case]:
    """One case for each seed. Consecutive seeds make different mistakes, and then the same ones in other places."""
    generator = random.Random(sample.name)
    groups = list(all_cases(sample).values())
    generator.shuffle(groups)
    for cases in groups:
        generator.shuffle(cases)
    order = [cases[turn] for turn in range(max(map(len, groups))) for cases in groups if turn < len(cases)]
    return (order[seed] for seed in seeds if seed < len(order))
