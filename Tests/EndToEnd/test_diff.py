"""martlet diff."""

import json
import os
import subprocess

import pytest

from changes import CLAIM, Change, deployment, flux
from repositories import (
    application,
    boat,
    boat_definition,
    chart,
    manifest,
    needs_renderers,
    service,
    write,
)

pytestmark = needs_renderers


def test_spelling_and_defaults_are_no_change(tmp_path):
    definition = boat_definition(9).replace('"maximum": 9', '"default": 2')
    ports = manifest("Service", "web", "spec: {ports: [%s]}")
    change = Change(
        tmp_path,
        {
            "web.yaml": deployment("{name: web, image: 'web:1', resources: {limits: {memory: 1Gi, cpu: 0.5}}}"),
            "service.yaml": ports % "{name: a, port: 1}, {name: b, port: 2}",
            "secret.yaml": manifest("Secret", "key", "stringData: {a: text}"),
            "crd.yaml": definition,
            "boat.yaml": boat(rest="spec: {}"),
            "claim.yaml": CLAIM,
        },
        {
            "web.yaml": deployment(
                "{resources: {limits: {cpu: 500m, memory: 1024Mi}}, image: 'web:1', name: web, "
                "imagePullPolicy: IfNotPresent}",
                "revisionHistoryLimit: 10",
            ),
            "service.yaml": ports % "{name: b, port: 2, protocol: TCP}, {name: a, port: 1, targetPort: 1}",
            "secret.yaml": manifest("Secret", "key", "type: Opaque\ndata: {a: dGV4dA==}"),
            "boat.yaml": boat(rest="spec: {sails: 2}"),
            "claim.yaml": CLAIM.replace("1Gi", "1073741824"),
        },
    )
    done = change.diff()
    assert (done.returncode, done.stdout, done.stderr) == (0, "", "no changes\n")


def test_what_a_reviewer_must_not_miss_is_marked(tmp_path):
    environment = "{name: web, image: a, env: [{name: %s}, {name: %s}]}"
    hook = manifest(
        "Job",
        "hook",
        "  annotations: {helm.sh/hook: pre-upgrade}\n"
        "spec: {template: {spec: {restartPolicy: Never, containers: [{name: a, image: %s}]}}}",
        "batch/v1",
    )
    versions = {
        "image": (deployment(), deployment("{name: log, image: log}, {name: web, image: 'web:2'}")),
        "scaled": (deployment(), deployment(spec="replicas: 2")),
        "selector": (deployment(), deployment(app="other")),
        "order": (deployment(environment % ("A", "B")), deployment(environment % ("B", "A"))),
        "typo": (deployment(), deployment(spec="replica: 2")),
        "manual": tuple(
            deployment(f"{{name: a, image: {image}}}", "updateStrategy: {type: OnDelete}", kind="DaemonSet")
            for image in "ab"
        ),
    }
    old, new = (
        {f"{name}.yaml": pair[index].replace("name: web\n", f"name: {name}\n") for name, pair in versions.items()}
        for index in (0, 1)
    )
    gone = {
        "claim.yaml": CLAIM,
        "crd.yaml": boat_definition(2),
        "shop.yaml": manifest("Namespace", "shop"),
        "map.yaml": manifest("ConfigMap", "a"),
    }
    change = Change(
        tmp_path,
        {**old, **gone, "hook.yaml": hook % "a"},
        {**new, **dict.fromkeys(gone), "hook.yaml": hook % "b", "service.yaml": service(port=80000)},
    )
    assert change.objects() == [
        "added Service web: !rejected",
        "changed DaemonSet manual: spec.template.spec.containers[name=a].image",
        "changed Deployment image: spec.template.spec.containers[name=log]"
        " spec.template.spec.containers[name=web].image !restart",
        "changed Deployment order: spec.template.spec.containers[name=web].env !restart",
        "changed Deployment scaled: spec.replicas",
        "changed Deployment selector: spec.selector.matchLabels.app spec.template.metadata.labels.app !rejected",
        "changed Deployment typo: spec.replica !rejected",
        "changed Job hook: spec.template.spec.containers[name=a].image !rejected",
        "removed ConfigMap a:",
        "removed CustomResourceDefinition boats.example.com: !deletion",
        "removed Namespace shop: !deletion",
        "removed PersistentVolumeClaim data: !deletion",
    ]


def test_the_text_of_a_change_to_a_base(tmp_path):
    lines = "".join(f"    line {number}\n" for number in range(8))
    settings = manifest("ConfigMap", "settings", "data:\n  app.conf: |\n" + lines)
    change = Change(
        tmp_path,
        {
            "base/kustomization.yaml": "resources: [web.yaml, map.yaml]",
            "base/web.yaml": deployment(),
            "base/map.yaml": settings,
            **{f"{name}/kustomization.yaml": "resources: [../base]" for name in ("live", "test")},
        },
        {
            "base/web.yaml": deployment("{name: web, image: 'web:2'}"),
            "base/map.yaml": settings.replace("line 6", "new"),
        },
    )
    done = change.diff()
    assert (
        done.stdout
        == """\
=== ./live
=== ./test
~ ConfigMap settings (./base/map.yaml)
~   data["app.conf"]:
|     ...
|     line 4
|     line 5
-     line 6
+     new
|     line 7
~ Deployment web (./base/web.yaml)
!   its pods will restart
-   spec.template.spec.containers[name=web].image: "web:1"
+   spec.template.spec.containers[name=web].image: "web:2"
"""
    )
    assert done.stderr == "0 added, 4 changed, 0 removed in 2 units; 2 restarts\n"
    for previous in ("../old", "../old/live"):
        (tmp_path / "old/.git").mkdir(exist_ok=True)
        assert len(change.objects("live", "--previous", previous)) == 2


def test_each_release_is_compared_with_itself(tmp_path):
    def app(name):
        return application("shop" if name == "new" else "web", "web", f"{{valueFiles: [values-{name}.yaml]}}")

    secret = manifest("Secret", "key", "stringData: {key: {{ randAlphaNum 20 }} }")
    change = Change(
        tmp_path,
        {
            **chart("web", service=service(port="{{ .Values.port }}"), claim=CLAIM, secret=secret),
            **{f"web/values-{name}.yaml": "port: 80" for name in ("live", "old", "same")},
            **{f"argocd/{name}/web.yaml": app(name) for name in ("live", "old", "same")},
        },
        {
            "web/values-live.yaml": "port: 81",
            "web/values-same.yaml": "port: 80 # comment",
            "argocd/old/web.yaml": None,
            "argocd/new/web.yaml": app("new"),
            "web/values-new.yaml": "port: 80",
        },
    )
    assert change.objects("web") == [
        "added PersistentVolumeClaim data:",
        "added Secret key:",
        "added Service web:",
        "changed Service web: spec.ports[port=80,protocol=TCP] spec.ports[port=81,protocol=TCP]",
        "removed PersistentVolumeClaim data: !deletion",
        "removed Secret key:",
        "removed Service web:",
    ]


def test_what_does_not_render_is_named_and_not_removed(tmp_path):
    old = {
        **chart("web", claim=CLAIM),
        **chart("root", web=application("web", "web")),
        "a/claim.yaml": CLAIM,
        "b/service.yaml": service(),
    }
    change = Change(
        tmp_path,
        old,
        {
            "root/templates/web.yaml": application("web", "web") + "{{ end }}",
            "a/claim.yaml": CLAIM + " b: [",
            "b/service.yaml": service("other"),
        },
    )
    assert change.objects(status=65) == ["added Service other:", "removed Service web:"]
    assert sorted(one["file"] for one in change.report["notCompared"]) == [
        "./a/claim.yaml",
        "./root/templates/web.yaml",
        "./web/Chart.yaml",
    ]


@pytest.mark.parametrize("output", ["text", "markdown", "json"])
def test_secrets_stay_hidden_and_text_stays_text(tmp_path, output):
    def files(word):
        secret = manifest(
            "Secret", "key", f"  annotations: {{copy: {word}}}\nstringData: {{{word[:3]}: {word}, a: {word}}}"
        )
        text = json.dumps(f"{word[:3]}\n```\n::error::<b>@team</b>\x1b[2J")
        return {
            "secret.yaml": secret,
            "bad.yaml": manifest("Secret", "bad", f"data: {{a: '{word}!'}}\nData: {{a: {word}}}"),
            "boat.yaml": boat(rest=f"spec: {{extra: [{{kind: Secret, data: {{a: {word}}}}}]}}"),
            "``a\n# b.yaml": manifest("ConfigMap", "a", f"data: {{a: {text}}}"),
            "`@team`/web.yaml": deployment(f"{{name: web, image: {word[:3]}}}"),
            **chart("web", f"key: {word}", a="{{ fail .Values.key }}"),
        }

    done = Change(tmp_path, files("oldHIDDEN"), files("newHIDDEN")).diff("--output", output)
    assert done.returncode == 65 and "data.new" in done.stdout
    assert not any(word in done.stdout + done.stderr for word in ("HIDDEN", "SElEREVO", "\x1b"))
    lines = done.stdout.splitlines()
    if output == "text":
        assert all(line[0] in "=~+-!|?" for line in lines)
    if output == "markdown":
        assert lines.count("````diff") == lines.count("````") == 1
        assert "- **Restarts:** `Deployment web` in `` ./`@team` ``" in lines


def test_a_revision_is_compared_with_the_working_tree(tmp_path):
    change = Change(
        tmp_path,
        {
            ".gitattributes": "* export-ignore",
            **chart("web"),
            "gone/claim.yaml": CLAIM,
            "argocd/web.yaml": application("web", "web", "{values: 'port: 81'}"),
        },
        {},
    )
    (change.root / ".git/HEAD").unlink()
    for words in (
        ["init", "-q"],
        ["add", "."],
        ["-c", "user.name=a", "-c", "user.email=a@example.com", "commit", "-qma"],
    ):
        subprocess.run(["git", *words], cwd=change.root, check=True, env={"PATH": os.environ["PATH"]})
    assert change.objects("--base", "HEAD", status=0) == []
    write(change.root, {"argocd/web.yaml": application("web", "web", "{values: 'port: 82'}")})
    (change.root / "gone/claim.yaml").unlink()
    (change.root / "gone").rmdir()
    ports = "changed Service web: spec.ports[port=81,protocol=TCP] spec.ports[port=82,protocol=TCP]"
    claim = "removed PersistentVolumeClaim data: !deletion"
    assert change.objects("--base", "HEAD") == ["changed Application web: spec.source.helm.values", ports, claim]
    assert change.objects("web", "--base", "HEAD") == [ports]
    assert change.objects("gone", "--base", "HEAD") == [claim]
    for words, status in [
        (["--base", "unknown"], 64),
        (["--base", "HEAD", "--previous", "."], 64),
        (["--previous", "nowhere"], 66),
        (["nowhere", "--base", "HEAD"], 66),
    ]:
        done = change.diff(*words)
        assert done.returncode == status and len(done.stderr.splitlines()) == 1, done.stderr


def test_secrets_stay_hidden_in_texts_patches_and_charts(tmp_path):
    def files(word):
        texts = {
            "json": json.dumps({"kind": "Secret", "stringData": {"a": word}}, indent=2),
            "quoted": f"kind: 'Secret'\ndata: {{a: {word}}}",
            "store": f"kind: SecretStore\ndata: {word[:3]}SHOWN",
        }
        patches = [{"target": {"kind": "Secret"}, "patch": f"- {{op: replace, path: /data/a, value: {word}}}"}]
        source = {"chart": "./web", "sourceRef": {"kind": "GitRepository", "name": "own"}}
        release = {"chart": {"spec": source}, "valuesFrom": [{"kind": "Secret", "name": "values"}]}
        flux = "helm.toolkit.fluxcd.io/v2"
        return {
            "plain/texts.yaml": manifest("ConfigMap", "texts", f"data: {json.dumps(texts)}"),
            "plain/typo.yaml": manifest("secret", "typo", f"stringData: {{a: {word}}}"),
            "plain/space.yaml": manifest("Secret", "space", f"stringData: {{a:{word}}}"),
            "plain/patch.yaml": boat(rest=f"spec: {json.dumps({'patches': patches})}"),
            "flux/values.yaml": manifest("Secret", "values", f"stringData: {{values.yaml: 'key: {word}'}}"),
            "flux/web.yaml": manifest("HelmRelease", "web", f"spec: {json.dumps(release)}", flux),
            **chart("web", "key: none", a=manifest("ConfigMap", "a", "data: {url: 'db:{{ .Values.key }}'}")),
        }

    done = Change(tmp_path, files("oldHIDDEN"), files("newHIDDEN")).diff()
    assert "HIDDEN" not in done.stdout + done.stderr and "newSHOWN" in done.stdout
    for path in ("data.json", "data.quoted", "stringData.a", "spec.patches[0].patch", "data.url"):
        assert f"{path}: (hidden)" in done.stdout


def test_a_random_value_hides_no_change(tmp_path):
    def files(host, password):
        data = f'data:\n  file: "host={host}\\nid={{{{ randAlpha 20 }}}}"\n  password: {password}'
        key = manifest("Secret", "key", "stringData: {key: {{ randAlpha 20 }} }")
        return chart("web", a=manifest("ConfigMap", "a", data), key=key)

    change = Change(tmp_path, files("old", "fixed"), files("new", "{{ randAlpha 20 }}"))
    assert change.objects() == ["changed ConfigMap a: data.file data.password"]
    assert [one["reason"] for one in change.report["notCompared"]] == [
        "data.key of Secret key differs in every rendering"
    ]


@pytest.mark.parametrize("edit", ["pin", "unpin", "remove"])
def test_a_release_that_is_no_longer_rendered(tmp_path, edit):
    app = application("web", "web", "{releaseName: web}")
    pinned = app.replace("    path:", "    targetRevision: v1.0\n    path:")
    old = {**chart("web", claim=CLAIM.replace("name: data", "name: {{ .Release.Name }}")), "argocd/web.yaml": app}
    old["argocd/other.yaml"] = application("other", "argocd", "null")
    if edit == "remove":
        change = Change(tmp_path, old, {"web/Chart.yaml": None})
        assert change.objects() == ["removed PersistentVolumeClaim web: !deletion"]
        assert "argocd/web.yaml:9 missing-path" in change.findings("--changed", "web/Chart.yaml")
        return
    before, after = (app, pinned) if edit == "pin" else (pinned, app)
    change = Change(tmp_path, {**old, "argocd/web.yaml": before}, {"argocd/web.yaml": after})
    assert change.objects() == ["changed Application web: spec.source.targetRevision"]
    assert ["another revision" in one["reason"] for one in change.report["notCompared"]] == [True]


SWITCHES = {
    "file": ({"app/data.yaml": CLAIM}, "data.yaml"),
    "patch": ({"app/more.yaml": service(port=81)}, "]\npatches: [{path: more.yaml}"),
    "file of a directory": ({"app/disks/data.yaml": CLAIM}, "disks/data.yaml"),
    "base": ({"disks/data.yaml": CLAIM, "disks/kustomization.yaml": "resources: [data.yaml]"}, "../disks"),
    "Flux application": ({"app/disks/ks.yaml": flux("disks", "disks"), "disks/data.yaml": CLAIM}, "disks/ks.yaml"),
}


@pytest.mark.parametrize("what", SWITCHES)
def test_switching_on_removes_nothing_and_switching_off_adds_nothing(tmp_path, what):
    files, entry = SWITCHES[what]
    files = {**files, "app/web.yaml": service()}
    off, on = ({"app/kustomization.yaml": f"namespace: shop\nresources: [web.yaml, {one}]"} for one in ("", entry))
    added = Change(tmp_path / "on", files | off, on).objects()
    removed = Change(tmp_path / "off", files | on, off).objects()
    if what == "patch":
        assert {line.split(":")[0] for line in added + removed} == {"changed Service web"}
        return
    assert {line.split()[0] for line in added} == {"added"} and "added PersistentVolumeClaim data:" in added
    assert {line.split()[0] for line in removed} == {"removed"}
    assert "removed PersistentVolumeClaim data: !deletion" in removed


def test_a_claim_that_goes_while_its_base_is_included_is_removed(tmp_path):
    old = {
        "app/kustomization.yaml": "resources: [web.yaml]",
        "app/web.yaml": service(),
        "db/kustomization.yaml": "resources: [all.yaml]",
        "db/all.yaml": f"{service('db')}\n---\n{CLAIM}",
    }
    change = Change(
        tmp_path, old, {"app/kustomization.yaml": "resources: [web.yaml, ../db]", "db/all.yaml": service("db")}
    )
    assert change.objects() == ["added Service db:", "removed PersistentVolumeClaim data: !deletion"]


def job(image, word):
    pod = {"restartPolicy": "Never", "containers": [{"name": "a", "image": image, "args": [word]}]}
    return {"job.yaml": manifest("Job", "once", f"spec: {json.dumps({'template': {'spec': pod}})}", "batch/v1")}


@pytest.mark.parametrize(
    ("old", "new", "finding"),
    [
        (("a:1", "$(HOST)"), ("a:2", "$(HOST)"), "invalid-value"),
        (("a:1", "${HOME}"), ("a:2", "${HOME}"), "invalid-value"),
        (("a", "ls $HOME"), ("a", "ls $PWD"), "invalid-value"),
        (("a:${TAG}", "x"), ("b:${TAG}", "x"), "invalid-value"),
        (("a:1", "x"), ("a:${TAG}", "x"), "invalid-value?"),
        (("a:${TAG}", "$(HOST)"), ("a:${TAG}", "$(HOST)"), None),
    ],
)
def test_a_variable_hides_no_rejected_update(tmp_path, old, new, finding):
    change = Change(tmp_path, job(*old), job(*new))
    assert [line.split()[1] for line in change.findings(".", "--previous", "../old")] == [finding] * bool(finding)
    if finding:
        assert ("!rejected" in change.objects()[0]) == (finding[-1] != "?")


def test_a_directory_of_transformers_is_rendered_or_named(tmp_path):
    transformer = manifest("ImageTagTransformer", "tag", "imageTag: {name: web, newTag: v1}", "builtin")
    old = {
        "live/kustomization.yaml": "resources: [web.yaml]\ntransformers: [../images]",
        "live/web.yaml": deployment(),
        "images/kustomization.yaml": "resources: [tag.yaml]",
        "images/tag.yaml": transformer,
    }
    edit = {"images/tag.yaml": transformer.replace("v1", "v2")}
    for words in ((), ("live",)):
        assert Change(tmp_path / str(len(words)), old, edit).objects(*words) == [
            "changed Deployment web: spec.template.spec.containers[name=web].image !restart"
        ]
    change = Change(
        tmp_path / "edited", old | {"images/kustomization.yaml": "resources: [tag.yaml]\nnamePrefix: a"}, edit
    )
    assert change.objects("live") == [] and change.uncompared() == ["live/kustomization.yaml"]


def test_an_included_kustomization_is_shown_if_the_others_override_its_change(tmp_path):
    live = "resources: [web.yaml]\nreplicas: [{name: web, count: %d}]\ncommonAnnotations: {note: %s}"
    old = {
        "live/kustomization.yaml": live % (3, "a"),
        "live/web.yaml": deployment(),
        "staging/kustomization.yaml": "resources: [../live]\nnamePrefix: s-\nreplicas: [{name: web, count: 1}]",
    }

    def units(name, count, note):
        change = Change(tmp_path / name, old, {"live/kustomization.yaml": live % (count, note)})
        change.objects()
        return [unit["unit"].split()[0] for unit in change.report["units"]], change

    assert units("shown", 3, "b")[0] == ["./staging"]
    assert units("partly", 0, "b")[0] == ["./staging", "./live"]
    titles, change = units("overridden", -1, "a")
    assert titles == ["./live"]
    assert change.findings(".") == ["live/kustomization.yaml:2 invalid-value?"]
    assert change.findings("live", "staging") == ["live/kustomization.yaml:2 invalid-value"]


def test_a_repeated_key_is_no_rejection(tmp_path):
    old = {"web.yaml": deployment(spec="paused: false\n  paused: false")}
    change = Change(tmp_path, old, {"web.yaml": old["web.yaml"].replace("web:1", "web:2")})
    assert change.objects() == ["changed Deployment web: spec.template.spec.containers[name=web].image !restart"]
    assert change.findings(".") == ["web.yaml:11 duplicate-field?"]


@pytest.mark.parametrize("place", ["staging/db", "live/db/disks", "live"])
@pytest.mark.parametrize("top", [{}, {"kustomization.yaml": "resources: [templates/a.yaml]"}, chart("db", a=CLAIM)])
def test_a_moved_directory_is_reported_with_both_paths(tmp_path, place, top):
    files = {"templates/a.yaml": CLAIM} | {name.removeprefix("db/"): text for name, text in top.items()}
    old, new = ({f"{directory}/{name}": text for name, text in files.items()} for directory in ("live/db", place))
    change = Change(tmp_path, old, dict.fromkeys(old) | new)
    assert change.objects() == ["added PersistentVolumeClaim data:", "removed PersistentVolumeClaim data: !deletion"]
    paths = {one["change"]: one["file"] for unit in change.report["units"] for one in unit["objects"]}
    assert paths == {"removed": "./live/db/templates/a.yaml", "added": f"./{place}/templates/a.yaml"}


def test_a_renamed_plain_file_is_reported_with_both_paths(tmp_path):
    done = Change(tmp_path, {"live.yaml": CLAIM}, {"live.yaml": None, "staging.yaml": CLAIM}).diff()
    assert done.returncode == 1 and "data (./staging.yaml, moved from ./live.yaml)" in done.stdout


def test_a_new_file_does_not_take_the_object_of_another(tmp_path):
    change = Change(tmp_path, {"live.yaml": deployment()}, {"a.yaml": deployment(app="a")})
    assert change.objects() == ["added Deployment web:"]
    assert change.report["units"][0]["objects"][0]["file"] == "./a.yaml"


def test_a_directory_that_gets_a_kustomization_keeps_its_objects(tmp_path):
    change = Change(tmp_path, {"a/data.yaml": CLAIM}, {"a/kustomization.yaml": "resources: [data.yaml]"})
    assert change.objects(status=0) == []


@pytest.mark.parametrize(
    ("place", "other", "is_hook"),
    [
        ("web/job.yaml", {}, False),
        ("web/job.yaml", {"web/kustomization.yaml": "resources: [job.yaml]"}, False),
        ("web/job.yaml", {"a.yaml": flux("web", "web")}, False),
        ("web/job.yaml", {"a.yaml": application("web", "web", "null")}, True),
        ("web/templates/job.yaml", chart("web"), True),
    ],
)
def test_only_helm_and_argo_cd_create_a_hook_again(tmp_path, place, other, is_hook):
    annotation = "  annotations: {helm.sh/hook: pre-upgrade}\nspec:"
    old, new = ({place: job(image, "a")["job.yaml"].replace("spec:", annotation, 1)} for image in "ab")
    change = Change(tmp_path, old | other, new)
    [line] = change.objects()
    assert line.endswith("!rejected") != is_hook
    for output in (str(change.report), change.run(".", "--previous", "../old").stdout):
        assert ("unless Helm applies this hook" in output) != is_hook


def test_the_update_of_each_copy_of_an_object_is_checked(tmp_path):
    names = ["install-ha.yaml", "install-thick.yaml", "install.yaml"]
    for name in names:
        change = Change(tmp_path / name, dict.fromkeys(names, deployment()), {name: deployment(app="other")})
        assert change.findings(".", "--previous", "../old") == [f"{name}:6 invalid-value"]
        assert change.objects()[0].endswith("!rejected")


def test_an_update_that_cannot_be_checked_is_named_without_a_secrets_value(tmp_path):
    old, new = ({"pin.yaml": manifest("Secret", "pin", f"stringData: {{pin: {pin}}}")} for pin in (48213, "'48213'"))
    change = Change(tmp_path, old, new)
    assert change.findings(".", "--previous", "../old") == ["pin.yaml:1 unusable-previous?"]
    assert "48213" not in str(change.report)
    change.objects()
    assert change.uncompared() == ["pin.yaml"]
