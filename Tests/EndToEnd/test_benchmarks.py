"""Small runs of the benchmarks that the documented figures come from. No test checks a time."""

import json
import platform
import subprocess
import sys

import pytest

from clients import fetch
from plane import BIN, ROOT
from skips import skip_on_this_machine

#: A separate process, because the benchmarks and the tests have modules with the same names.
ONE_ROUND = """
import argparse, contextlib, pathlib, sys
import production
with contextlib.ExitStack() as stack:
    asked = argparse.Namespace(martlet=sys.argv[1], work=pathlib.Path(sys.argv[2]), seed=1, members=3, on_etcd=False)
    side, _ = production.start("martlet", asked, stack)
    print(sum(exchange.is_success for exchange in side.cluster.session.send(side.traffic.next_round())))
"""
BULK_ROUND = """
import argparse, json, pathlib, sys
import bulk
asked = argparse.Namespace(martlet=sys.argv[1], work=pathlib.Path(sys.argv[2]), go=pathlib.Path(sys.argv[3]), members=1,
                           kubernetes=None, on_etcd=False, production=True, rounds=1, jobs=20)
print(json.dumps(bulk.measure(asked)["rounds"]))
"""
JOBS_ROUND = """
import argparse, json, pathlib, sys
import jobs
asked = argparse.Namespace(martlet=sys.argv[1], work=pathlib.Path(sys.argv[2]), members=int(sys.argv[3]), loads=[],
                           production=sys.argv[3] != "1", kubernetes=None, on_etcd=False, rounds=1, jobs=20, nodes=3,
                           seed=1)
print(json.dumps(jobs.measure(asked)))
"""
COMMANDS_ROUND = """
import argparse, json, pathlib, sys
import commands
asked = argparse.Namespace(martlet=sys.argv[1], work=pathlib.Path(sys.argv[2]), kubectl=sys.argv[3], members=1,
                           kubernetes=None, on_etcd=False, rounds=1, scale=1, seed=1)
print(json.dumps(commands.measure(asked)))
"""


def python(*arguments):
    done = subprocess.run([sys.executable, *arguments], cwd=ROOT / "tools/benchmark", capture_output=True, text=True)
    assert done.returncode == 0, done.stderr
    return json.loads(done.stdout)


def test_no_two_listeners_get_the_same_port():
    ports = python("-c", "import server; print([server.free_port() for _ in range(1000)])")
    assert len(set(ports)) == 1000


@pytest.mark.release
def test_all_requests_of_the_production_mix_succeed(tmp_path):
    assert python("-c", ONE_ROUND, (BIN / "martlet").absolute(), tmp_path) == 250


@pytest.mark.release
def test_similar_pods_and_jobs_follow_recipes_with_the_production_settings(tmp_path):
    figures = python("recipes.py", "--martlet", (BIN / "martlet").absolute(), "--work", tmp_path, "--rounds=1",
                     "--json")
    assert [title for title, row in figures.items() if row["share"] > 0.5] == ["create a pod", "create a Job"]


@pytest.mark.release
@pytest.mark.clients("valgrind")
def test_production_requests_cost_what_is_recorded(tmp_path):
    if platform.machine() != "x86_64":
        skip_on_this_machine("has other instructions than x86-64")
    recorded = json.loads((ROOT / "Tests/EndToEnd/instructions.json").read_text())
    counted = python("request_costs.py", (BIN / "martlet").absolute(), tmp_path)
    assert counted.keys() == recorded.keys()
    # A large gain must be recorded too, or it could be lost again unnoticed.
    changed = {title: count for title, count in counted.items() if not 0.75 < count / recorded[title] < 1.08}
    assert not changed, (f"if this is intended, write {changed} to instructions.json, which has {recorded}, "
                         "and explain a rise with `Cause: ...` in the commit's message")


@pytest.mark.release
@pytest.mark.clients("go")
def test_each_client_of_the_bulk_benchmark_writes_its_jobs(tmp_path):
    rounds = python("-c", BULK_ROUND, (BIN / "martlet").absolute(), tmp_path, fetch("go") / "usr")
    assert {row: len(columns) for row, columns in rounds.items()} == {
        "create": 3, "similar": 2, "patch": 3, "delete": 3, "read": 2, "python": 2}


@pytest.mark.release
@pytest.mark.parametrize("members", [1, 3], ids=["defaults", "three members with production settings"])
def test_each_load_of_the_jobs_benchmark_ends(tmp_path, members):
    rounds = python("-c", JOBS_ROUND, (BIN / "martlet").absolute(), tmp_path, str(members))
    assert list(rounds) == ["jobs", "indexed", "pods"]
    assert all(sides["Martlet"][0]["us on the thread log-writer"] > 0 for sides in rounds.values())


@pytest.mark.release
def test_each_command_of_the_benchmark_succeeds(tmp_path):
    rounds = python("-c", COMMANDS_ROUND, (BIN / "martlet").absolute(), tmp_path, fetch("kubectl-new") / "kubectl")
    assert len(rounds) == 16
    assert all(costs["Martlet"][0] > 0 for costs in rounds.values())


def test_each_part_of_the_batch_benchmark_has_its_figures(tmp_path):
    figures = python("batch.py", "--martlet", (BIN / "martlet").absolute(), "--work", tmp_path, "--count=20", "--json")
    assert len(figures) == 6


def test_equal_pods_of_a_trace_are_packed_to_the_lower_bound(tmp_path):
    (tmp_path / "nodes.csv").write_text("cpu_milli,memory_mib,gpu\n96000,393216,8\n")
    (tmp_path / "pods-default.csv").write_text("cpu_milli,memory_mib,num_gpu,gpu_milli\n" + "8000,1024,1,500\n" * 30)
    pool, *plans = python("quality.py", "--martlet", (BIN / "martlet").absolute(), "--work", tmp_path,
                          "--trace", tmp_path, "--scale=100", "--json", "pool", "plan")["results"]
    assert (pool["nodes in use / lower bound"], pool["unschedulable pods"]) == (1, 0)
    assert [(plan["nodes before"], plan["nodes after"]) for plan in plans] == [(5, 3), (4, 3)]
