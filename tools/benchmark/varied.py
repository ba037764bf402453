"""Objects that all differ, as those of a batch cluster do."""

import copy
import random
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from server import Server

CONNECTIONS = 16


def requests(rng: random.Random) -> dict[str, str]:
    return {"cpu": f"{rng.randrange(10, 1000)}m", "memory": f"{rng.randrange(16, 4096)}Mi"}


def job(number: int, rng: random.Random) -> dict[str, Any]:
    container = {
        "name": "main",
        "image": f"registry.example/worker-{rng.randrange(20)}:1",
        "args": ["--shard", str(number)],
        "env": [{"name": f"INPUT_{index}", "value": f"{rng.getrandbits(64):x}"} for index in range(rng.randrange(8))],
        "resources": {"requests": requests(rng)},
    }
    return {
        "apiVersion": "batch/v1",
        "kind": "Job",
        "metadata": {"name": f"job-{number}"},
        "spec": {
            "template": {
                "metadata": {"labels": {"team": f"team-{rng.randrange(50)}"}},
                "spec": {"restartPolicy": "Never", "containers": [container]},
            }
        },
    }


def create(server: Server, path: str, bodies: list[dict[str, Any]]) -> None:
    """Creates the objects over several connections."""

    def send(share: int) -> None:
        own = copy.copy(server)
        own.connection = None
        for body in bodies[share::CONNECTIONS]:
            status, text = own.request("POST", path, body)
            if status != 201:
                raise SystemExit(f"POST {path}: {status} {text.decode(errors='replace')}")

    with ThreadPoolExecutor(CONNECTIONS) as pool:
        list(pool.map(send, range(CONNECTIONS)))
