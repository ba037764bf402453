"""`Follow` gives a generated client the changes of all its selections in the order in which they were made."""

import pytest

from bulk_service import bulk as bulk
from bulk_service import connect
from bulk_site import Site, create, delete, label
from waiting import PATIENCE_SECONDS

pytestmark = pytest.mark.self_checks

RESOURCES = ("configmaps", "secrets", "limitranges")


@pytest.fixture(scope="module", params=["one", "etcd"])
def admin(tmp_path_factory, bulk, request):
    with Site(tmp_path_factory.mktemp("following"), bulk, request.param) as site:
        yield site.clients[0]


def results(admin, namespace, version):
    bulk = admin.bulk
    selections = [{"target": {"api_version": "v1", "resource": one, "namespace": namespace},
                   "field_selector": "metadata.name!=kube-root-ca.crt"} for one in RESOURCES]
    with connect(admin.plane) as channel:
        request = bulk.FollowRequest(selections=selections, resource_version=version)
        yield from bulk.Stub(channel).Follow(request, timeout=PATIENCE_SECONDS)


def take(results, count):
    """Returns the next objects, and checks that each message's position lies between its changes and later ones."""
    objects, position = [], 0
    for result in results:
        for change in result.changes:
            assert position < int(change.object.resource_version) <= int(result.resource_version)
            objects.append(change.object)
        position = int(result.resource_version)
        if len(objects) >= count:
            return objects


def write(admin, namespace, count):
    """Returns the selections and names that it has changed. The third selection stays quiet."""
    expected = []
    for number in range(count):
        resource, name = RESOURCES[number % 3 % 2], f"{namespace}/n{number}"
        admin.add(create(resource, name), label(resource, name, "changed"), delete(resource, name))
        expected += [(RESOURCES.index(resource), f"n{number}")] * 3
    return expected


def test_changes_arrive_in_order_and_each_is_a_position(admin):
    version = admin.add(create("namespaces", "merged"))["metadata"]["resourceVersion"]
    live = results(admin, "merged", "")
    assert next(live).initial_list_complete
    expected = write(admin, "merged", 12)
    seen = take(live, len(expected))
    assert [(one.selection, one.name) for one in seen] == expected
    assert take(results(admin, "merged", version), len(expected)) == seen
    for index in range(0, len(seen) - 1, 5):
        rest = seen[index + 1:]
        assert take(results(admin, "merged", seen[index].resource_version), len(rest)) == rest


def test_a_long_history_does_not_starve_another_selection(admin):
    version = admin.add(create("namespaces", "behind"))["metadata"]["resourceVersion"]
    admin.add(create("secrets", "behind/first"))
    admin.in_bulk([create("configmaps", f"behind/n{n}", data={"padding": "x" * 2000}) for n in range(600)])
    admin.add(create("secrets", "behind/last"))
    names = [one.name for one in take(results(admin, "behind", version), 602)]
    assert (names[0], names[-1], len(set(names))) == ("first", "last", 602)


def test_the_first_objects_are_complete_without_a_later_write(admin):
    admin.add(create("namespaces", "listed"), create("secrets", "listed/a"), create("configmaps", "listed/b"))
    names = []
    for result in results(admin, "listed", ""):
        names += [change.object.name for change in result.changes]
        assert bool(result.resource_version) == result.initial_list_complete
        if result.initial_list_complete:
            break
    assert sorted(names) == ["a", "b"] and result.resource_version.isdecimal()
