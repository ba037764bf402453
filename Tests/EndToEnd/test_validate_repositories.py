"""martlet-wire validate with directories: units, unknown values, settings and schemas."""

import ctypes
import json
import os

import pytest

from kubectl import Kubectl
from repositories import Repository, boat, boat_definition, boat_schema, git, manifest, service, serving, write

ENCRYPTED = '"ENC[AES256_GCM,data:AAAA,iv:AAAA,tag:AAAA,type:str]"'
POD = manifest("Pod", "p", "  namespace: shop\nspec:\n  hostPID: true\n  containers: [{name: a, image: a}]")
NAMESPACE = manifest("Namespace", "shop", "  labels: {pod-security.kubernetes.io/enforce: baseline}")


def claim(storage_class):
    return manifest(
        "PersistentVolumeClaim",
        "web",
        f"spec: {{storageClassName: {storage_class}, "
        "accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}",
    )


def test_other_files_are_skipped_and_mistakes_are_not(tmp_path):
    repository = Repository(
        tmp_path,
        {
            ".hidden/a.yaml": service(port=0),
            ".gitignore": "out/",
            "out/a.yaml": service(port=0),
            "skaffold.yaml": manifest("Config", "a", version="skaffold/v3"),
            "kubeconfig.yaml": "apiVersion: v1\nkind: Config",
            "report.yaml": "apiVersion: example.com/v1\nkind: Report\nresult: fine",
            "values.yaml": "kind: Deployment\nimage: a",
            "catalog-info.yaml": manifest("Component", "My_App", "spec: {}", "backstage.io/v1alpha1"),
            "template.yaml": service("{{ name }}"),
            "other.yaml": "a: 1\n b: 2",
            "ytt.yaml": '#@ load("@ytt:data", "data")\n' + service("#@ data.values.name"),
            "key.yaml": service().replace("kind", "knd"),
            "group.yaml": manifest("Deployment", "a", version="app/v1"),
            "rule.yaml": manifest("ConfigMap", "a", "data:\n  a: '{{ $labels.a }}'\n  b: c: d"),
            "kustomization.yaml": manifest("Kustomization", "Flux_", "spec: {}", "kustomize.toolkit.fluxcd.io/v1"),
        },
    )
    (repository.root / ".git/HEAD").unlink()
    git(repository.root, "init", "-q")
    assert repository.findings(".", path=os.environ["PATH"]) == [
        "group.yaml:1 unknown-kind",
        "key.yaml:2 not-a-manifest",
        "kustomization.yaml:2 missing-schema?",
        "kustomization.yaml:4 invalid-value",
        "other.yaml:1 unchecked-file?",
        "other.yaml:2 syntax?",
        "rule.yaml:7 syntax",
        "template.yaml:4 not-rendered?",
        "values.yaml:1 unchecked-file?",
        "ytt.yaml:1 unchecked-file?",
    ]


@pytest.mark.parametrize("name, text", [("-", ""), ("-", "---\n# nothing\n"), ("/dev/stdin", "Error: no chart")])
def test_a_pipe_without_objects_fails(tmp_path, name, text):
    done = Repository(tmp_path, {"a.yaml": service()}).run("-f", "a.yaml", name, "--ignore-non-manifests", stdin=text)
    assert done.returncode == 65 and "there is no object in" in done.stderr


def test_unknown_values_hide_no_other_mistake(tmp_path):
    repository = Repository(
        tmp_path,
        {
            "crd.yaml": boat_definition(2),
            "boat.yaml": boat("${APP}", "spec:\n  sails: ${SAILS}\n  sale: 1"),
            "guess.yaml": service("guess", "<your port>"),
            "secret.yaml": manifest("Secret", "Bad_", f"data: {{a: {ENCRYPTED}}}\nsops: {{mac: {ENCRYPTED}}}"),
            "pull.yaml": manifest(
                "Secret",
                "pull",
                "type: kubernetes.io/dockerconfigjson\n"
                f"stringData: {{.dockerconfigjson: {ENCRYPTED}}}\nsops: {{mac: {ENCRYPTED}}}",
            ),
            "service.yaml": service("${APP}", "${PORT}") + "  type: ${TYPE}\n  externalTrafficPolicy: Local",
            "web.yaml": manifest(
                "Deployment",
                "${APP}",
                """\
  namespace: ${NAMESPACE}
spec:
  replicas: ${COUNT:=2}
  paused: ${PAUSED}
  minReadySeconds: -1
  selector: {matchLabels: {app: "${APP}"}}
  template:
    metadata: {labels: {app: "${APP}", "${DOMAIN}/a": b}}
    spec:
      containers:
      - name: web
        image: ${IMAGE}
        env: [{name: A, value: "${COUNT}"}]
        resources: {requests: {memory: 1Gi}, limits: {memory: "${SIZE}Gi"}}""",
                "apps/v1",
            ),
        },
    )
    expected = [
        "boat.yaml:7 unknown-field",
        "guess.yaml:7 wrong-type",
        "secret.yaml:4 invalid-value",
        "web.yaml:9 invalid-value",
    ]

    def check(mistakes, unchecked):
        found = repository.findings(".")
        assert [line for line in found if not line.endswith(" placeholder?")] == sorted(mistakes)
        assert {line.split(".")[0] for line in found if line.endswith(" placeholder?")} == unchecked

    check(expected, {"boat", "service", "web"})
    write(repository.root, {".martlet.yaml": "variables: {COUNT: -1, SAILS: 3, APP: web, SIZE: 2}"})
    check([*expected, "boat.yaml:6 invalid-value", "web.yaml:7 invalid-value"], {"service", "web"})


def test_a_patch_of_flux_may_set_a_required_field(tmp_path):
    patch = {"target": {"kind": "Service", "name": "a"}, "patch": service("_")}
    spec = {"sourceRef": {"kind": "OCIRepository", "name": "a"}, "path": "apps", "patches": [patch]}
    version = "kustomize.toolkit.fluxcd.io/v1"
    repository = Repository(
        tmp_path,
        {
            "flux.yaml": manifest("Kustomization", "all", f"spec: {json.dumps(spec)}", version),
            "apps/a.yaml": manifest("Service", "a", "spec: {}"),
            "apps/b.yaml": manifest("ConfigMap", "B"),
            "other/a.yaml": manifest("Service", "a", "spec: {}"),
        },
    )
    assert repository.findings(".") == [
        "apps/a.yaml:5 required-value?",
        "apps/b.yaml:4 invalid-value",
        "flux.yaml:2 missing-schema?",
        "flux.yaml:5 not-rendered?",
        "other/a.yaml:5 required-value",
    ]


def test_environments_are_separate_clusters(tmp_path):
    files = {
        "live/claim.yaml": claim("fast"),
        "live/crd.yaml": boat_definition(2),
        "live/namespace.yaml": NAMESPACE,
        "test/claim.yaml": claim("slow"),
        "test/crd.yaml": boat_definition(5),
    }
    for name in ("live", "test"):
        files |= {f"{name}/apps/boat.yaml": boat(rest="spec: {sails: 3}"), f"{name}/apps/pod.yaml": POD}
    repository = Repository(tmp_path, files)
    assert repository.findings(".") == ["live/apps/boat.yaml:5 invalid-value", "live/apps/pod.yaml:7 pod-security"]


def test_a_directory_that_only_sets_up_a_cluster_applies_to_its_siblings(tmp_path):
    repository = Repository(tmp_path, {"a/setup/shop.yaml": NAMESPACE, "a/apps/pod.yaml": POD, "b/pod.yaml": POD})
    assert repository.findings(".") == ["a/apps/pod.yaml:7 pod-security"]
    assert repository.findings("a/setup", "b") == ["b/pod.yaml:7 pod-security"]


def test_previous_compares_each_unit_with_itself(tmp_path):
    write(tmp_path / "old", {"live/a.yaml": claim("fast"), "test/a.yaml": claim("slow")})
    repository = Repository(
        tmp_path, {"live/a.yaml": claim("fast"), "test/a.yaml": claim("fast"), "new/a.yaml": claim("b")}
    )
    for paths in (["."], ["test/a.yaml"], ["test"]):
        assert repository.findings(*paths, "--previous", "../old") == ["test/a.yaml:5 forbidden-value"]


def test_exclusions_and_the_target_version(tmp_path):
    broken = service(port=80000)
    repository = Repository(
        tmp_path,
        {
            ".martlet.yaml": "kubernetesVersion: 1.33\nexclude:\n- testdata/\n- path: a/**/old-*.yaml\n"
            "- kind: Boat.example.com\n"
            "- {kind: Service, name: 'x*', rule: [unknown-field]}",
            "a/testdata/b/a.yaml": broken,
            "a/old-1.yaml": broken,
            "b/a/old-1.yaml": broken,
            "boat.yaml": boat("B_"),
            "x.yaml": service("x1", 80000) + "dta: 1",
            "digit.yaml": service("3d"),
        },
    )
    assert repository.findings(".") == [
        "b/a/old-1.yaml:7 invalid-value",
        "digit.yaml:4 invalid-value",
        "x.yaml:7 invalid-value",
    ]
    assert "the settings exclude 2 files, 1 object, 1 finding" in repository.run(".").stderr
    assert repository.findings("a", "digit.yaml", "--kubernetes-version", "1.36") == []


@pytest.mark.parametrize(
    "text, message",
    [
        ("\nexlude: []", ':2: unknown key "exlude": did you mean "exclude"?'),
        ("exclude: [{rule: unknown-feld}]", 'did you mean "unknown-field"?'),
        ("exclude: [{path: []}]", "set path, kind, name or rule"),
        ("charts: [{path: gone}]", "gone does not exist"),
        ("variables: [A]", "expected a map"),
        ("kubernetesVersion: 1.12", "1.33"),
    ],
)
def test_invalid_settings_are_rejected(tmp_path, text, message):
    done = Repository(tmp_path, {".martlet.yaml": text, "a.yaml": service()}).run(".")
    assert done.returncode == 64 and ".martlet.yaml" in done.stderr and message in done.stderr


def test_a_kind_without_a_schema_has_one_line_and_its_metadata_is_checked(tmp_path):
    repository = Repository(
        tmp_path,
        {
            "a.yaml": boat("My_Coat", kind="Coat"),
            "b.yaml": boat(rest="  labels: {version: 1.2}", kind="Coat"),
            "c/a.yaml": boat(rest="spec: {any: thing}", kind="Coat"),
            "crd.yaml": boat_definition(2),
        },
    )
    assert repository.findings(".") == ["a.yaml:2 missing-schema?", "a.yaml:4 invalid-value", "b.yaml:5 wrong-type"]
    assert repository.report["skipped"] == 3 and '"Boat"' in repository.report["findings"][0]["suggestion"]
    assert repository.findings("c", "--fail-on-unchecked") == ["c/a.yaml:2 missing-schema"]


def test_json_schemas_become_definitions(tmp_path):
    spec = {
        "additionalProperties": False,
        "required": ["sails"],
        "oneOf": [{"required": ["port"]}, {"required": ["tree"]}],
        "x-kubernetes-validations": [{"rule": "self.sails != 7"}],
        "properties": {
            "sails": {"type": ["integer", "null"], "exclusiveMinimum": 0},
            "tree": {"$ref": "#/$defs/tree"},
            "port": {"oneOf": [{"type": "string"}, {"type": "integer"}]},
            "free": {"type": "object"},
        },
    }
    tree = {"properties": {"name": {"const": "oak"}, "child": {"$ref": "#/$defs/tree"}}}
    write(
        tmp_path,
        {"catalog/example.com/boat_v1.json": json.dumps({"properties": {"spec": spec}, "$defs": {"tree": tree}})},
    )
    specs = {
        "good1": "sails: 1, port: 1, free: {a: b}",
        "good2": "sails: 1, tree: {child: {child: {}}}",
        "bad1": "sails: 0, port: a",
        "bad2": "sails: 7, port: a",
        "bad3": "sails: 1",
        "bad4": "sails: 1, port: []",
        "bad5": "sails: 1, tree: {name: elm}",
        "bad6": "sails: 1, port: a, other: 1",
    }
    repository = Repository(tmp_path, {f"{name}.yaml": boat(name, f"spec: {{{text}}}") for name, text in specs.items()})
    found = {line.split(".")[0] for line in repository.findings(".", "--schemas", "../catalog")}
    assert found == {name for name in specs if name.startswith("bad")}
    assert repository.run(".", "--schemas", "../gone").returncode == 66
    assert repository.run(".", "--schemas", "good1.yaml").returncode == 65


def test_downloaded_schemas_are_cached(tmp_path):
    write(tmp_path / "site", {"example.com/boat_v1.json": json.dumps(boat_schema(2)), "crd.yaml": boat_definition(2)})
    repository = Repository(tmp_path, {"a.yaml": boat(rest="spec: {sails: 3}"), "b.yaml": boat(kind="Train")})
    expected = ["a.yaml:5 invalid-value", "b.yaml:2 missing-schema?"]
    with serving(tmp_path / "site") as (url, requests):
        for source in (url, url + "/{{.Group}}/{{ .ResourceKind }}_{{.ResourceAPIVersion}}.json", "../site/crd.yaml"):
            assert repository.findings(".", "--schemas", source) == expected
        assert requests == ["/example.com/boat_v1.json", "/example.com/train_v1.json"]
        assert repository.findings(".", "--schemas", f"{url}/moved/crd.yaml") == expected
    for file in (tmp_path / ".cache/martlet/schemas").iterdir():
        os.utime(file, (0, 0))
    done = repository.run(".", "--schemas", url)
    assert done.returncode == 1 and "cached schemas are used" in done.stderr
    assert repository.run(".", "--schemas", f"{url}/other").returncode == 69


def test_the_settings_cannot_reach_outside_the_repository(tmp_path):
    write(tmp_path, {"site/crd.yaml": boat_definition(2), "settings.yaml": "private: text"})
    with serving(tmp_path / "site") as (url, requests):
        settings = f"schemas: [../site, linked, '{url}/crd.yaml']"
        other = boat_definition(2).replace("oat", "oot")
        repository = Repository(
            tmp_path, {".martlet.yaml": settings, "app/a.yaml": boat(rest="spec: {sails: 3}"), "linked/b.yaml": other}
        )
        (repository.root / "linked/a.yaml").symlink_to(tmp_path / "site/crd.yaml")
        done = repository.run("app")
        assert (done.returncode, done.stderr.count("are not used"), requests) == (0, 2, [])
        assert repository.findings("app", "--allow-network") == ["app/a.yaml:5 invalid-value"]
    (repository.root / "app/.martlet.yaml").symlink_to(tmp_path / "settings.yaml")
    done = repository.run("app")
    assert done.returncode == 64 and "private" not in done.stderr


def test_a_linked_directory_outside_the_repository_is_not_opened(tmp_path):
    write(tmp_path, {"outside/a.yaml": service()})
    files = {".martlet.yaml": "schemas: [crds]", "crds/boat.yaml": boat_definition(2), "app/a.yaml": service()}
    repository = Repository(tmp_path, files)
    for name in ("app", "crds"):
        (repository.root / name / "door").symlink_to(tmp_path / "outside")
    libc, in_open = ctypes.CDLL(None), 0x20
    with open(libc.inotify_init1(os.O_NONBLOCK), "rb", buffering=0) as events:
        assert libc.inotify_add_watch(events.fileno(), bytes(tmp_path / "outside"), in_open) >= 0
        assert repository.findings("app") == ["app/door:1 not-rendered?"]
        assert events.read() is None
        assert repository.findings(tmp_path / "outside") == []
        assert events.read()


def test_a_cluster_supplies_definitions(tmp_path, plane):
    Kubectl(plane)("create", "--validate=false", "-f", "-", stdin=boat_definition(2))
    repository = Repository(tmp_path, {"a.yaml": boat(rest="spec: {sails: 3}")})
    assert repository.findings(".", "--kubeconfig", plane.kubeconfig) == ["a.yaml:5 invalid-value"]


def test_sarif(tmp_path):
    repository = Repository(tmp_path, {"my app/a.yaml": service(port=80000)})
    log = json.loads(repository.run(repository.root, "-o", "sarif").stdout)
    [run] = log["runs"]
    [result] = run["results"]
    assert (log["version"], result["ruleId"], result["level"]) == ("2.1.0", "invalid-value", "error")
    assert [rule["id"] for rule in run["tool"]["driver"]["rules"]] == ["invalid-value"]
    assert result["locations"] == [
        {"physicalLocation": {"artifactLocation": {"uri": "my%20app/a.yaml"}, "region": {"startLine": 7}}}
    ]
