"""docs/reference describes the binaries under test."""

import re
import subprocess
import sys

from plane import BIN, ROOT


def test_the_reference_is_up_to_date():
    done = subprocess.run([sys.executable, ROOT / "tools/reference", "--check", BIN], capture_output=True, text=True)
    assert done.returncode == 0, done.stdout + done.stderr


def test_no_metric_is_missing():
    """The generator's server must enable every feature that has metrics."""
    sources = "".join(path.read_text() for path in (ROOT / "Sources").rglob("*.swift"))
    declared = set(re.findall(r'(?:MetricFamily|Metrics\.Gauge)\(\s*(?:prefix \+ )?"(\w+)"', sources))
    page = (ROOT / "docs/reference/metrics.md").read_text()
    assert len(declared) > 100
    assert [name for name in sorted(declared) if f"{name}` |" not in page] == []
