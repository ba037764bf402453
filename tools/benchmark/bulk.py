"""Creates pods one by one over HTTPS and in batches over the bulk service, and prints what each costs. tools/bench calls this."""
import argparse
import json
import os
import struct

import fixtures
import measure
import yardstick
from api import prepare
from server import Server

BATCH_PODS = 100
SUBMIT = "/martlet.bulk.v1.Bulk/Submit"
GRPC = ["Content-Type: application/grpc", "te: trailers"]


def main():
    asked = argparse.ArgumentParser()
    asked.add_argument("--martlet", required=True)
    asked.add_argument("--work", required=True)
    asked.add_argument("--json", action="store_true")
    asked.add_argument("--all", action="store_true", help="with controllers and scheduler")
    asked.add_argument("--pods", type=int, default=10_000)
    asked = asked.parse_args()
    machine = yardstick.measure(asked.work)
    with Server(asked.martlet, asked.work, not asked.all) as server:
        prepare(server, not asked.all)
        figures = run(server, asked)
    if asked.json:
        print(json.dumps({**figures, "machine": machine}))
        return
    print("| pods created | server CPU of a pod, us | pods a second |\n|---|---:|---:|")
    for name, cost in figures.items():
        print(f"| {name} | {cost['server_cpu_us']:,.0f} | {cost['requests_s']:,.0f} |")
    print("\n" + yardstick.sentence(machine))


def run(server, asked):
    """The same pods in three ways; h2load sends what was encoded beforehand."""
    bodies = {"pod.json": fixtures.pod_json(), "pod.pb": fixtures.pod_protobuf(),
              "stream.grpc": batch() * (asked.pods // BATCH_PODS)}
    for name, content in bodies.items():
        with open(os.path.join(asked.work, name), "wb") as file:
            file.write(content)
    one, other, stream = (os.path.join(asked.work, name) for name in bodies)
    figures = {
        "one by one, JSON": measure.load(
            server, measure.PODS, asked.pods, ["Content-Type: application/json"], one),
        "one by one, protobuf": measure.load(
            server, measure.PODS, asked.pods,
            [f"Content-Type: {fixtures.PROTOBUF}", f"Accept: {fixtures.PROTOBUF}"], other),
    }
    before = pods(server)
    cost = measure.load(server, SUBMIT, 1, GRPC, stream, connections=1, streams=1)
    created = pods(server) - before
    if created != asked.pods // BATCH_PODS * BATCH_PODS:
        raise SystemExit(f"Submit has created {created} pods")
    figures[f"one stream, batches of {BATCH_PODS}"] = {
        "server_cpu_us": cost["server_cpu_us"] / created, "requests_s": cost["requests_s"] * created}
    return figures


def pods(server, path=measure.PODS):
    """How many there are."""
    found = server.expect("GET", path + "?limit=1")
    return len(found["items"]) + found["metadata"].get("remainingItemCount", 0)


def batch(namespace="default"):
    """A message of Submit: `martlet.bulk.v1.Batch` with creates, and gRPC's head."""
    create = fixtures.field(2, fixtures.field(10, fixtures.field(1, fixtures.pod_protobuf(namespace))))
    defaults = fixtures.field(3, fixtures.strings({1: "v1", 2: "pods", 3: namespace}))
    message = create * BATCH_PODS + defaults
    return struct.pack(">BI", 0, len(message)) + message


if __name__ == "__main__":
    main()
