"""The order that the bulk client keeps, by the cases that it shares with the server and the Go client."""

import pathlib

import pytest
from martlet.bulk import Apply, Create, Delete, Outcome, Patch, Target
from martlet.bulk.batches import Window, entries


def operation(word, kinds):
    verb, kind, namespace, name = word.split(":")
    api_version, resource = kinds[kind]
    manifest = {"apiVersion": api_version, "kind": kind, "metadata": {"namespace": namespace, "name": name}}
    return {
        "create": Create(manifest),
        "apply": Apply(manifest),
        "delete": Delete(Target(api_version, resource, name, namespace)),
        "status": Patch(Target(api_version, resource, name, namespace, "status"), {}),
    }[verb]


def cases():
    kinds = {}
    for line in pathlib.Path(__file__).with_name("prerequisites.txt").read_text().splitlines():
        if not line or line.startswith("#"):
            continue
        (first, *words), rounds = (column.split() for column in line.split(" | "))
        lists = [words]
        if first == "kind":
            api_version, kind, resource = words
            kinds[kind] = api_version, resource
            objects = ["Pod:a:1", "Pod:b:1", f"{kind}:a:x", f"{kind}:a:y", "Pod:a:2", "Pod:b:2"]
            lists = [[f"{verb}:{one}" for one in objects] for verb in ("create", "delete")]
        for words in lists:
            yield pytest.param([operation(word, kinds) for word in words], list(map(int, rounds)), id=" ".join(words))


def rounds_of(operations):
    window = Window(len(operations), 1, False, "default")
    for entry in entries(operations, "run", 0):
        window.add(entry)
    rounds = [0] * len(operations)
    while batch := window.take_batch():
        number = max(rounds) + 1
        for entry in batch:
            rounds[entry.message.id] = number
        window.finish(batch, [Outcome(entry.message.id, 200) for entry in batch])
    return rounds


@pytest.mark.parametrize("operations, expected", list(cases()))
def test_the_shared_cases(operations, expected):
    assert rounds_of(operations) == expected


def test_a_thousand_pairs_of_an_account_and_its_pod_take_four_rounds():
    kinds = {"ServiceAccount": ("v1", "serviceaccounts"), "Pod": ("v1", "pods")}
    assert max(rounds_of([operation(f"create:{kind}::{n}", kinds) for n in range(1000) for kind in kinds])) == 4
