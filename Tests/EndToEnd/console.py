"""A running `martlet console`, and its page in a browser.

MARTLET_CONSOLE_PAGE is a folder with the page's files, if those in the program are not the newest.
"""
import os
import pathlib
import signal
import subprocess
import time

from browser import Browser
from plane import BIN, STRATEGIES, ControlPlane
from waiting import PATIENCE_SECONDS

DEMO = pathlib.Path(__file__).resolve().parents[2] / "docs/demo"


def install_strategies(folder):
    """Copies the built strategies to a new folder, for --plugin-dir."""
    folder.mkdir()
    for name in ("spread", "bin-packing", "affinity"):
        library = folder / f"libmartlet-{name}.so"
        library.write_bytes((STRATEGIES / library.name).read_bytes())
        library.chmod(0o755)
    return str(folder)


def start_demo(folder):
    """Returns a control plane with the nodes and the demo of tools/run, when all its replicas are ready.

    Its CronJob is suspended, so that no pods come and go."""
    plane = ControlPlane(folder, "--simulated-nodes", "12", "--plugin-dir", install_strategies(folder / "plugins")).start()

    def wait(condition):
        end = time.monotonic() + 180
        while not condition():
            assert time.monotonic() < end, "the demo does not become ready"
            time.sleep(0.2)

    def are_ready():
        workloads = [one for kind in ("deployments", "statefulsets") for one in plane.get(f"/apis/apps/v1/{kind}")["items"]]
        return all(one["status"].get("readyReplicas") == one["spec"]["replicas"] for one in workloads)

    try:
        wait(lambda: sum(not node["spec"].get("taints") for node in plane.get("/api/v1/nodes")["items"]) == 12)
        for name in ("three-tiers", "behind-the-shop", "other-teams"):
            text = (DEMO / f"{name}.yaml").read_text().replace("\n  schedule:", "\n  suspend: true\n  schedule:")
            subprocess.run([BIN / "martlet-wire", "submit", "--kubeconfig", plane.kubeconfig, "-f", "-"],
                           input=text, text=True, check=True, stdout=subprocess.DEVNULL)
            wait(are_ready)
    except BaseException:
        plane.stop()
        raise
    return plane


class Console:
    """The console of a control plane."""

    def __init__(self, kubeconfig, *flags):
        if folder := os.environ.get("MARTLET_CONSOLE_PAGE"):
            flags += ("--page-folder", folder)
        self.process = subprocess.Popen([BIN / "martlet", "console", "--kubeconfig", kubeconfig, "--no-browser", *flags],
                                        stdout=subprocess.PIPE, text=True, env={**os.environ, "SWIFT_BACKTRACE": "enable=no"})
        self.address = self.process.stdout.readline().strip()
        assert self.address.startswith("http://127.0.0.1:"), self.address
        self.origin, self.key = self.address.split("/?key=")

    def stop(self):
        self.process.send_signal(signal.SIGTERM)
        assert self.process.wait(PATIENCE_SECONDS) == 0

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.stop()


class Page(Browser):
    """The page of a console."""

    console = None

    def show(self, console):
        """Opens the page of a console, unless it is open."""
        if self.console is not console:
            self.console = console
            self.open(console.address)
            self.wait(f"location.origin === '{console.origin}' && document.querySelector('#header nav')")
        return self

    def go(self, address):
        """Goes to a view by its address, such as nodes?table=yes."""
        self.run(f"location.hash = '#/{address}'")
