"""An admission webhook that cannot be reached."""

from members import ask, connect
from ports import free_ports

WEBHOOKS = "/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations"


def add_dead_webhook(plane, policy):
    """Adds a webhook at a closed port, and makes the server call it."""
    name = policy.lower()
    webhook = {
        "name": f"{name}.example.com",
        "clientConfig": {"url": f"https://127.0.0.1:{free_ports(1)[0]}/"},
        "rules": [{"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["secrets"]}],
        "failurePolicy": policy,
        "sideEffects": "None",
        "admissionReviewVersions": ["v1"],
    }
    assert ask(connect(plane), "POST", WEBHOOKS, {"metadata": {"name": name}, "webhooks": [webhook]})[0] == 201
    status, _ = ask(connect(plane), "POST", "/api/v1/namespaces/default/secrets", {"metadata": {"name": name}})
    assert status == (500 if policy == "Fail" else 201)
