"""Records what a client and its watches see of some objects, and compares the records of two servers."""

import http.client
import json

from twins import JSON, MERGE, differences
from upstream import KUBERNETES, SERVER
from waiting import PATIENCE_SECONDS

#: The reference has these kinds of v1.36 only in beta.
BETA_FLAGS = [
    "--runtime-config=admissionregistration.k8s.io/v1beta1=true",
    "--feature-gates=MutatingAdmissionPolicy=true",
]
STABLE, BETA = "admissionregistration.k8s.io/v1", "admissionregistration.k8s.io/v1beta1"
#: What is compared of a response. test_twin_api.py compares the rest.
RESPONSE_METADATA = ("resourceVersion", "generation", "finalizers", "deletionTimestamp", "deletionGracePeriodSeconds")


class Recorder:
    """A client of one collection. Its first watch must get all changes of the objects that it writes."""

    def __init__(self, cluster, collection):
        self.cluster, self.collection = cluster, collection
        is_reference = cluster.running[SERVER].words[0].parent == KUBERNETES
        self.version = BETA if is_reference and "/mutatingadmission" in collection else STABLE
        self.connections, self.starts, self.watches, self.responses = [], {}, {}, {}
        self.connection = self.connect()

    def connect(self):
        self.connections.append(
            http.client.HTTPSConnection(
                "127.0.0.1", self.cluster.port, context=self.cluster.tls, timeout=PATIENCE_SECONDS
            )
        )
        return self.connections[-1]

    def close(self):
        for connection in self.connections:
            connection.close()

    def start(self, connection, method, path, body=None, content_type=None):
        headers = {"Content-Type": content_type or (MERGE if method == "PATCH" else JSON), "User-Agent": "twins"}
        text = None if body is None else json.dumps(body, separators=(",", ":")).replace(STABLE, self.version).encode()
        connection.request(method, path.replace(STABLE, self.version), text, headers)
        return connection.getresponse()

    def decode(self, text):
        return json.loads(text.decode().replace(self.version, STABLE))

    def request(self, *request):
        response = self.start(self.connection, *request)
        return response.status, self.decode(response.read())

    def find(self, path):
        status, found = self.request("GET", path)
        assert status in (200, 404), found
        return found if status == 200 else None

    def record(self, step, *request, statuses=(200, 201, 202)):
        status, response = self.request(*request)
        assert status in statuses, f"{step}: {response}"
        assert step not in self.responses
        metadata = {key: value for key, value in response.get("metadata", {}).items() if key in RESPONSE_METADATA}
        if response["kind"].endswith("List"):
            # Its version depends on what the server writes in the background.
            metadata = {}
        self.responses[step] = {"status": status, "kind": response["kind"], "metadata": metadata}
        return response

    def watch(self, last, query="", collection=None):
        """Starts a watch that is read up to the DELETED event of the object `last`."""
        collection = collection or self.collection
        if collection not in self.starts:
            self.starts[collection] = self.find(f"{collection}?limit=1")["metadata"]["resourceVersion"]
        path = f"{collection}?watch=1&resourceVersion={self.starts[collection]}&{query}"
        response = self.start(self.connect(), "GET", path)
        assert response.status == 200, response.read()
        self.watches[f"watch {'' if collection == self.collection else collection}?{query}"] = response, last

    def events(self, response, last):
        for event in map(self.decode, response):
            assert event["type"] != "ERROR", event
            yield event
            if (event["type"], event["object"]["metadata"]["name"]) == ("DELETED", last):
                return
        raise AssertionError(f"the watch has ended before {last} was deleted")

    def history(self, names):
        """The responses, and each watch's events by object. `names` has a word for each object that matters.

        A resourceVersion becomes the place of its event in the first watch."""
        history, versions, first = {}, {}, {}
        for watch, (response, last) in self.watches.items():
            events = [event for event in self.events(response, last) if event["object"]["metadata"]["name"] in names]
            numbers = [int(event["object"]["metadata"]["resourceVersion"]) for event in events]
            assert numbers == sorted(set(numbers)), f"{watch} is out of order"
            for event in events:
                metadata = event["object"]["metadata"]
                own = history.setdefault(f"{watch} {names[metadata['name']]}", [])
                own.append(event)
                version = metadata["resourceVersion"]
                versions.setdefault(version, f"{event['type']} {len(own)}")
                normalize(metadata, versions)
                # An object that an earlier watch has shown is compared once.
                known = first.setdefault(version, event["object"])
                if known is not event["object"] and known == event["object"]:
                    event["object"] = {"same as": versions[version]}
        for step, response in self.responses.items():
            normalize(response["metadata"], versions)
            history[f"response {step}"] = [{"type": str(response.pop("status")), "object": response}]
        return history


def normalize(metadata, versions):
    if "resourceVersion" in metadata:
        metadata["version"] = versions.get(metadata.pop("resourceVersion"), "of no event")
    # The second of a write decides the order of the entries, and whether it changes the time of a condition.
    metadata["managedFields"] = {
        f"{entry['manager']}/{entry['operation']}/{entry.get('subresource', '')}": without_times(entry)
        for entry in metadata.get("managedFields", [])
    }


def without_times(value):
    if not isinstance(value, dict):
        return value
    return {key: without_times(inner) for key, inner in value.items() if key != "f:lastTransitionTime"}


def history_differences(theirs, ours):
    """One line for each difference: "WATCH OBJECT -> ..." or "response STEP -> ..."."""
    for key in theirs | ours:
        both = theirs.get(key, []), ours.get(key, [])
        their_types, our_types = (" ".join(event["type"] for event in events) for events in both)
        if their_types != our_types:
            yield f"{key} -> {their_types} in Kubernetes, {our_types} in Martlet"
            continue
        for number, pair in enumerate(zip(*both, strict=True), 1):
            for line in differences(*(event["object"] for event in pair)):
                yield f"{key} -> {pair[0]['type']} {number} {line}"
