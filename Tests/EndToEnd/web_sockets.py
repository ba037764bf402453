"""A WebSocket connection to the API server."""

import base64
import ssl

import websocket

from waiting import PATIENCE_SECONDS


def connect(plane, path, *protocols, token="admin-token", **options):
    """A WebSocket whose token is one of its protocols, since browsers can't set other fields."""
    encoded = base64.urlsafe_b64encode(token.encode()).decode().rstrip("=")
    return websocket.create_connection(
        plane.url.replace("https", "wss") + path, timeout=PATIENCE_SECONDS, sslopt={"cert_reqs": ssl.CERT_NONE},
        subprotocols=[f"base64url.bearer.authorization.k8s.io.{encoded}", *protocols], **options)
