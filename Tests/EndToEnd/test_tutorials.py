"""The README's examples and the three tutorials, as they are written, with no kubeconfig in the environment."""

import contextlib
import http.client
import os
import pathlib
import re
import shutil
import tarfile
import urllib.parse

import pytest

from clients import fetch
from plane import BIN, ELECTION_TIMEOUT, ROOT
from ports import free_ports
from production import EXAMPLE
from runbook import Runbook, Terminal, blocks, replaced
from waiting import KUBECTL_TIMEOUT, eventually

#: In the pages' output of `martlet dev`. Readers paste their own.
SHOWN_KUBECONFIG = "/tmp/martlet-dev-fh8Dqp/admin.kubeconfig"


class Tutorial:
    """Fails unless the test has used every command block of the page."""

    def __init__(self, page):
        self.page = page
        self.text = (ROOT / page).read_text()
        self.unused = {name for name in re.findall(r"(?m)^#+ (.+)$", self.text) if blocks(self.text, name)}

    def __enter__(self):
        return self

    def __exit__(self, failure, *_):
        assert failure or not self.unused, f"{self.page} has sections that the test does not use: {self.unused}"

    def section(self, terminal, heading):
        self.unused.discard(heading)
        return Runbook(terminal, self.page, heading)

    def run(self, terminal, heading, replace=None):
        """Runs a section's only block."""
        with self.section(terminal, heading) as book:
            return book.run(replace)


def test_the_examples_of_the_readme(tmp_path):
    shutil.copytree(ROOT / "docs/demo", tmp_path / "docs/demo")
    (tmp_path / ".build").mkdir()
    (tmp_path / ".build/debug").symlink_to(BIN.resolve())
    with Terminal(tmp_path, TMPDIR=tmp_path) as terminal, Runbook(terminal, "README.md", "Try it") as book:
        # What tools/run does after its build.
        server = terminal.serve("martlet serve --simulated-nodes 12 --listen 127.0.0.1:0")
        terminal.run(f"'{ROOT}/tools/demo' .build/debug/martlet '{server.kubeconfig}'")
        book.run()

        def run_and_compare(suffix=""):
            shown = "".join(re.findall(r"(?m)^(?!\$ ).*\n", book.blocks[0]))
            assert shown in terminal.run(f"exec 2>&1\n({book.take()}){suffix}")

        run_and_compare()
        run_and_compare()
        # The demo waits only for the shop. An early swap would pack the other pods, and leave nodes unused for good.
        eventually(lambda: re.search(r"would free \d+ of 12 nodes", terminal.run("martlet scheduler advise")))
        freed = re.search(r"(?m)^These nodes are empty and cordoned: (.+)$", book.run())[1].split()
        cordoned = terminal.run("kubectl get nodes --field-selector spec.unschedulable=true -o name")
        assert sorted(cordoned.split()) == sorted(f"node/{name}" for name in freed)
        run_and_compare()
        run_and_compare(" || [ $? = 1 ]")


@pytest.mark.release
def test_the_quick_start(tmp_path):
    if not os.environ.get("MARTLET_PACKAGES"):
        pytest.skip("MARTLET_PACKAGES names no directory with packages")
    (wheel,) = pathlib.Path(os.environ["MARTLET_PACKAGES"]).resolve().glob("*.whl")
    (tmp_path / wheel.name).symlink_to(wheel)
    # The dependencies are for the bulk client, and test_wheel.py installs them.
    offline = {"PIP_NO_DEPS": "1", "PIP_NO_INDEX": "1"}
    path = f"{fetch('kubectl-new')}:/usr/bin:/bin"
    with (
        Terminal(tmp_path, PATH=path, TMPDIR=tmp_path, **offline) as terminal,
        Tutorial("docs/quick-start.md") as page,
    ):
        page.run(terminal, "Install Martlet")
        with page.section(terminal, "Start a cluster") as book:
            cluster = book.serve()
            terminal.reopen()
            book.run({SHOWN_KUBECONFIG: cluster.kubeconfig})

        with page.section(terminal, "Look around") as book:
            deployments = book.take()
            eventually(lambda: re.search(r"front +3/3", terminal.run(deployments)))
            placement = book.take()
            eventually(lambda: "(current)" in terminal.run(placement))
            console = terminal.start(book.take())
            url = urllib.parse.urlsplit(console.process.stdout.readline().strip())
            with contextlib.closing(http.client.HTTPConnection(url.netloc)) as browser:
                browser.request("GET", f"{url.path}?{url.query}")
                assert browser.getresponse().status == 200
            console.stop()

        with page.section(terminal, "Free some nodes") as book:
            advise = book.take()
            eventually(lambda: re.search(r"would free \d+ of 12 nodes", terminal.run(advise)))
            book.run()
            events = book.take()
            eventually(lambda: "has moved all workloads off this node" in terminal.run(events))
        cluster.stop()
        assert not cluster.kubeconfig.parent.exists()


def test_write_a_strategy(tmp_path):
    patient = {command: f"{command} {KUBECTL_TIMEOUT}" for command in ("kubectl wait", "kubectl rollout status")}
    with Terminal(tmp_path, patient, TMPDIR=tmp_path) as terminal, Tutorial("docs/write-a-strategy.md") as page:
        page.run(terminal, "Create the project")
        (source,) = re.findall(r"(?s)```c\n(.*?)```", page.text)
        (tmp_path / "prefer-spot/prefer-spot.c").write_text(source)
        assert re.search(r"pending pods, of 999 +0 ", page.run(terminal, "Test it"))
        with page.section(terminal, "Start a cluster") as book:
            cluster = book.serve()
            book.run({SHOWN_KUBECONFIG: cluster.kubeconfig})
        with page.section(terminal, "Run it as a shadow") as book:
            book.run()
            status = book.take()
            eventually(lambda: re.search(r'"shadowNode":"node-[56]"', terminal.run(status)))
        with page.section(terminal, "Activate it") as book:
            book.run()
            nodes = re.findall(r"node-\d", book.run())
            assert len(nodes) == 4 and set(nodes) == {"node-5", "node-6"}
        page.run(terminal, "Install it in a real cluster", {"sudo ": "", "/usr/lib/martlet/plugins/": tmp_path})
        assert (tmp_path / "libmartlet-prefer-spot.so").is_file()
        cluster.stop()


class Host(Terminal):
    """A directory that stands for a machine with the Debian package. The package's paths are relative to it."""

    PATHS = {
        "/etc/martlet": "./etc",
        "/var/lib/martlet": "./data",
        "/var/log/martlet": ".",
        "/var/backups/martlet": "./backups",
    }

    def __init__(self, folder, replace):
        (folder / "etc").mkdir(parents=True)
        super().__init__(folder, {**self.PATHS, **replace, "sudo ": "", "-g martlet ": ""})
        self.service = None

    def start_service(self):
        """Runs the unit's command, as systemctl would."""
        (command,) = re.findall(r"(?m)^ExecStart=/usr/bin/(.*)$", (ROOT / "packaging/martlet.service").read_text())
        self.service = self.start(f"{replaced(command, self.PATHS)} {ELECTION_TIMEOUT}")


def test_a_production_cluster(tmp_path):
    example = shutil.copytree(EXAMPLE, tmp_path / "example")
    settings = replaced((example / "config.yaml").read_text(), {**Host.PATHS, "0.0.0.0:6443": "127.0.0.1:0"})
    (example / "config.yaml").write_text(settings)
    places = {f"192.0.2.1{number}:6480": f"127.0.0.1:{port}" for number, port in enumerate(free_ports(3), 1)}
    places["api.example.com"] = f"localhost:{free_ports(1)[0]}"
    # This machine may itself be a pod in the page's ranges.
    places |= {"10.96.0.0": "198.18.0.0", "10.244.0.0": "198.19.0.0"}

    with contextlib.ExitStack() as stack, Tutorial("docs/production.md") as page:
        hosts = {name: stack.enter_context(Host(tmp_path / name, places)) for name in ("n1", "n2", "n3")}
        first, second, third = hosts.values()
        with page.section(first, "Install the package") as book:
            assert book.take().startswith("dpkg -i "), "test_package.py installs the package"
        with page.section(first, "Prepare the settings") as book:
            book.run({"/usr/share/doc/martlet/examples/production .": f"{example} production"})
            book.run()
            book.run({"scp": "cp", "n2:": "../n2", "n3:": "../n3"})

        for name, host in hosts.items():
            with page.section(host, "Start the members") as book:
                book.run({"name: n1": f"name: {name}"})
                assert book.take() == "systemctl enable --now martlet\n"
        first.start_service()
        second.start_service()
        first.await_ready(first.service)
        second.await_ready(second.service)
        third.start_service()
        third.await_ready(third.service)

        with page.section(first, "Check the cluster") as book:
            check = book.take()

        def is_healthy():
            report = first.run(check)
            return len(re.findall(r"(?m)^n\d +(leader|voter) +ready ", report)) == 3 and "No problems found" in report

        eventually(is_healthy)
        for host in hosts.values():
            page.run(host, "Remove the join token", {"sudo systemctl restart martlet": ""})
            assert "join-token" not in (host.folder / "etc/config.yaml").read_text()
            host.service.stop()
            host.start_service()
            host.await_ready(host.service)
        eventually(is_healthy)

        page.run(first, "Save the keys", {"-C /etc/martlet": f"-C {first.folder}/etc"})
        with tarfile.open(first.folder / "martlet-keys.tar") as keys:
            assert {"pki/ca.key", "pki/sa.key", "encryption.yaml"} <= set(keys.getnames())

        # The cluster survives the loss of a machine.
        third.service.stop()
        with page.section(first, "Add a team") as book:
            apply = book.take()
        eventually(lambda: "resourcequota/team" in first.run(apply))
