"""The alert rules of examples/monitoring, checked with promtool and against a server's metrics."""

import re
import subprocess

import yaml

from dead_webhook import add_dead_webhook
from clients import fetch
from plane import ROOT, ControlPlane

FILE = ROOT / "examples/monitoring/alerts.yaml"
RULES = {rule["alert"]: rule for group in yaml.safe_load(FILE.read_text())["groups"] for rule in group["rules"]}
CASES = yaml.safe_load((ROOT / "Tests/EndToEnd/alert-cases.yaml").read_text())
#: Those of Martlet's metrics that kube-prometheus drops from the job apiserver.
DROPPED = re.compile("etcd_(debugging|disk|server)")


def promtool(*words):
    program = fetch("promtool") / "promtool"
    done = subprocess.run([program, *words], capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr


def rule_test(alert, series, count):
    query = f'count(ALERTS{{alertname="{alert}", alertstate="firing"}}) or vector(0)'
    return {
        "name": f"{alert} with {series}",
        "interval": "1m",
        "input_series": [
            {"series": name, "values": value if isinstance(value, str) else f"{value}+0x180"}
            for name, value in series.items()
        ],
        "promql_expr_test": [{"expr": query, "eval_time": "3h", "exp_samples": [{"labels": "{}", "value": count}]}],
    }


def test_each_alert_fires_and_stays_quiet(tmp_path):
    promtool("check", "rules", "--lint-fatal", FILE)
    assert CASES.keys() == RULES.keys()
    for alert, cases in CASES.items():
        tests = [rule_test(alert, series, 1) for series in cases["fires"]]
        tests += [rule_test(alert, series, 0) for series in cases["quiet"]]
        (tmp_path / f"{alert}.rules").write_text(yaml.safe_dump({"groups": [{"name": "one", "rules": [RULES[alert]]}]}))
        (tmp_path / f"{alert}.test").write_text(yaml.safe_dump({"rule_files": [f"{alert}.rules"], "tests": tests}))
    promtool("test", "rules", *tmp_path.glob("*.test"))


def test_a_server_has_each_metric_and_label_that_alerts_and_doctor_read(tmp_path):
    plane = ControlPlane(
        tmp_path, "--disable=controllers,scheduler", "--snapshot-interval=1h", f"--snapshot-dir={tmp_path}/snapshots"
    ).start()
    add_dead_webhook(plane, "Ignore")
    add_dead_webhook(plane, "Fail")
    served = {
        name: set(re.findall(r'(\w+)="', labels))
        for name, labels in re.findall(r"^(\w+)(\{.*\})? ", plane.curl("/metrics")[1], re.MULTILINE)
    }
    served["up"] = set()  # Prometheus adds it.
    served["martlet_unreadable_object_info"] = {"object"}  # test_etcd_unreadable.py has a server with this one.
    # test_doctor.py has servers with these two.
    served["martlet_network_overlap_info"] = {"kind", "cidr", "network"}
    served["martlet_stale_node_setting_info"] = {"configmap", "field", "value", "expected"}
    served["martlet_settings_ignored"] = {"file", "problem"}  # Only with a configuration file that has such a part.
    served["martlet_encryption_key_objects"] = {"key", "resource", "state"}  # Only with encryption at rest.
    # test_progress.py has a server with these, which need controllers.
    served["martlet_controller_stalled_objects"] = {"cause", "name"}
    served["martlet_controller_stalled_seconds"] = {"cause", "name", "object"}
    served["workqueue_longest_running_processor_seconds"] = {"name"}
    served["martlet_skipped_after_crashes"] = {"component", "scope"}  # test_crashes.py has a server with this one.
    served["martlet_scheduler_strategy_unused"] = {"role"}  # test_strategy_retries.py has a scheduler.
    for alert, rule in RULES.items():
        names = set(re.findall(r"\b(up|[a-z]+_\w+)\b(?!\()", rule["expr"])) - {"group_left"}
        assert names, alert
        assert not names - served.keys(), alert
        assert not list(filter(DROPPED.match, names)), alert
        labels = re.findall(r"\$labels\.(\w+)", str(rule["annotations"])) + re.findall(r"\{(\w+)", rule["expr"])
        assert set(labels) <= {"job", "instance"}.union(*(served[name] for name in names)), alert
    sources = "".join(path.read_text() for path in (ROOT / "Sources/Tools/Doctor").rglob("*.swift"))
    read = set(re.findall(r'"((?:martlet|etcd|apiserver|process)_\w+)"', sources))
    assert read
    assert not read - served.keys()
