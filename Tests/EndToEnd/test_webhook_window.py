"""The concurrency of bulk writes and controllers makes no webhook fail."""

import threading
import time

import pytest

from bulk_service import bulk as bulk
from bulk_site import Site, create
from waiting import eventually

pytestmark = pytest.mark.self_checks

POD = {"containers": [{"name": "c", "image": "i"}]}


@pytest.fixture(scope="module")
def site(tmp_path_factory, bulk):
    with Site(tmp_path_factory.mktemp("window"), bulk, "one") as site:
        yield site


def configure(site, namespace, resource="validatingwebhookconfigurations", **fields):
    """Has the gate see the pods of a new namespace."""
    admin = site.clients[0]
    webhook = site.gate.configuration | fields | {
        "objectSelector": {}, "namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": namespace}},
        "rules": [{"operations": ["CREATE"], "apiGroups": [""], "apiVersions": ["v1"], "resources": ["pods"]}]}
    admin.add(create("namespaces", namespace), create(resource, namespace, webhooks=[webhook]))
    return admin


class Fragile:
    """Drops the connection of each call that arrives during another one, as a crashing webhook does."""

    def __init__(self):
        self.busy = threading.Lock()
        self.admitted = self.dropped = 0

    def __call__(self):
        if not self.busy.acquire(blocking=False):
            self.dropped += 1
            raise ConnectionAbortedError
        time.sleep(0.05)
        self.admitted += 1
        self.busy.release()


@pytest.mark.parametrize("policy", ["Ignore", "Fail"])
def test_a_call_that_fails_among_others_is_repeated_alone(site, policy):
    namespace = policy.lower()
    admin = configure(site, namespace, failurePolicy=policy)
    names, webhook = [f"{namespace}-{number}" for number in range(30)], Fragile()
    site.gate.actions |= dict.fromkeys(names, webhook)
    outcomes = admin.in_bulk([create("pods", f"{namespace}/{name}", spec=POD) for name in names])
    assert [code for code, _ in outcomes] == [201] * 30
    assert webhook.admitted == 30 and webhook.dropped > 0


def test_the_pods_of_a_controller_all_reach_a_fragile_webhook(site):
    # A mutating webhook gets the pods before they have names.
    admin = configure(site, "scaled", "mutatingwebhookconfigurations")
    webhook = site.gate.actions[None] = Fragile()
    spec = {"replicas": 31, "template": {"metadata": {"labels": {"app": "web"}}, "spec": POD}}
    admin.add(create("replicationcontrollers", "scaled/web", spec=spec))
    eventually(lambda: len(admin.get("pods", "scaled/")["items"]) == 31)
    assert webhook.admitted == 31


def test_a_lone_failure_is_not_repeated(site):
    admin = configure(site, "broken")
    names, webhook = [f"broken-{number}" for number in range(20)], Fragile()
    webhook.busy.acquire()
    site.gate.actions |= dict.fromkeys(names, webhook)
    outcomes = admin.in_bulk([create("pods", f"broken/{name}", spec=POD) for name in names])
    assert [code for code, _ in outcomes] == [201] * 20
    # The HTTP client repeats a request whose kept connection is lost.
    assert 20 <= webhook.dropped < 30


def test_the_window_grows_while_responses_are_fast(site):
    admin = configure(site, "grown")
    names = [f"grown-{number}" for number in range(60)]
    places, grown = threading.Semaphore(7), threading.Event()

    def respond():
        """Takes a second, so that operations wait for the window, until eight calls overlap."""
        if not places.acquire(blocking=False):
            return grown.set()
        grown.wait(1)
        places.release()

    site.gate.actions |= dict.fromkeys(names, respond)
    admin.in_bulk([create("pods", f"grown/{name}", spec=POD) for name in names])
    assert grown.is_set()
