"""Runs each line of a file as a Job, and prints the results. After a crash, run the same command again.

    python executor.py run RUN TASKS
    python executor.py cancel RUN

RUN is a new name for each list of tasks. The results are kept in RUN.json. A finished Job is deleted only after its
result is saved, so no result is lost. A run's ID keeps a deleted Job from being created again.
"""
import argparse
import json
import os
import pathlib
import sys
from typing import Any

from martlet.bulk import BulkError, Client, Create, Delete, Outcome, Selection, Snapshot, Target

RUN_LABEL = "example.com/run"


class Results:
    """The result of each finished task, by the name of its Job."""

    def __init__(self, run: str) -> None:
        self.file = pathlib.Path(f"{run}.json")
        self.by_name: dict[str, str] = json.loads(self.file.read_text()) if self.file.exists() else {}

    def save(self) -> None:
        draft = self.file.with_suffix(".new")
        with draft.open("w") as file:
            json.dump(self.by_name, file)
            file.flush()
            os.fsync(file.fileno())
        draft.replace(self.file)


def job(run: str, name: str, command: str) -> dict[str, Any]:
    container = {"name": "task", "image": "busybox", "command": ["sh", "-c", command]}
    return {"apiVersion": "batch/v1", "kind": "Job", "metadata": {"name": name, "labels": {RUN_LABEL: run}},
            "spec": {"backoffLimit": 0, "template": {"spec": {"restartPolicy": "Never", "containers": [container]}}}}


def jobs_of(client: Client, run: str) -> Selection:
    return Selection("batch/v1", "jobs", client.namespace, label_selector=f"{RUN_LABEL}={run}")


def result_of(found: dict[str, Any]) -> str | None:
    """Returns None for a Job that has not finished."""
    conditions = {one["type"] for one in found.get("status", {}).get("conditions", []) if one["status"] == "True"}
    return "succeeded" if "Complete" in conditions else "failed" if "Failed" in conditions else None


def submit(client: Client, run: str, commands: dict[str, str]) -> dict[str, Outcome]:
    """Returns the outcome for each name. Only the creates that no earlier process has done take effect."""
    creates = [Create(job(run, name, command)) for name, command in commands.items()]
    return dict(zip(commands, client.submit(creates, run_id=run), strict=True))


def wait(client: Client, run: str, outcomes: dict[str, Outcome], results: Results) -> None:
    waiting = {name for name, outcome in outcomes.items() if not outcome.rejected} - results.by_name.keys()
    for event in client.follow(jobs_of(client, run)):
        if isinstance(event, Snapshot):
            found = {one["metadata"]["name"]: result_of(one) for one in event.objects}
            seen = {name: found.get(name, "cancelled" if outcomes[name].ok else "unknown") for name in waiting}
        else:
            gone = "cancelled" if event.type == "DELETED" else None
            seen = {event.object["metadata"]["name"]: result_of(event.object) or gone}
        if finished := {name: result for name, result in seen.items() if result and name in waiting}:
            results.by_name |= finished
            results.save()
            waiting -= finished.keys()
        if not waiting:
            return


def delete_jobs(client: Client, run: str) -> int:
    """Deletes the run's Jobs with their pods, and returns how many there were."""
    found = [one["metadata"] for one in client.read(jobs_of(client, run)).objects]
    deletes = (Delete(Target("batch/v1", "jobs", one["name"]), uid=one["uid"], propagation_policy="Background")
               for one in found)
    for outcome in client.submit(deletes):
        if not outcome.ok and outcome.code != 404:
            raise BulkError(f"a Job cannot be deleted: {outcome.message}")
    return len(found)


def execute(client: Client, run: str, commands: list[str]) -> bool:
    """Returns whether all tasks have succeeded. The next attempt submits the rejected ones again."""
    results = Results(run)
    outcomes = submit(client, run, {f"{run}-{index}": command for index, command in enumerate(commands)})
    wait(client, run, outcomes, results)
    delete_jobs(client, run)
    for name, outcome in outcomes.items():
        print(name, results.by_name.get(name, f"rejected: {outcome.message}"))
    return all(results.by_name.get(name) == "succeeded" for name in outcomes)


def main() -> int | str:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    commands = parser.add_subparsers(dest="command", required=True)
    running = commands.add_parser("run", help="submit the tasks, or resume their run, and wait for the results")
    running.add_argument("run")
    running.add_argument("tasks", type=pathlib.Path, help="a file with one shell command in each line")
    commands.add_parser("cancel", help="delete the Jobs of a run").add_argument("run")
    arguments = parser.parse_args()
    try:
        with Client() as client:
            if arguments.command == "run":
                return 0 if execute(client, arguments.run, arguments.tasks.read_text().splitlines()) else 1
            print(delete_jobs(client, arguments.run), "Jobs deleted")
            return 0
    except BulkError as error:
        return str(error)


if __name__ == "__main__":
    sys.exit(main())
