"""Reads the gates, admission plugins, scheduler filters and flags from a source tree of kubernetes/kubernetes."""

import pathlib
import re

from .kubernetes import STAGING
from .source import Entries, describe_gate, not_found, read, required, search

GATES = "test/compatibility_lifecycle/reference/versioned_feature_list.yaml"
CLIENT_GATES = f"{STAGING}/client-go/features/known_features.go"
PLUGINS = "pkg/kubeapiserver/options/plugins.go"
FILTERS = "pkg/scheduler/framework/plugins"
#: Where kube-apiserver, kube-controller-manager and kube-scheduler define their flags.
FLAG_SOURCES = (
    "cmd/kube-apiserver",
    "cmd/kube-controller-manager",
    "cmd/kube-scheduler",
    "pkg/controlplane",
    "pkg/kubeapiserver",
    "plugin/pkg/admission",
    f"{STAGING}/apiserver/pkg/server",
    f"{STAGING}/cloud-provider/options/cloudprovider.go",
    f"{STAGING}/cloud-provider/options/kubecloudshared.go",
    f"{STAGING}/cloud-provider/options/servicecontroller.go",
    f"{STAGING}/component-base",
    f"{STAGING}/controller-manager",
)
#: Matches up to the name in `fs.IntVar(&o.Port, NAME` and `fs.Int(NAME`. The first argument may have nested calls.
FLAG = re.compile(
    r"(?:\.\w*VarP?F?\((?:[^,()]|\((?:[^()]|\([^()]*\))*\))+,"
    r"|\b(?:fs|\w*[fF]lags)\.(?:Bool|Duration|Float|Int|String|Uint)\w*\()"
    r'\s*(?:(?:fmt\.Sprintf\()?"([^"]+)"|([\w.]+))'
)
#: Matches a literal as group 1, or a comment.
LITERAL_OR_COMMENT = re.compile(r"""("(?:[^"\\\n]|\\.)*"|`[^`]*`|'(?:[^'\\\n]|\\.)+')|//.*|/\*(?s:.*?)\*/""")


def code(path: pathlib.Path, what: str) -> str:
    """Returns a Go file without its comments."""
    return LITERAL_OR_COMMENT.sub(r"\1", read(path, what))


def go_files(path: pathlib.Path) -> list[pathlib.Path]:
    """Returns the Go files at or below `path`, without tests."""
    files = [path] if path.is_file() else sorted(path.rglob("*.go"))
    test_directories = {"testdata", "testing"}
    return [
        file
        for file in files
        if not file.name.endswith("_test.go") and test_directories.isdisjoint(file.relative_to(path).parts)
    ]


def gates_in(path: pathlib.Path, entry: str) -> Entries:
    """Returns the last state of each gate. `entry` matches a name and its states, in YAML or in Go."""
    result = {}
    for name, states in re.findall(entry, (code if path.suffix == ".go" else read)(path, "gates")):
        last = re.split(r"(?m)^\s*[-{]", states.lower())[-1]
        settings = dict(re.findall(r"(\w+): (?:featuregate\.)?(\w+)", last))
        if not {"prerelease", "default"} <= settings.keys():
            raise not_found(f"stage and default of {name}", path)
        stage = "stable" if settings["prerelease"] == "ga" else settings["prerelease"]
        result[name] = describe_gate(stage, settings["default"] == "true", settings.get("locktodefault") == "true")
    return required(result, "gates", path)


def gates(root: pathlib.Path) -> Entries:
    client_gates = gates_in(root / CLIENT_GATES, r"(?ms)^\t(\w+): \{$(.*?)^\t\},")
    return client_gates | gates_in(root / GATES, r"(?m)^- name: (\w+)\n((?: .*\n?)*)")


def plugins(root: pathlib.Path) -> Entries:
    """Returns the admission plugins, by the name in each entry's comment, or else by its Go expression."""
    path = root / PLUGINS
    entry = r"(?m)^\s*([\w.\"]+),(?: *// *(\w+))?"
    ordered = search(r"(?ms)AllOrderedPlugins = \[\]string\{(.*?)^\}", path, "list AllOrderedPlugins")
    enabled = dict(re.findall(entry, search(r"(?ms)defaultOnPlugins := (.*?)^\t\)", path, "set defaultOnPlugins")))
    result = {name or symbol: "on" if symbol in enabled else "off" for symbol, name in re.findall(entry, ordered)}
    return required(result, "admission plugins", path)


def filters(root: pathlib.Path) -> Entries:
    """Returns the scheduler plugins with a method `Filter`, by their name in the package `names`, or else by type."""
    result = {}
    for directory in {file.parent for file in go_files(root / FILTERS)}:
        text = "".join(code(file, "filters") for file in go_files(directory) if file.parent == directory)
        names = dict(re.findall(r"(\w+)\s*= names\.(\w+)", text))
        for plugin in re.findall(r"(?m)^func \(\w* ?\*?(\w+)\) Filter\(", text):
            constant = re.search(rf"\b{plugin}\) Name\(\) string \{{\s*return (\w+)", text)
            result[names.get(constant[1], plugin) if constant else plugin] = ""
    return required(result, "filters", root / FILTERS)


def flags(root: pathlib.Path) -> Entries:
    """Returns the flags of all three components. A name that is not a constant is returned as `FILE:EXPRESSION`."""
    result: Entries = {}
    for source in FLAG_SOURCES:
        texts = {file: code(file, "flags") for file in go_files(root / source)}
        # Examples and helper programs have flags of their own.
        texts = {file: text for file, text in texts.items() if not re.search(r"(?m)^package main$", text)}
        constants = dict(re.findall(r'(\w*[fF]lag\w*)\s*= "([\w-]+)"', "".join(texts.values())))
        found = []
        for file, text in texts.items():
            for literal, expression in FLAG.findall(text):
                name = (literal or constants.get(expression.rpartition(".")[2], "")).replace("_", "-")
                if name.startswith("audit-%s"):
                    found += ["--" + name.replace("%s", backend) for backend in ("log", "webhook")]
                else:
                    found.append(f"--{name}" if name else f"{file.relative_to(root)}:{expression}")
        result |= required(dict.fromkeys(found, ""), "flags", root / source)
    return result


def inventory(root: pathlib.Path) -> dict[str, Entries]:
    return {"gates": gates(root), "plugins": plugins(root), "filters": filters(root), "flags": flags(root)}
