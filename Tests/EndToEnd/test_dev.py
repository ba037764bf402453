"""martlet dev: a control plane for as long as a test or a person needs it."""
import glob
import os
import re
import signal
import subprocess
import sys

import pytest
import yaml

from kubectl import kubectl_program
from plane import BIN, ROOT
from waiting import PATIENCE_SECONDS

READY = re.compile(r"ready (https://127\.0\.0\.1:\d+) kubeconfig=(\S+) after ([\d.]+) s\n")


@pytest.fixture
def environment(tmp_path):
    """A home and a temporary folder of the test's own."""
    temporary = tmp_path / "temporary"
    temporary.mkdir()
    kept = {name: value for name, value in os.environ.items() if name != "KUBECONFIG"}
    return {**kept, "HOME": str(tmp_path), "TMPDIR": str(temporary)}


def dev(environment, *words, **options):
    return subprocess.run([BIN / "martlet", "dev", *words], env=environment, capture_output=True, text=True,
                          timeout=PATIENCE_SECONDS, **options)


def start(environment, *words):
    process = subprocess.Popen([BIN / "martlet", "dev", *words], env=environment, stdout=subprocess.PIPE, text=True)
    url, kubeconfig, _ = READY.fullmatch(process.stdout.readline()).groups()
    assert process.stdout.readline() == f"export KUBECONFIG={kubeconfig}\n"
    return process, url, kubeconfig


def left(environment):
    return os.listdir(environment["TMPDIR"])


@pytest.fixture
def kubectl():
    return str(kubectl_program())


def test_a_command_finds_nodes_and_its_status_is_returned(environment, kubectl):
    done = dev(environment, "--simulated-nodes", "2", "--", "sh", "-c",
               f"{kubectl} get nodes --no-headers && {kubectl} run web --image=x && exit 7")
    assert done.returncode == 7, done.stderr
    assert [line.split()[:2] for line in done.stdout.splitlines()[:2]] == [["node-1", "Ready"], ["node-2", "Ready"]]
    assert done.stdout.splitlines()[2:] == ["pod/web created"]
    assert done.stderr == ""
    assert left(environment) == []


def test_nodes_have_the_size_and_the_labels_of_the_flags(environment, kubectl):
    columns = "{.status.allocatable['cpu', 'memory', 'pods']} {.metadata.labels['a', 'b', 'c']}"
    done = dev(environment, "--node-cpu", "1500m", "--node-memory", "2Gi", "--node-pods", "7", "--node-labels",
               "a=1,b=2", "--node-labels", "c=3", "--", kubectl, "get", "node", "node-3", "-o", f"jsonpath={columns}")
    assert (done.returncode, done.stdout) == (0, "1500m 2Gi 7 1 2 3"), done.stderr


def test_manifests_are_applied_before_the_command(environment, kubectl, tmp_path):
    (tmp_path / "deploy").mkdir()
    pod = "{apiVersion: v1, kind: Pod, metadata: {name: web, namespace: %s}, spec: {containers: [{name: c, image: c}]}}"
    (tmp_path / "deploy/a.yaml").write_text(pod % "shop")
    (tmp_path / "deploy/b.yaml").write_text("{apiVersion: v1, kind: Namespace, metadata: {name: shop}}")
    done = dev(environment, "--apply", tmp_path / "deploy", "--apply", "-", "--", kubectl, "get", "pods", "-A", "-o",
               "jsonpath={..metadata.namespace}", input=pod % "default")
    assert (done.returncode, done.stdout) == (0, "default shop"), done.stderr


def test_kustomizations_and_subdirectories_are_applied_with_kubectls_field_manager(environment, kubectl, tmp_path):
    text = "{apiVersion: v1, kind: Secret, metadata: {name: %s}, type: Opaque}"
    for name, content in {"plain/in/a.yaml": text % "a", "blue/b.yaml": text % "b",
                          "blue/kustomization.yaml": "{namePrefix: blue-, resources: [b.yaml]}"}.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(content)
    environment = {**environment, "PATH": f"{os.path.dirname(kubectl)}:{environment['PATH']}"}
    done = dev(environment, "--apply", tmp_path / "blue", "--apply", tmp_path / "plain", "--", kubectl, "get",
               "secrets", "--show-managed-fields", "-o", "jsonpath={..metadata.name} {..manager}")
    assert (done.returncode, done.stdout) == (0, "a blue-b kubectl kubectl"), done.stderr


def test_the_command_does_not_run_if_a_manifest_is_rejected(environment, tmp_path):
    (tmp_path / "bad.yaml").write_text("{apiVersion: v1, kind: ConfigMap, metadata: {name: Bad}}")
    done = dev(environment, "--apply", tmp_path / "bad.yaml", "--", "echo", "ran")
    assert (done.returncode, done.stdout) == (1, "")
    assert "bad.yaml" in done.stderr and 'ConfigMap "Bad" is invalid' in done.stderr
    assert left(environment) == []


def test_words_after_the_dashes_belong_to_the_command(environment):
    done = dev(environment, "--", "echo", "--audit-log-path", "--", "-v")
    assert (done.returncode, done.stdout, done.stderr) == (0, "--audit-log-path -- -v\n", "")


@pytest.mark.parametrize("words, status, said", [
    (["--", "no-such-program"], 127, "cannot run no-such-program: No such file or directory"),
    (["--", "/dev/null"], 126, "cannot run /dev/null: Permission denied"),
    (["--", "sh", "-c", "kill -TERM $$"], 128 + signal.SIGTERM, ""),
    (["pytest"], 64, "martlet: Unexpected argument 'pytest'; put -- before the command: martlet dev -- pytest"),
    (["--node-cpu", "8", "kubectl", "get", "-o", "wide"], 64, "martlet: Unexpected argument 'kubectl'; put -- before "
     "the command: martlet dev --node-cpu 8 -- kubectl get -o wide"),
    (["--node-memory", "1GB"], 64, '--node-memory takes a quantity such as 8, 500m or 64Gi, not "1GB"'),
    (["--node-pods", "255"], 64, "--node-pods takes 0 to 254, the number of pod addresses of a node"),
    (["--node-labels", "a=b,c"], 64, '--node-labels "c" is not KEY=VALUE'),
    (["--node-labels", "node-role.kubernetes.io/worker="], 64, "--node-labels cannot set "
     "node-role.kubernetes.io/worker, which nodes may not set on themselves: use kubectl label nodes"),
    (["--simulated-nodes", "0", "--simulated-strict"], 64,
     "--simulated-strict applies to simulated nodes: add --simulated-nodes 1 or more"),
    (["--from", "cluster.yaml", "--node-cpu", "8"], 64,
     "--node-cpu applies to simulated nodes: add --simulated-nodes 1 or more"),
    (["--listen", "nonsense"], 64, '--listen takes ADDRESS:PORT, not "nonsense"'),
    (["--join", "https://127.0.0.1:1"], 64, "martlet: Unknown option '--join'"),
])
def test_a_failure_is_told_and_leaves_nothing(environment, words, status, said):
    done = dev(environment, *words)
    assert (done.returncode, done.stderr.strip()) == (status, said)
    assert left(environment) == []


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM, signal.SIGHUP])
def test_a_signal_ends_it_and_everything_is_removed(environment, number):
    process, _, kubeconfig = start(environment)
    assert os.path.exists(kubeconfig)
    process.send_signal(number)
    assert process.wait(PATIENCE_SECONDS) == 0
    assert left(environment) == []


@pytest.mark.parametrize("made", ["*", "*/pki", "*/log", "*/admin.kubeconfig"])
def test_a_signal_ends_it_before_its_nodes_are_ready(environment, made):
    process = subprocess.Popen([BIN / "martlet", "dev", "--simulated-nodes", "50000"], env=environment,
                               stdout=subprocess.PIPE, text=True)
    while not glob.glob(made, root_dir=environment["TMPDIR"]):
        assert process.poll() is None
    process.send_signal(signal.SIGINT)
    assert process.communicate(timeout=PATIENCE_SECONDS)[0] == ""
    assert process.returncode == 0
    assert left(environment) == []


@pytest.mark.parametrize("command", [[], ["--", "sh", "-c", "echo ready; exec sleep 600"]])
def test_it_ends_with_the_shell_that_waits_for_it(environment, command):
    shell = subprocess.Popen(["sh", "-c", '"$@"; :', "sh", BIN / "martlet", "dev", *command], env=environment,
                             stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True,
                             # Tests in the background, or under nohup, would pass on that signals are ignored.
                             preexec_fn=lambda: [signal.signal(number, signal.SIG_DFL)
                                                 for number in (signal.SIGINT, signal.SIGHUP)])
    assert shell.stdout.readline().startswith("ready")
    shell.kill()
    # Returns when the last process that could write has ended.
    shell.communicate(timeout=PATIENCE_SECONDS)
    assert left(environment) == []


def test_a_signal_reaches_the_command_which_may_clean_up(environment):
    process = subprocess.Popen(
        [BIN / "martlet", "dev", "--", "sh", "-c",
         "trap 'test -s $KUBECONFIG && echo cleaned; exit 3' INT; echo started; while :; do read x; done"],
        env=environment, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, start_new_session=True)
    assert process.stdout.readline() == "started\n"
    process.send_signal(signal.SIGINT)
    assert process.stdout.readline() == "cleaned\n"
    assert process.wait(PATIENCE_SECONDS) == 3
    assert left(environment) == []


def test_a_signal_reaches_what_the_command_has_started(environment):
    process = subprocess.Popen(
        [BIN / "martlet", "dev", "--", "sh", "-c", "sh -c 'echo started; while :; do read x; done'; :"],
        env=environment, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, start_new_session=True)
    assert process.stdout.readline() == "started\n"
    process.terminate()
    # Returns when the last process that could write has ended.
    assert process.communicate(timeout=PATIENCE_SECONDS)[0] == ""
    assert process.returncode == 128 + signal.SIGTERM
    assert left(environment) == []


def test_what_a_killed_one_has_left_is_removed_by_the_next(environment):
    process, _, kubeconfig = start(environment)
    running, _, other = start(environment)
    process.kill()
    process.wait()
    for file in (kubeconfig, other):
        os.utime(os.path.dirname(file), (0, 0))
    assert dev(environment, "--", "true").returncode == 0
    assert left(environment) == [os.path.basename(os.path.dirname(other))]
    running.terminate()
    assert running.wait(PATIENCE_SECONDS) == 0
    assert left(environment) == []


def test_the_context_is_merged_for_as_long_as_it_runs(environment, kubectl, tmp_path):
    file = tmp_path / ".kube/config"
    file.parent.mkdir()
    before = subprocess.run([kubectl, "config", "set-cluster", "martlet", "--server=https://10.0.0.1"],
                            env=environment, check=True) and yaml.safe_load(file.read_text())
    process, url, _ = start(environment, "--merge-kubeconfig")
    nodes = subprocess.run([kubectl, "get", "nodes", "-o", "name"], env=environment, capture_output=True, text=True)
    assert nodes.stdout == "node/node-1\nnode/node-2\nnode/node-3\n", nodes.stderr
    during = yaml.safe_load(file.read_text())
    assert during["current-context"].startswith("martlet-dev-")
    assert {cluster["name"]: cluster["cluster"]["server"] for cluster in during["clusters"]} == {
        during["current-context"]: url, "martlet": "https://10.0.0.1"}
    process.terminate()
    assert process.wait(PATIENCE_SECONDS) == 0
    after = yaml.safe_load(file.read_text())
    assert {key: after[key] for key in before if before[key]} == {key: value for key, value in before.items() if value}
    assert after["current-context"] == ""
    assert not (file.parent / "config.lock").exists()


def test_a_kubeconfig_that_is_none_is_left_as_it_is(environment, tmp_path):
    file = tmp_path / "kubeconfig"
    file.write_text("- a list\n")
    done = dev({**environment, "KUBECONFIG": str(file)}, "--merge-kubeconfig", "--", "true")
    assert (done.returncode, done.stderr) == (64, f"--merge-kubeconfig {file} is not a kubeconfig\n")
    assert file.read_text() == "- a list\n"
    assert left(environment) == []


def test_the_documented_example_passes(environment, tmp_path):
    example = re.search(r"```python\n(# test_web\.py\n.*?)```", (ROOT / "docs/testing.md").read_text(), re.DOTALL)
    (tmp_path / "test_web.py").write_text(example[1])
    done = dev(environment, "--", sys.executable, "-m", "pytest", "-q", "-p", "no:cacheprovider", "test_web.py", cwd=tmp_path)
    assert done.returncode == 0 and "1 passed" in done.stdout, done.stdout + done.stderr
