"""Single requests to the API, as the administrator or as another user."""

import base64
import http.client
import json
import re
import ssl
import urllib.parse

from members import ask, connect
from waiting import PATIENCE_SECONDS


def post(plane, path, body, expected=201):
    status, answer = plane.curl(path, "-H", "Content-Type: application/json", "-d", json.dumps(body))
    assert status == expected, answer
    return json.loads(answer)


def request(plane, method, path, body=None):
    """As `ask`, with the status 0 while the server restarts."""
    try:
        return ask(connect(plane), method, path, body)
    except (OSError, http.client.HTTPException):
        return 0, {}


def send(origin, method, path, headers, body=None):
    url = urllib.parse.urlsplit(origin)
    if url.scheme == "https":
        connection = http.client.HTTPSConnection(url.netloc, context=ssl._create_unverified_context())
    else:
        connection = http.client.HTTPConnection(url.netloc)
    kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
    connection.request(method, path, None if body is None else json.dumps(body), {"Content-Type": kind, **headers})
    response = connection.getresponse()
    text = response.read()
    connection.close()
    return response.status, json.loads(text) if text.startswith(b"{") else {}


def as_user(server, user, method, path, body=None):
    return send(server.url, method, path, {"Authorization": f"Bearer {user}-token"}, body)


def as_administrator(plane, path="/api/v1/namespaces/default"):
    """What the server answers to whom admin.kubeconfig is for."""
    text = (plane.data / "admin.kubeconfig").read_text()
    parts = {name: base64.b64decode(data).decode()
             for name, data in re.findall(r"(\S+)-data: (\S+)", text)}
    pair = plane.folder / "admin.pem"
    pair.write_text(parts["client-certificate"] + parts["client-key"])
    context = ssl.create_default_context(cadata=parts["certificate-authority"])
    context.load_cert_chain(pair)
    host, port = re.search(r"server: https://(\S+):(\d+)", text).groups()
    connection = http.client.HTTPSConnection(host, int(port), context=context, timeout=PATIENCE_SECONDS)
    connection.request("GET", path)
    return connection.getresponse().status
