"""Starts the servers that get the mix: one or several members of Martlet, or of kube-apiserver, and their etcds."""

import argparse
import contextlib
import shutil
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from etcd import Etcd
from kubernetes_plane import start_components
from mix.cluster import TOKEN_FILE_LINES, server_flags
from process import Process
from server import KubeAPIServer, Server, free_port


def check_programs(parser: argparse.ArgumentParser, asked: argparse.Namespace, *components: str) -> None:
    """Exits unless Kubernetes is not measured, or etcd and the programs `kube-COMPONENT` exist."""
    if not asked.kubernetes:
        return
    for program in (asked.etcd, *(asked.kubernetes / f"kube-{name}" for name in components)):
        if not program or not shutil.which(program):
            parser.error(f"{program} is not an executable: check --kubernetes and --etcd")


def together(start: Callable[[int], Any], count: int, stack: contextlib.ExitStack) -> list[Any]:
    """No member is ready before a majority runs."""
    with ThreadPoolExecutor(count) as pool:
        return list(pool.map(lambda number: stack.enter_context(start(number)), range(count)))


def start(is_martlet: bool, asked: argparse.Namespace, work: Path, stack: contextlib.ExitStack,
          has_production_settings: bool = True, has_components: bool = False) -> tuple[list[Server], list[Process]]:
    """Returns the API servers, and all processes. The components are the controllers and the scheduler."""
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
        return Server(asked.martlet, directory, not has_components, flags, TOKEN_FILE_LINES)

    servers = together(start_server, asked.members, stack)
    for server in servers:
        stack.callback(server.process.kill)
    processes = [Process(server.process.pid) for server in servers] + [etcd.process for etcd in etcds]
    if has_components and not is_martlet:
        processes += start_components(asked.kubernetes, servers[0], directories[0], stack)
    return servers, processes


def follower(servers: list[Server]) -> Server:
    """Most clients reach a follower through their load balancer. A single server is its own leader."""
    followers = [one for one in servers if b"\netcd_server_is_leader 1" not in one.request("GET", "/metrics")[1]]
    return (followers or servers)[0]
