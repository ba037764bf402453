"""The concurrency of bulk writes and controllers makes no webhook fail."""

import functools
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from bulk_service import bulk as bulk
from bulk_service import connect, grpc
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


def test_the_window_of_a_slow_webhook_grows_through_the_batches_of_a_job(site):
    admin = configure(site, "slow", "mutatingwebhookconfigurations", timeoutSeconds=3)
    running, counts = [], []

    def respond():
        running.append(None)
        counts.append(len(running))
        time.sleep(1.6)
        running.pop()

    site.gate.actions[None] = respond
    spec = {"parallelism": 31, "template": {"spec": POD | {"restartPolicy": "Never"}}}
    admin.add(create("jobs", "slow/wide", spec=spec))
    eventually(lambda: len(admin.get("pods", "slow/")["items"]) == 31)
    # The last batch has 16 pods. A window that started again would let at most 8 of them overlap.
    assert max(counts) > 8


def test_a_call_does_not_time_out_behind_another_one_at_a_slow_webhook_with_one_thread(site):
    admin = configure(site, "serial", name="serial.example.com", failurePolicy="Fail", timeoutSeconds=3)
    configure(site, "quick")
    names, thread = [f"serial-{number}" for number in range(6)], threading.Lock()

    def respond():
        with thread:
            time.sleep(1.8)

    site.gate.actions |= dict.fromkeys(names, respond)
    # Another webhook of the same server opens the window just before.
    admin.in_bulk([create("pods", f"quick/quick-{number}", spec=POD) for number in range(30)])
    outcomes = admin.in_bulk([create("pods", f"serial/{name}", spec=POD) for name in names])
    assert [code for code, _ in outcomes] == [201] * 6
    # On a busy machine, a call can overtake the one before it, which then times out and is repeated.
    arrived = [name for name in site.gate.arrived if name in names]
    assert set(arrived) == set(names) and len(arrived) <= len(names) + 1


def test_no_user_skips_a_webhook_that_slows_down_behind_a_wide_window(site):
    admin = configure(site, "sudden", name="sudden.example.com", timeoutSeconds=3)
    eventually(lambda: admin.get("serviceaccounts", "sudden/default"))
    names, running, handled = [f"sudden-{number}" for number in range(90)], set(), set()
    queue, is_slow, is_queued = [], threading.Event(), threading.Event()

    def respond(name):
        """Handles calls concurrently until 12 overlap, and then in turn, until the REST request has had its turn."""
        running.add(name)
        if len(running) >= 12:
            is_slow.set()
        if is_slow.is_set() and "rest" not in handled:
            queue.append(work := thread.submit(time.sleep, 0.4))
            if sum(not one.done() for one in queue) >= 12:
                is_queued.set()
            work.result()
        else:
            time.sleep(0.5)
        running.discard(name)
        handled.add(name)

    site.gate.actions |= {name: functools.partial(respond, name) for name in [*names, "rest"]}
    with ThreadPoolExecutor(1) as thread, ThreadPoolExecutor(1) as client:
        many = client.submit(admin.in_bulk, [create("pods", f"sudden/{name}", spec=POD) for name in names])
        eventually(lambda: is_queued.is_set() or many.done())
        assert admin.over_rest(create("pods", "sudden/rest", spec=POD))[0] == 201 and "rest" in handled
        assert [code for code, _ in many.result()] == [201] * 90 and handled >= set(names)


@pytest.mark.parametrize("policy", ["Ignore", "Fail"])
@pytest.mark.parametrize("end", ["cut", "deadline"])
def test_the_operations_that_wait_for_a_webhook_are_repeated_after_their_call_has_ended(site, end, policy):
    namespace = f"{end}-{policy.lower()}"
    admin = configure(site, namespace, name=f"{namespace}.example.com", failurePolicy=policy)
    eventually(lambda: admin.get("serviceaccounts", f"{namespace}/default"))
    names = [f"{namespace}-{number}" for number in range(40)]
    operations = [create("secrets", f"{namespace}/first")]
    operations += [create("pods", f"{namespace}/{name}", spec=POD) for name in names]
    ids = {"run_id": namespace, "delivery_id": namespace}
    with site.gate.closed():
        with connect(admin.plane, admin.token) as channel:
            timeout = 3 if end == "deadline" else None
            call = admin.bulk.Stub(channel).Write.future(admin.batch(operations, **ids), timeout=timeout)
            if end == "deadline":
                assert call.code() == grpc.StatusCode.DEADLINE_EXCEEDED
            else:
                eventually(lambda: site.gate.arrived)
        # Until the server has cancelled the operations.
        time.sleep(1)
        assert not admin.get("pods", f"{namespace}/")["items"]
    assert {code for code, _ in admin.in_bulk(operations, **ids)} <= {200, 201}
    assert len(admin.get("pods", f"{namespace}/")["items"]) == 40 and set(names) <= set(site.gate.arrived)
