"""What a server reports about itself: its log and its metrics."""

import re

from members import connect


def said(plane):
    return (plane.folder / "stderr.txt").read_text()


def metric(plane, name):
    connection = connect(plane)
    connection.request("GET", "/metrics", headers={"Authorization": "Bearer admin-token"})
    text = connection.getresponse().read().decode()
    return int(re.search(rf"^{name} (\d+)$", text, re.M)[1])
