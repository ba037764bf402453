"""The image policy and the team's namespace of examples/production."""

import time

import yaml

from mix.cluster import EXAMPLE, PROPAGATION_SECONDS
from mix.objects import collection_of, path_of
from server import Server


def add_image_policy(server: Server) -> None:
    for policy in yaml.safe_load_all((EXAMPLE / "image-policy.yaml").read_text()):
        server.expect("POST", collection_of(policy), policy)


def add_team(server: Server, name: str) -> None:
    """Its quota counts every object, and rejects none."""
    namespace, quota, *others = yaml.safe_load_all((EXAMPLE / "team.yaml").read_text().replace("team-a", name))
    hard = quota["spec"]["hard"] = dict.fromkeys(quota["spec"]["hard"], "1P")
    for one in (namespace, quota, *others):
        server.expect("POST", collection_of(one), one)
    # There may be no controller that computes the status.
    status = {"status": {"hard": hard, "used": dict.fromkeys(hard, "0")}}
    server.expect("PATCH", f"{path_of(quota)}/status", status, "application/merge-patch+json")
    time.sleep(PROPAGATION_SECONDS)
