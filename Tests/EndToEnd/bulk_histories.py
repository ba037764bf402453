"""Runs concurrent requests, and checks their outcomes against a model that executes one request at a time.

The revisions of the successful requests give the serial order. A rejected request must be rejected by one of the states
that existed while it was in flight.
"""

import concurrent.futures
import dataclasses
import itertools
import time

from bulk_operations import Operation
from bulk_site import DEFINITIONS, SLOW, create, delete, label
from waiting import eventually

TREES = create(
    DEFINITIONS,
    "trees.example.com",
    spec={
        "group": "example.com",
        "scope": "Namespaced",
        "names": {"plural": "trees", "kind": "Tree"},
        "versions": [
            {"name": "v1", "served": True, "storage": True, "schema": {"openAPIV3Schema": {"type": "object"}}}
        ],
    },
)
CONTENTS = {
    "secrets": {},
    "trees": {"apiVersion": "example.com/v1", "kind": "Tree"},
    "pods": {"spec": {"containers": [{"name": "c", "image": "i"}], "serviceAccountName": "worker"}},
}
CHANNELS = ["rest", "bulk", "atomic"]
#: What happens while the writers wait for the webhook.
DISTURBANCES = ["namespace", "definition", "lease", "owner", "labels"]


@dataclasses.dataclass
class Request:
    operations: list
    began: float
    ended: float
    outcomes: list

    @property
    def is_done(self):
        return all(code < 300 for code, _ in self.outcomes)

    @property
    def revision(self):
        return max(int(body["metadata"].get("resourceVersion", 0)) for _, body in self.outcomes)


def containers(resource, name):
    namespaces = {("namespaces", name.split("/")[0])} if "/" in name else set()
    return namespaces | ({(DEFINITIONS, TREES.name)} if resource == "trees" else set())


def value_of(body):
    return body["metadata"].get("labels", {}).get("value")


def execute(state, operations):
    """Returns the next state, which has the label `value` of each object, or else the codes of the rejection."""
    state = dict(state)
    for one in operations:
        key = (one.resource, one.name)
        if one.action == "create":
            needed = containers(*key)
            if one.resource == "pods":
                needed.add(("serviceaccounts", one.name.split("/")[0] + "/worker"))
            if not needed <= state.keys():
                return None, {403, 404}
            if key in state:
                return None, {409}
        elif key not in state:
            return None, {404}
        if one.action == "delete":
            state = {other: value for other, value in state.items() if key not in {other, *containers(*other)}}
        elif one.action != "json":
            state[key] = value_of(one.body)
        elif state[key] != one.body[0]["value"]:
            return None, {422}
    return state, set()


def final_state(requests):
    """Fails unless the requests have the outcomes of a serial order."""
    done = sorted((request for request in requests if request.is_done), key=lambda request: request.revision)
    states = [{}]
    for request in done:
        state, codes = execute(states[-1], request.operations)
        assert not codes, f"stored at {request.revision}, where it gets {codes}: {request.operations}"
        states.append(state)
    for request in requests:
        first = max((index + 1 for index, other in enumerate(done) if other.ended < request.began), default=0)
        last = min((index for index, other in enumerate(done) if other.began > request.ended), default=len(done))
        if request.is_done:
            assert first <= done.index(request) < last, f"out of order: {request}"
            continue
        (code,) = {code for code, _ in request.outcomes} - {424}
        possible = [execute(state, request.operations)[1] for state in states[first : last + 1]]
        assert any(code in codes for codes in possible), f"no state rejects {request}"
    return states[-1]


class History:
    def __init__(self, site, chance, prefix):
        self.site, self.chance, self.observer = site, chance, site.clients[0]
        self.stable, self.brief = f"{prefix}-stable", f"{prefix}-brief"
        self.lease, self.owner = f"{self.stable}/lease", f"{self.stable}/owner"
        self.requests = []
        self.names = (f"n{number}" for number in itertools.count())
        if self.observer.get(DEFINITIONS, TREES.name):
            self.observer.add(delete(DEFINITIONS, TREES.name))
            eventually(lambda: not self.observer.get(DEFINITIONS, TREES.name))
        self.open(create("namespaces", self.stable))
        self.open(create("namespaces", self.brief))
        self.open(TREES)
        self.must(create("leases", self.lease, {"labels": {"value": "first"}}))
        self.must(create("secrets", self.owner))

    def send(self, client, channel, operations):
        began = time.monotonic()
        if channel == "rest":
            outcomes = [client.over_rest(*operations)]
        else:
            outcomes = client.in_bulk(operations, atomic=channel == "atomic")
        request = Request(operations, began, time.monotonic(), outcomes)
        self.requests.append(request)
        return request

    def must(self, operation):
        request = self.send(self.chance.choice(self.site.clients), self.chance.choice(CHANNELS), [operation])
        assert request.is_done, request
        return request

    def open(self, container):
        request = self.must(container)
        if container is TREES:
            # A definition takes effect when it is established.
            eventually(lambda: all(client.get("trees") for client in self.site.clients))
            request.ended = time.monotonic()
        else:
            self.must(create("serviceaccounts", f"{container.name}/worker"))

    def creation(self, resource, namespace, labels):
        return create(resource, f"{namespace}/{next(self.names)}", {"labels": labels}, **CONTENTS[resource])

    def writer(self, channel, resource, labels):
        operations = [self.creation(resource, self.brief, labels)]
        if channel == "atomic":
            holder = value_of(self.observer.get("leases", self.lease))
            test = [{"op": "test", "path": "/metadata/labels/value", "value": holder}]
            other = self.creation(self.chance.choice(list(CONTENTS)), self.chance.choice([self.stable, self.brief]), {})
            operations = [Operation("json", "leases", self.lease, test), other, *operations]
        return self.chance.choice(self.site.clients), channel, operations

    def play(self, disturbance, is_replaced):
        """Some writers wait at the webhook until the disturbance is over, and others race with it.

        With `is_replaced`, a deleted container is created again before they go on."""
        container = {"namespace": create("namespaces", self.brief), "definition": TREES}.get(disturbance)
        slow = [self.writer(channel, resource, SLOW) for channel in CHANNELS for resource in CONTENTS]
        fast = [self.writer(channel, resource, {}) for channel in CHANNELS for resource in CONTENTS]
        with concurrent.futures.ThreadPoolExecutor(len(slow + fast)) as pool, self.site.gate.closed():
            running = [pool.submit(self.send, *writer) for writer in slow]
            # The bulk writers of a server wait for its first call to the webhook.
            calls = len(CONTENTS) + len({client for client, channel, _ in slow if channel != "rest"})
            eventually(lambda: len(self.site.gate.arrived) + sum(one.done() for one in running) >= calls)
            running += [pool.submit(self.send, *writer) for writer in fast]
            if container:
                self.must(delete(container.resource, container.name))
                eventually(lambda: not self.observer.get(container.resource, container.name))
                if is_replaced:
                    self.open(container)
            elif disturbance == "lease":
                self.must(label("leases", self.lease, next(self.names)))
            elif disturbance == "owner":
                self.replace_owner()
            else:
                for resource, name in [("namespaces", self.brief), (DEFINITIONS, TREES.name)] * 3:
                    self.must(label(resource, name, next(self.names)))
        for one in running:
            one.result()
        if container and not is_replaced:
            self.open(container)

    def replace_owner(self):
        uid = self.observer.get("secrets", self.owner)["metadata"]["uid"]
        owners = [{"apiVersion": "v1", "kind": "Secret", "name": "owner", "uid": uid}]
        dependent = create("configmaps", f"{self.stable}/{next(self.names)}", {"ownerReferences": owners})
        self.observer.add(dependent)
        operations = [delete("secrets", self.owner), create("secrets", self.owner)]
        request = self.send(self.chance.choice(self.site.clients), "atomic", operations)
        if self.site.etcd and not request.is_done:
            assert request.outcomes[1][0] == 400 and "use two batches" in request.outcomes[1][1]
            self.requests.remove(request)
            self.observer.add(*operations)
        eventually(lambda: not self.observer.get("configmaps", dependent.name))

    def check(self):
        expected = final_state(self.requests)
        for client, resource in itertools.product(self.site.clients, [*CONTENTS, "leases"]):
            found = {
                f"{namespace}/{item['metadata']['name']}": value_of(item)
                for namespace in (self.stable, self.brief)
                for item in client.get(resource, f"{namespace}/")["items"]
            }
            assert found == {name: value for (kind, name), value in expected.items() if kind == resource}
