"""A pytest plugin: with CI set, a skipped test fails, unless the machine itself cannot run it."""

import os

import pytest

MACHINE = "this machine "


def skip_on_this_machine(reason):
    """Skips a test that needs what no installation gives, such as root or a kernel feature. Also in CI."""
    pytest.skip(MACHINE + reason)


def fail_if_skipped(report):
    if not os.environ.get("CI") or not report.skipped or hasattr(report, "wasxfail"):
        return report
    reason = report.longrepr[2].removeprefix("Skipped: ")
    if not reason.startswith(MACHINE):
        report.outcome = "failed"
        report.longrepr = f"CI must not skip this test: {reason}"
    return report


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_runtest_makereport():
    return fail_if_skipped((yield))


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_make_collect_report():
    return fail_if_skipped((yield))
