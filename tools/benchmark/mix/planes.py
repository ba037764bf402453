"""Starts the servers that get the mix: one or several members of Martlet, or of kube-apiserver, and their etcds."""

import argparse
import contextlib
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from etcd import Etcd
from mix.cluster import TOKEN_FILE_LINES, server_flags
from process import Process
from server import KubeAPIServer, Server, free_port


def together(start: Callable[[int], Any], count: int, stack: contextlib.ExitStack) -> list[Any]:
    """No member is ready before a majority runs."""
    with ThreadPoolExecutor(count) as pool:
        return list(pool.map(lambda number: stack.enter_context(start(number)), range(count)))


def start(is_martlet: bool, asked: argparse.Namespace, work: Path, stack: contextlib.ExitStack,
          has_production_settings: bool = True) -> tuple[list[Server], list[Process]]:
    """Returns the API servers, and all processes."""
    directories = [work / f"m{number}" for number in range(asked.members)]
    for directory in directories:
        directory.mkdir(parents=True)
    peers = {directory.name: f"127.0.0.1:{free_port()}" for directory in directories}
    shared = server_flags(work) if has_production_settings else []
    etcds: list[Etcd] = []
    if asked.on_etcd or not is_martlet:
        etcds = together(lambda number: Etcd(asked.etcd, None, str(directories[number] / "etcd"), f"m{number}", peers),
                         asked.members, stack)

    def start_server(number: int) -> Server:
        directory = directories[number]
        flags = [flag.replace(f"{work}/audit.log", f"{directory}/audit.log") for flag in shared]
        if not is_martlet:
            return KubeAPIServer(asked.kubernetes / "kube-apiserver", directory, etcds[number], flags, TOKEN_FILE_LINES)
        if etcds:
            flags.append(f"--etcd-servers={etcds[number].url}")
        elif asked.members > 1:
            members = ",".join(f"{name}=https://{address}" for name, address in peers.items())
            flags += [f"--name=m{number}", f"--initial-cluster={members}", "--join-token=a-token-for-the-benchmark"]
        return Server(asked.martlet, directory, True, flags, TOKEN_FILE_LINES)

    servers = together(start_server, asked.members, stack)
    for server in servers:
        stack.callback(server.process.kill)
    return servers, [Process(server.process.pid) for server in servers] + [etcd.process for etcd in etcds]
