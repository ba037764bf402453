"""Converts the models of the official Kubernetes client, without importing it."""

import datetime
import re
from collections.abc import Mapping
from typing import Any, Protocol

#: A model names its version and kind, but not its group.
_KINDS_BY_GROUP = {
    "": "Binding ConfigMap Endpoints Event LimitRange Namespace Node PersistentVolume PersistentVolumeClaim Pod "
        "PodTemplate ReplicationController ResourceQuota Secret Service ServiceAccount",
    "admissionregistration.k8s.io": "MutatingAdmissionPolicy MutatingAdmissionPolicyBinding "
        "MutatingWebhookConfiguration ValidatingAdmissionPolicy ValidatingAdmissionPolicyBinding "
        "ValidatingWebhookConfiguration",
    "apiextensions.k8s.io": "CustomResourceDefinition",
    "apiregistration.k8s.io": "APIService",
    "apps": "ControllerRevision DaemonSet Deployment ReplicaSet StatefulSet",
    "autoscaling": "HorizontalPodAutoscaler",
    "batch": "CronJob Job",
    "certificates.k8s.io": "CertificateSigningRequest",
    "coordination.k8s.io": "Lease",
    "discovery.k8s.io": "EndpointSlice",
    "flowcontrol.apiserver.k8s.io": "FlowSchema PriorityLevelConfiguration",
    "networking.k8s.io": "IPAddress Ingress IngressClass NetworkPolicy ServiceCIDR",
    "node.k8s.io": "RuntimeClass",
    "policy": "PodDisruptionBudget",
    "rbac.authorization.k8s.io": "ClusterRole ClusterRoleBinding Role RoleBinding",
    "resource.k8s.io": "DeviceClass ResourceClaim ResourceClaimTemplate ResourceSlice",
    "scheduling.k8s.io": "PodGroup PriorityClass Workload",
    "storage.k8s.io": "CSIDriver CSINode CSIStorageCapacity StorageClass VolumeAttachment VolumeAttributesClass",
    "storagemigration.k8s.io": "StorageVersionMigration",
}
_GROUPS = {kind: group for group, kinds in _KINDS_BY_GROUP.items() for kind in kinds.split()}
_CLASS_NAME = re.compile(r"([A-Z][a-z]+)?(V\d+(?:(?:alpha|beta)\d+)?)(\w+)")


class Model(Protocol):
    """An instance of a class such as `kubernetes.client.V1Pod`."""

    @property
    def attribute_map(self) -> Mapping[str, str]: ...


def is_model(value: object) -> bool:
    return isinstance(getattr(type(value), "attribute_map", None), Mapping)


def fields_of(model: Any) -> dict[str, Any]:
    """Returns the fields that are set, under their JSON names. Nested models stay models."""
    values = {key: getattr(model, attribute) for attribute, key in model.attribute_map.items()}
    return {key: _time(value) if isinstance(value, datetime.datetime) else value
            for key, value in values.items() if value is not None}


def _time(value: datetime.datetime) -> str:
    """A MicroTime needs six decimal places, and a Time accepts them."""
    return value.isoformat(timespec="microseconds") + ("Z" if value.tzinfo is None else "")


def manifest_of(model: Any) -> dict[str, Any]:
    """Adds the `apiVersion` and `kind` of the class, which new models and the items of lists often lack."""
    fields = fields_of(model)
    if "apiVersion" in fields and "kind" in fields:
        return fields
    match = _CLASS_NAME.fullmatch(type(model).__name__)
    if not match or match[3] not in _GROUPS:
        raise TypeError(f"the API group of {type(model).__name__} is not known: set its api_version and kind")
    prefix, version, kind = match.groups()
    group = "events.k8s.io" if prefix == "Events" else _GROUPS[kind]
    return {"apiVersion": f"{group}/{version.lower()}".lstrip("/"), "kind": kind, **fields}
