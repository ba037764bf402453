"""Writing a strategy with nothing but the binary: `martlet scheduler new` and `martlet scheduler test`."""
import json
import subprocess
from pathlib import Path

from moving import POLICY, request
from plane import BIN, ROOT, ControlPlane
from waiting import eventually


def scheduler(directory: Path, *arguments: str) -> subprocess.CompletedProcess[str]:
    command = [str(BIN / "martlet"), "scheduler", *arguments]
    return subprocess.run(command, cwd=directory, capture_output=True, text=True, check=False)


def build_and_test(directory: Path, name: str, *arguments: str) -> subprocess.CompletedProcess[str]:
    library = f"libmartlet-{name}.so"
    command = ["clang", "-std=c11", "-O2", "-Wall", "-Werror", "-shared", "-fPIC", f"{name}.c", "-o", library]
    subprocess.run(command, cwd=directory / name, check=True, umask=0o022)
    return scheduler(directory, "test", f"{name}/{library}", *arguments)


def test_a_new_strategy_is_built_and_tested(tmp_path: Path) -> None:
    assert scheduler(tmp_path, "new", "most-cpu").returncode == 0
    tested = build_and_test(tmp_path, "most-cpu")
    assert tested.returncode == 0, tested.stderr
    assert "MOST-CPU" in tested.stdout
    assert "FreeCPU" in tested.stdout
    assert "warning" not in tested.stdout

    # This one crashes only in a cluster with GPUs.
    source = tmp_path / "most-cpu" / "most-cpu.c"
    crashing = source.read_text().replace("/* Row 0", "if (nodes->resource_count > 4) __builtin_trap();\n/* Row 0")
    source.write_text(crashing)
    assert "already exists" in scheduler(tmp_path, "new", "most-cpu").stderr
    assert source.read_text() == crashing
    tested = build_and_test(tmp_path, "most-cpu")
    assert tested.returncode != 0
    assert "strategy most-cpu crashes with signal" in tested.stderr


def test_a_strategy_that_rejects_every_node_is_not_used(tmp_path: Path) -> None:
    assert scheduler(tmp_path, "new", "picky").returncode == 0
    source = tmp_path / "picky" / "picky.c"
    function = """
static int32_t filter(void *instance, const struct martlet_nodes *nodes,
                      const struct martlet_pod *pod, uint8_t *feasible) {
    memset(feasible, 0, nodes->node_count);
    return MARTLET_OK;
}
"""
    text = source.read_text().replace(".score = score,", ".score = score, .filter = filter,")
    source.write_text(text.replace("\nextern const struct", function + "\nextern const struct"))
    tested = build_and_test(tmp_path, "picky")
    assert tested.returncode == 1 and "rejects every node" in tested.stderr

    plane = ControlPlane(tmp_path, "--simulated-nodes", "1", "--plugin-dir", tmp_path / "picky").start()
    eventually(lambda: plane.get(POLICY)["status"]["active"]["id"] == "spread")
    request(plane, "PATCH", POLICY, {"spec": {"strategy": "picky"}})
    eventually(lambda: any("rejects every node" in one["message"] for one in plane.get(POLICY)["status"]["conditions"]))
    # The directory hides none of the included strategies.
    request(plane, "PATCH", POLICY, {"spec": {"strategy": "bin-packing"}})
    eventually(lambda: plane.get(POLICY)["status"]["active"]["id"] == "bin-packing")
    assert plane.stop() == 0


def test_the_example_for_shared_gpus_is_better_than_spreading(tmp_path: Path) -> None:
    assert scheduler(tmp_path, "new", "sharing", "--example", "gpu-sharing").returncode == 0
    tested = build_and_test(tmp_path, "sharing", "--json")
    figures = {line["strategy"]: line for line in map(json.loads, tested.stdout.splitlines())}
    assert figures["sharing"]["sharedGPUAllocationPercent"] > figures["spread"]["sharedGPUAllocationPercent"]
    assert figures["sharing"]["workloadsOnOneNode"] == 0


def test_the_example_reads_limits_annotations_and_all_namespaces(tmp_path: Path) -> None:
    assert scheduler(tmp_path, "new", "limits", "--example", "limits").returncode == 0
    tested = build_and_test(tmp_path, "limits")
    assert tested.returncode == 0, tested.stderr
    flags = ["--disable", "controllers", "--disable-admission-plugins", "ServiceAccount,TaintNodesByCondition"]
    plane = ControlPlane(tmp_path, *flags, "--plugin-dir", tmp_path / "limits").start()

    def annotate(node: str, most: str) -> None:
        request(plane, "PATCH", f"/api/v1/nodes/{node}", {"metadata": {"annotations": {"example.com/class-max": most}}})

    def place(namespace: str, name: str, limit: str, **metadata: dict[str, str]) -> str | None:
        """Returns None if the pod is unschedulable."""
        resources = {"requests": {"memory": "1Mi"}, "limits": {"memory": limit}}
        spec = {"containers": [{"name": "main", "image": "main", "resources": resources}]}
        pods = f"/api/v1/namespaces/{namespace}/pods"
        request(plane, "POST", pods, {"metadata": {"name": name, **metadata}, "spec": spec})
        pod = eventually(lambda: (pod := plane.get(f"{pods}/{name}"))["status"].get("conditions") and pod)
        return pod["spec"].get("nodeName")

    room = {"allocatable": {"cpu": "4", "memory": "8Gi", "pods": "110"}}
    request(plane, "POST", "/api/v1/nodes", {"metadata": {"name": "a"}, "status": room})
    annotate("a", "0")
    assert place("default", "large", "6Gi") == "a"
    request(plane, "POST", "/api/v1/nodes", {"metadata": {"name": "b"}, "status": room})
    # The scheduler has listed all of these before a strategy asked for their limits and annotations.
    request(plane, "PATCH", POLICY, {"spec": {"strategy": "limits"}})
    eventually(lambda: plane.get(POLICY)["status"]["active"]["id"] == "limits")
    assert [place("default", f"small-{number}", "1Gi") for number in range(3)] == ["b"] * 3
    assert place("default", "strict", "6Gi", annotations={"example.com/overcommit": "never"}) is None
    heavy = {"example.com/class": "heavy"}
    namespaces = ["default", "kube-public"] * 2
    nodes = [place(namespace, f"heavy-{number}", "1Mi", labels=heavy) for number, namespace in enumerate(namespaces)]
    assert nodes == ["b", "b", "b", None]
    placement = "/apis/scheduling.martlet.dev/v1/namespaces/default/podplacements/strict"
    assert json.dumps(plane.get(placement)["status"]["nodes"]).count("turned down") == 2
    annotate("a", "1")
    assert eventually(lambda: plane.get("/api/v1/namespaces/kube-public/pods/heavy-3")["spec"]["nodeName"]) == "a"
    # Only without `large`, node a has the memory for all limits.
    request(plane, "DELETE", "/api/v1/namespaces/default/pods/strict")
    main = {"name": "main", "image": "main", "resources": {"requests": {"memory": "1Mi"}, "limits": {"memory": "7Gi"}}}
    spec = {"containers": [main], "priorityClassName": "system-cluster-critical"}
    metadata = {"name": "urgent", "annotations": {"example.com/overcommit": "never"}}
    request(plane, "POST", "/api/v1/namespaces/default/pods", {"metadata": metadata, "spec": spec})

    def terminating() -> list[str]:
        found = [pod["metadata"] for pod in plane.get("/api/v1/pods")["items"]]
        return [one["name"] for one in found if "deletionTimestamp" in one]

    assert eventually(terminating) == ["large"]
    assert plane.stop() == 0


def test_the_checkout_creates_the_same_files_without_a_build(tmp_path: Path) -> None:
    subprocess.run([ROOT / "tools/new-strategy", "mine"], cwd=tmp_path, check=True)
    by_tool = (tmp_path / "mine").rename(tmp_path / "by-tool")
    assert scheduler(tmp_path, "new", "mine").returncode == 0
    for name in ["Makefile", "martlet_scheduler.h", "mine.c"]:
        assert (by_tool / name).read_text() == (tmp_path / "mine" / name).read_text()


def test_invalid_names_create_nothing(tmp_path: Path) -> None:
    for name in ["../up", "Upper", "spread"]:
        assert scheduler(tmp_path, "new", name).returncode == 64
    assert not list(tmp_path.iterdir())
