"""Executes the command blocks of one section of the manual, in their order.

    with Shell(tmp_path) as shell, Runbook(shell, "docs/backup.md", "Undelete") as book:
        book.run()

A block is a paragraph that is indented by four spaces. If it begins with "$ ", only such lines and their continuations
are commands, and the other lines show output. A section ends at the next heading. A test fails if it leaves a block of
its section unused, or if the text of a block's replacement is not in that block.
"""

import contextlib
import os
import re
import shlex
import signal
import subprocess

from clients import fetch
from evidence import open_log
from plane import BIN, ROOT

BASH = ["bash", "-euo", "pipefail", "-c"]


def blocks(page, heading):
    sections = re.findall(rf"(?ms)^#+ {re.escape(heading)}\n(.*?)(?=^#+ |\Z)", page)
    assert len(sections) == 1, f"{len(sections)} sections have the heading {heading!r}"
    return [re.sub(r"(?m)^    ", "", block) for block in re.findall(r"(?m)^\n(    .*\n(?:\n*    .*\n)*)", sections[0])]


def commands(block):
    if not block.startswith("$ "):
        return block
    return "".join(re.findall(r"(?m)^\$ ((?:.*(?:\\|\||&&)\n)*.*\n)", block))


def replaced(text, replacements):
    """Replaces in one pass, longer texts first."""
    if not replacements:
        return text
    pattern = "|".join(map(re.escape, sorted(replacements, key=len, reverse=True)))
    return re.sub(pattern, lambda match: str(replacements[match[0]]), text)


class Server:
    """A script that ends with a server."""

    def __init__(self, process, log):
        self.process, self.url, self.kubeconfig = process, None, None
        self.log = log

    def stop(self, how=signal.SIGTERM):
        with contextlib.suppress(ProcessLookupError):
            os.killpg(self.process.pid, how)
        self.process.communicate()  # Its output ends when the server has exited, which may be after the shell.


class Shell:
    """A terminal with martlet and kubectl. `replace` maps the manual's paths and addresses to the test's."""

    def __init__(self, folder, replace=None, **environment):
        self.folder, self.replace, self.servers = folder, dict(replace or {}), []
        path = f"{BIN.resolve()}:{fetch('kubectl-new')}:{os.environ['PATH']}"
        self.environment = {"PATH": path, "HOME": folder, "SWIFT_BACKTRACE": "enable=no", **environment}

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for server in self.servers:
            if server.process.returncode is None:
                server.stop(signal.SIGKILL)

    def run(self, script, stdin=""):
        """Returns the standard output. Every command must succeed."""
        done = subprocess.run(
            [*BASH, script],
            cwd=self.folder,
            env=self.environment,
            input=stdin,
            capture_output=True,
            text=True,
            check=False,
        )
        assert done.returncode == 0, f"{script}\nexited with {done.returncode}:\n{done.stdout}{done.stderr}"
        return done.stdout

    def start(self, script):
        """Starts a script that keeps running."""
        log = self.folder / f"server-{len(self.servers)}.txt"
        with open_log(log) as errors:
            server = Server(
                subprocess.Popen(
                    [*BASH, script],
                    cwd=self.folder,
                    env=self.environment,
                    stdin=subprocess.DEVNULL,
                    stdout=subprocess.PIPE,
                    stderr=errors,
                    text=True,
                    start_new_session=True,
                ),
                log,
            )
        self.servers.append(server)
        return server

    def await_ready(self, server):
        for line in server.process.stdout:
            if match := re.match(r"ready (\S+) kubeconfig=(\S+)", line):
                server.url, server.kubeconfig = match[1], self.folder / match[2]
                return server
        raise AssertionError(f"{server.process.args[-1]}\nstarted no server:\n{server.log.read_text()[-2000:]}")

    def serve(self, script):
        """Returns when the script's server is ready."""
        return self.await_ready(self.start(script))


class Terminal(Shell):
    """A shell that keeps its exported variables and its directory from one `run` to the next."""

    def __init__(self, folder, replace=None, **environment):
        super().__init__(folder, replace, **environment)
        self.state = folder / "terminal-state.sh"
        self.reopen()

    def reopen(self):
        """Continues in a new terminal."""
        self.state.write_text("")

    def run(self, script, stdin=""):
        state = shlex.quote(str(self.state))
        return super().run(f". {state}\n{script}\n(export -p; printf 'cd %q\\n' \"$PWD\") > {state}", stdin)

    def start(self, script):
        return super().start(self.state.read_text() + script)


class Runbook:
    """Each call of `take`, `run` or `serve` uses the next block."""

    def __init__(self, shell, page, heading):
        self.shell, self.name = shell, f"{page}, {heading!r},"
        self.blocks = blocks((ROOT / page).read_text(), heading)

    def __enter__(self):
        return self

    def __exit__(self, failure, *_):
        assert failure or not self.blocks, f"{self.name} has a block that the test does not use:\n{self.blocks[0]}"

    def take(self, replace=None):
        """Returns the block's commands, or the file that it shows."""
        assert self.blocks, f"{self.name} has no further block"
        script = commands(self.blocks.pop(0))
        for text in replace or {}:
            assert text in script, f"{self.name} lacks {text!r} in:\n{script}"
        return replaced(script, {**self.shell.replace, **(replace or {})})

    def run(self, replace=None, stdin=""):
        return self.shell.run(self.take(replace), stdin)

    def serve(self, replace=None):
        return self.shell.serve(self.take(replace))
