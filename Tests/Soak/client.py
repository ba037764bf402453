"""A client of several members, which goes to another member when one does not respond."""
import http.client
import json
import random
import ssl
import time
from dataclasses import dataclass

from manifests import JSON

TOKEN = "admin-token"
PATIENCE_SECONDS = 120


class ClusterError(Exception):
    """The cluster did not do what the soak test needs."""


@dataclass(frozen=True)
class Endpoint:
    port: int
    ca_file: str


class Client:
    def __init__(self, endpoints: list[Endpoint], chance: random.Random) -> None:
        self.chance = chance
        self.contexts = {endpoint: ssl.create_default_context(cafile=endpoint.ca_file) for endpoint in endpoints}
        #: The members that run.
        self.endpoints = endpoints
        self.connection: http.client.HTTPSConnection | None = None
        self.requests = 0
        self.retries = 0

    def connect(self) -> http.client.HTTPSConnection:
        endpoint = self.chance.choice(self.endpoints)
        return http.client.HTTPSConnection("127.0.0.1", endpoint.port, context=self.contexts[endpoint], timeout=30)

    def disconnect(self) -> None:
        if self.connection is not None:
            self.connection.close()
        self.connection = None

    def request(self, method: str, path: str, body: JSON | None = None, *, accepted: tuple[int, ...] = (),
                token: str = TOKEN) -> JSON:
        """Returns the body of a response that is a success or has an accepted status."""
        kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
        headers = {"Authorization": f"Bearer {token}", "Content-Type": kind, "User-Agent": f"soak-{self.requests}"}
        deadline = time.monotonic() + PATIENCE_SECONDS
        self.requests += 1
        while True:
            try:
                self.connection = self.connection or self.connect()
                self.connection.request(method, path, None if body is None else json.dumps(body), headers)
                response = self.connection.getresponse()
                text = response.read()
                if response.status < 300 or response.status in accepted:
                    result: JSON = json.loads(text) if text.startswith(b"{") else {}
                    return result
                problem = f"{response.status} {text[:300].decode(errors='replace')}"
                if response.status < 500 and response.status != 429:
                    raise ClusterError(f"{method} {path}: {problem}")
            except (OSError, http.client.HTTPException) as error:
                problem = repr(error)
            if time.monotonic() > deadline:
                raise ClusterError(f"{method} {path} failed for {PATIENCE_SECONDS} s: {problem}")
            # The attempt may have taken effect.
            accepted += (404, 409)
            self.retries += 1
            self.disconnect()
            time.sleep(0.2)
