"""Servers that join a running cluster as new members."""

from members import ask, connect
from plane import API_ONLY, ControlPlane
from ports import free_ports
from waiting import PATIENCE_SECONDS, eventually

STORE = "/martlet/store"


def address():
    return f"127.0.0.1:{free_ports(1)[0]}"


def server(folder, *flags):
    folder.mkdir(exist_ok=True)
    return ControlPlane(folder, *API_ONLY, *flags)


def joiner(through, name, *flags):
    status, grant = ask(connect(through), "POST", f"{STORE}/members?name={name}")
    assert status == 200, grant
    return server(
        through.folder.parent / name,
        "--name",
        name,
        "--peer-listen",
        address(),
        "--join",
        grant["join"],
        "--join-token",
        grant["token"],
        *flags,
    )


def votes(plane):
    return {member["name"]: member["voter"] for member in plane.get(f"{STORE}/status")["members"]}


def wait_for_voters(planes):
    eventually(lambda: votes(planes[-1]) == {plane.folder.name: True for plane in planes})


def failure(plane):
    """Starts a server that must exit, and returns its last message."""
    plane.launch()
    assert plane.process.wait(PATIENCE_SECONDS) > 0
    return (plane.folder / "stderr.txt").read_text().splitlines()[-1]
