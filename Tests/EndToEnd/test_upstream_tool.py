"""tools/upstream, on small source trees of Kubernetes and a copy of the files that it reads from Martlet."""

import json
import pathlib
import re
import shutil
import subprocess
import tomllib

import pytest

ROOT = pathlib.Path(__file__).resolve().parents[2]
STAGING = "staging/src/k8s.io"
API = f"{STAGING}/api"
CORE = f"{API}/core/v1"
GATE_LIST = "test/compatibility_lifecycle/reference/versioned_feature_list.yaml"
PLUGIN_LIST = "pkg/kubeapiserver/options/plugins.go"
SERVER_FLAGS = "cmd/kube-apiserver/options.go"
NODE_NAME = "pkg/scheduler/framework/plugins/nodename/node_name.go"

SCHEMA = "proto/kubernetes/core_v1.proto"
GATES = "Sources/Wire/Kubernetes/Features/FeatureGate+Table.swift"
VERSION = "Sources/Wire/Kubernetes/KubernetesVersion.swift"
FILTERS = "Sources/Server/Scheduling/SchedulerEngine/Filters/FilterStatus.swift"
PLUGINS = "docs/reference/admission-plugins.md"
FLAGS = "docs/reference/kubernetes-flags.md"
DIRECTORIES = "tools/upstream_comparison/directories.toml"
EXPLANATIONS = "tools/upstream_comparison/explanations.toml"

FILTER = """
const Name = names.{0}
func (pl *Plugin) Name() string {{
\treturn Name
}}
func (pl *Plugin) Filter(ctx context.Context) *fwk.Status {{
}}
"""
GATE = """- name: {0}
  versionedSpecs:
  - default: false
    lockToDefault: false
    preRelease: Alpha
    version: "1.34"
  - default: true
    lockToDefault: false
    preRelease: Beta
    version: "1.35"
"""
#: A part of Kubernetes, all of which Martlet has.
KUBERNETES = {
    f"{CORE}/generated.proto": """
message PodSpec {
  // optional string comment = 1;
  map<string, string> nodeSelector = 7;
  optional string hostnameOverride = 41;
}
""",
    f"{CORE}/types.go": """
// +genclient

// Pod is served.
type Pod struct {
}

// +genclient
type Retired struct {
}
""",
    f"{CORE}/zz_generated.prerelease-lifecycle.go": """
func (in *Pod) APILifecycleIntroduced() (major, minor int) {
\treturn 1, 36
}
func (in *Retired) APILifecycleRemoved() (major, minor int) {
\treturn 1, 36
}
""",
    "api/discovery/api__v1.json": json.dumps(
        {"groupVersion": "v1", "resources": [{"name": "pods", "kind": "Pod"}, {"name": "pods/log", "kind": "Pod"}]}
    ),
    GATE_LIST: GATE.format("HostnameOverride"),
    f"{STAGING}/client-go/features/known_features.go": """
\tAtomicFIFO: {
\t\t{Version: version.MustParse("1.36"), Default: true, PreRelease: Beta},
\t},
""",
    PLUGIN_LIST: """
var AllOrderedPlugins = []string{
\tadmit.PluginName,       // AlwaysAdmit
\tlimitranger.PluginName, // LimitRanger
}
func DefaultOffAdmissionPlugins() sets.Set[string] {
\tdefaultOnPlugins := sets.New(
\t\tlimitranger.PluginName, // LimitRanger
\t)
}
""",
    NODE_NAME: FILTER.format("NodeName"),
    SERVER_FLAGS: """
const issuerFlag = "oidc-issuer-url"
fs.StringVar(&o.Issuer, issuerFlag, "", "")
fs.StringVar(&o.Mode, fmt.Sprintf("audit-%s-mode", pluginName), o.Mode, "")
fs.Var(cliflag.NewMap(&o.Config, f(1, 2)), "runtime_config", "")
""",
}
for path in ("apiextensions-apiserver/pkg/apis/apiextensions/v1", "kube-aggregator/pkg/apis/apiregistration/v1",
             "apimachinery/pkg/util/intstr", "apimachinery/pkg/apis/meta/v1", "metrics/pkg/apis/metrics/v1beta1",
             "apimachinery/pkg/api/resource", "apimachinery/pkg/runtime"):  # fmt: skip
    KUBERNETES[f"{STAGING}/{path}/generated.proto"] = "message Unused {\n  optional string name = 1;\n}\n"
for path in ("cmd/kube-controller-manager/flags", "cmd/kube-scheduler/flags", "pkg/controlplane/flags",
             "pkg/kubeapiserver/flags", "plugin/pkg/admission/flags", f"{STAGING}/apiserver/pkg/server/flags",
             f"{STAGING}/cloud-provider/options/cloudprovider", f"{STAGING}/cloud-provider/options/kubecloudshared",
             f"{STAGING}/cloud-provider/options/servicecontroller", f"{STAGING}/component-base/flags",
             f"{STAGING}/controller-manager/flags"):  # fmt: skip
    KUBERNETES[f"{path}.go"] = 'fs.Int("secure-port", 0, "")\n'


def write(path, text):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text)


def append(path, text):
    write(path, path.read_text() + text)


def replace(path, pattern, replacement=""):
    text, count = re.subn(pattern, replacement, path.read_text(), count=1)
    assert count == 1, f"{path} has no {pattern}"
    write(path, text)


class Trees:
    def __init__(self, directory):
        self.old = directory / "old"
        self.new = directory / "new"
        self.martlet = directory / "martlet"
        for name, text in KUBERNETES.items():
            write(self.old / name, text)
            write(self.new / name, text)
        shutil.copytree(ROOT / "proto/kubernetes", self.martlet / "proto/kubernetes")
        for name in (GATES, VERSION, FILTERS, PLUGINS, FLAGS, DIRECTORIES):
            write(self.martlet / name, (ROOT / name).read_text())
        write(self.martlet / EXPLANATIONS, "")

    def run(self, *options):
        command = [ROOT / "tools/upstream", "--martlet", self.martlet, *options, self.old, self.new]
        return subprocess.run(command, capture_output=True, text=True)

    def report(self):
        done = self.run("--json")
        assert not done.stderr
        report = json.loads(done.stdout)
        assert done.returncode == (1 if report["unexplained"] else 0)
        return report

    def unexplained(self):
        return {(each["section"], each["change"], each["name"]) for each in self.report()["unexplained"]}

    def explain(self, section, change, name):
        append(
            self.martlet / EXPLANATIONS, f'[[{section}]]\nchange = "{change}"\nreason = "Why."\nnames = ["{name}"]\n'
        )

    def explain_the_rest(self):
        """Explains all that the small trees leave out."""
        tables = []
        for section, change, name in self.unexplained():
            assert change == "removed", name
            tables.append(f'[[{section}]]\nchange = "removed"\nreason = "Left out."\nnames = ["{name}"]\n')
        write(self.martlet / EXPLANATIONS, "".join(tables))


@pytest.fixture
def trees(tmp_path):
    trees = Trees(tmp_path)
    trees.explain_the_rest()
    return trees


def test_equal_trees_have_nothing_unexplained(trees):
    report = trees.report()
    assert (report["unexplained"], report["not_compared"], report["changed_files"]) == ([], [], {})
    expected = {"resources": 1, "subresources": 1, "fields": 2, "gates": 2, "plugins": 2, "filters": 1, "flags": 5}
    assert expected.items() <= report["compared"].items()


def test_names_what_a_new_version_adds(trees):
    replace(trees.new / CORE / "generated.proto", "\n}", "\n  optional Nap nap = 99;\n}")
    append(trees.new / CORE / "generated.proto", "message Nap {\n  optional int32 seconds = 1;\n}\n")
    append(trees.new / CORE / "types.go", "// +genclient\n// +genclient:nonNamespaced\ntype Bed struct {\n}\n")
    replace(trees.new / "api/discovery/api__v1.json", r"\]", ', {"name": "pods/nap", "kind": "Pod"}]')
    append(trees.new / GATE_LIST, GATE.format("PodNaps"))
    replace(trees.new / PLUGIN_LIST, "\n}", "\n\tnap.PluginName, // NapLimit\n\tbare.PluginName,\n}")
    write(trees.new / "pkg/scheduler/framework/plugins/awake/awake.go", FILTER.format("NodeAwake"))
    append(trees.new / SERVER_FLAGS, 'fs.IntVar(&o.Naps,\n"max-naps", 1, "")\nfs.IntVar(&o.X, computed, 1, "")\n')
    assert trees.unexplained() == {
        ("fields", "missing", "core.v1.PodSpec.nap"),
        ("fields", "missing", "core.v1.Nap.seconds"),
        ("resources", "missing", "core.v1.Bed"),
        ("subresources", "missing", "core.v1.Pod/nap"),
        ("gates", "missing", "PodNaps"),
        ("plugins", "missing", "NapLimit"),
        ("plugins", "missing", "bare.PluginName"),
        ("filters", "missing", "NodeAwake"),
        ("flags", "missing", "--max-naps"),
        ("flags", "missing", f"{SERVER_FLAGS}:computed"),
    }
    assert re.search(r"(?m)^fields +missing +core.v1.PodSpec.nap +- +- +Nap = 99$", trees.run().stdout)


def test_names_what_is_removed_from_martlet(trees):
    replace(trees.martlet / SCHEMA, r"optional string hostnameOverride = [^;]*;")
    replace(trees.martlet / GATES, r" *HostnameOverride .*\n")
    replace(trees.martlet / PLUGINS, r"\| LimitRanger .*\n")
    assert trees.unexplained() == {
        ("fields", "missing", "core.v1.PodSpec.hostnameOverride"),
        ("gates", "missing", "HostnameOverride"),
        ("plugins", "missing", "LimitRanger"),
    }


@pytest.mark.parametrize(
    ("path", "pattern", "replacement", "expected"),
    [
        (GATE_LIST, "Beta", "GA", ("gates", "changed", "HostnameOverride")),
        (GATE_LIST, "default: true", "default: false", ("gates", "changed", "HostnameOverride")),
        (GATE_LIST, r"false(?=\s+preRelease: Beta)", "true", ("gates", "changed", "HostnameOverride")),
        (PLUGIN_LIST, r"\t\tlimitranger.*\n", "", ("plugins", "changed", "LimitRanger")),
        (f"{CORE}/generated.proto", "= 41", "= 42", ("fields", "changed", "core.v1.PodSpec.hostnameOverride")),
        (f"{CORE}/generated.proto", "map<.*", "", ("fields", "removed", "core.v1.PodSpec.nodeSelector")),
        (SERVER_FLAGS, ".*runtime_config.*", "", ("flags", "removed", "--runtime-config")),
    ],
)
def test_names_what_a_new_version_changes(trees, path, pattern, replacement, expected):
    replace(trees.new / path, pattern, replacement)
    assert trees.unexplained() == {expected}


def test_an_explanation_needs_its_difference(trees):
    trees.explain("gates", "missing", "PodNaps")
    assert trees.unexplained() == {("gates", "stale", "PodNaps")}
    append(trees.new / GATE_LIST, GATE.format("PodNaps"))
    done = trees.run("--explained")
    assert done.returncode == 0
    assert re.search(r"PodNaps .* Why\.", done.stdout)


def test_lists_changed_files_by_our_directory(trees):
    write(trees.martlet / DIRECTORIES, '"Job" = ["pkg/controller/job"]\n"Gone" = ["pkg/gone"]\n')
    for tree in (trees.old, trees.new):
        for name in ("job.go", "job_test.go", "zz_generated.deepcopy.go", f"only_{tree.name}.go"):
            write(tree / "pkg/controller/job" / name, tree.name)
    changes = {"job.go": "changed", "only_new.go": "added", "only_old.go": "removed"}
    assert trees.report()["changed_files"] == {"Job": {f"pkg/controller/job/{k}": v for k, v in changes.items()}}
    assert ("directories", "removed", "pkg/gone") in trees.unexplained()


def test_lists_each_file_once_also_if_no_directory_follows_it(trees):
    for name in ("job/job.go", "nap/nap.go"):
        write(trees.new / "pkg/controller" / name, "")
    assert trees.report()["changed_files"] == {
        "Sources": {"pkg/controller/nap/nap.go": "added"},
        "Sources/Server/Controllers/Job": {"pkg/controller/job/job.go": "added"},
    }


def test_comments_define_no_flags(trees):
    lines = ['// fs.Int("a", 0, "")', '/* one\nfs.Int("b", 0, "") */', 'f("https://x/*", \'"\'); fs.Int("c", 0, "*/")']
    append(trees.new / SERVER_FLAGS, "\n".join(lines))
    assert trees.unexplained() == {("flags", "missing", "--c")}


def test_warns_of_swapped_trees(trees):
    replace(trees.old / CORE / "zz_generated.prerelease-lifecycle.go", "1, 36", "1, 37")
    assert "NEW (v1.36) is older than OLD (v1.37)" in trees.run().stderr


def test_the_api_alone_names_what_is_not_compared(trees):
    trees.new /= API
    report = trees.report()
    assert report["unexplained"] == []
    assert set(report["compared"]) == {"resources", "fields"}
    assert {"subresources", "gates", "plugins", "filters", "flags"} <= set(report["not_compared"])
    assert "Not compared" in trees.run().stdout


@pytest.mark.parametrize(
    ("side", "path"),
    [("new", path) for path in (f"{CORE}/generated.proto", f"{CORE}/types.go", "api/discovery/api__v1.json")]
    + [("new", path) for path in (GATE_LIST, PLUGIN_LIST, NODE_NAME, SERVER_FLAGS)]
    + [("martlet", path) for path in (SCHEMA, GATES, VERSION, FILTERS, PLUGINS, FLAGS, DIRECTORIES, EXPLANATIONS)],
)
def test_a_file_in_another_format_is_an_error(trees, side, path):
    write(getattr(trees, side) / path, "another format\n")
    done = trees.run()
    assert (done.returncode, done.stdout, done.stderr.count("\n")) == (2, "", 1), done.stderr


def test_another_directory_is_an_error(trees):
    trees.new = trees.martlet
    assert "name a checkout of kubernetes/kubernetes or kubernetes/api" in trees.run().stderr


def test_the_explanations_can_be_read(trees):
    shutil.copy(ROOT / EXPLANATIONS, trees.martlet / EXPLANATIONS)
    assert trees.report()["explained"]


def test_our_directories_exist():
    table = tomllib.loads((ROOT / DIRECTORIES).read_text())
    assert table
    assert [directory for directory in table if not (ROOT / directory).is_dir()] == []
