"""Watches and logs over WebSockets, as browsers and some client libraries ask for them."""
import json

import pytest
import websocket

from waiting import KUBECTL_TIMEOUT
from web_sockets import connect


def test_each_event_of_a_watch_is_a_message(kubectl, namespace, plane):
    path = f"/api/v1/namespaces/{namespace}/configmaps?watch=1&fieldSelector=metadata.name%3Dtold"
    socket = connect(plane, path, "base64.binary.k8s.io")
    assert socket.getsubprotocol() == "base64.binary.k8s.io"
    kubectl("-n", namespace, "create", "configmap", "told", "--from-literal=a=1")
    assert json.loads(socket.recv())["type"] == "ADDED"
    socket.ping("still there?")
    kubectl("-n", namespace, "delete", "configmap", "told")
    code, answer = socket.recv_data(control_frame=True)
    assert (code, answer) == (websocket.ABNF.OPCODE_PONG, b"still there?")
    assert json.loads(socket.recv())["type"] == "DELETED"
    socket.close()


def test_a_log_comes_in_messages(kubectl, namespace, plane):
    kubectl("-n", namespace, "run", "told", "--image=example.com/told")
    kubectl("-n", namespace, "wait", "--for=condition=ready", "pod/told", KUBECTL_TIMEOUT)
    text = kubectl("-n", namespace, "logs", "told")
    socket = connect(plane, f"/api/v1/namespaces/{namespace}/pods/told/log", "binary.k8s.io")
    assert socket.recv().decode() == text
    code, _ = socket.recv_data(control_frame=True)
    assert code == websocket.ABNF.OPCODE_CLOSE


def test_a_wrong_token_or_protocol_is_refused(plane):
    path = "/api/v1/namespaces/default/configmaps?watch=1"
    with pytest.raises(websocket.WebSocketBadStatusException, match="401"):
        connect(plane, path, "base64.binary.k8s.io", token="nobody's")
    with pytest.raises(websocket.WebSocketBadStatusException, match="401"):
        connect(plane, path)
    with pytest.raises(websocket.WebSocketBadStatusException, match="403"):
        connect(plane, path, "base64.binary.k8s.io", token="nobody-token")
