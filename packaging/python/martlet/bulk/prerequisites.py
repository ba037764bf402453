"""The kinds that admission reads, and the order that their operations keep. The server has the same rules."""

from collections import deque
from dataclasses import dataclass, field
from typing import Generic, TypeVar

_Write = TypeVar("_Write")


@dataclass(frozen=True, eq=False)
class Prerequisite:
    """A kind whose objects decide whether other objects are admitted, and how."""

    group: str
    resource: str
    kind: str
    #: It concerns only the objects of its namespace.
    is_namespaced: bool = False
    #: It also applies to objects that do not refer to it, as a LimitRange or a default class does.
    is_rule: bool = False


_RBAC = "rbac.authorization.k8s.io"
_ADMISSION = "admissionregistration.k8s.io"
_ALL = (
    Prerequisite("", "namespaces", "Namespace"),
    Prerequisite("", "nodes", "Node"),
    Prerequisite("", "serviceaccounts", "ServiceAccount", is_namespaced=True),
    Prerequisite("apiextensions.k8s.io", "customresourcedefinitions", "CustomResourceDefinition"),
    Prerequisite("node.k8s.io", "runtimeclasses", "RuntimeClass"),
    Prerequisite("scheduling.k8s.io", "workloads", "Workload", is_namespaced=True),
    Prerequisite(_RBAC, "clusterroles", "ClusterRole"),
    Prerequisite(_RBAC, "clusterrolebindings", "ClusterRoleBinding"),
    Prerequisite(_RBAC, "roles", "Role", is_namespaced=True),
    Prerequisite(_RBAC, "rolebindings", "RoleBinding", is_namespaced=True),
    Prerequisite("", "limitranges", "LimitRange", is_namespaced=True, is_rule=True),
    Prerequisite("", "resourcequotas", "ResourceQuota", is_namespaced=True, is_rule=True),
    Prerequisite("networking.k8s.io", "ingressclasses", "IngressClass", is_rule=True),
    Prerequisite("scheduling.k8s.io", "priorityclasses", "PriorityClass", is_rule=True),
    Prerequisite("storage.k8s.io", "storageclasses", "StorageClass", is_rule=True),
    Prerequisite(_ADMISSION, "mutatingadmissionpolicies", "MutatingAdmissionPolicy", is_rule=True),
    Prerequisite(_ADMISSION, "mutatingadmissionpolicybindings", "MutatingAdmissionPolicyBinding", is_rule=True),
    Prerequisite(_ADMISSION, "mutatingwebhookconfigurations", "MutatingWebhookConfiguration", is_rule=True),
    Prerequisite(_ADMISSION, "validatingadmissionpolicies", "ValidatingAdmissionPolicy", is_rule=True),
    Prerequisite(_ADMISSION, "validatingadmissionpolicybindings", "ValidatingAdmissionPolicyBinding", is_rule=True),
    Prerequisite(_ADMISSION, "validatingwebhookconfigurations", "ValidatingWebhookConfiguration", is_rule=True),
)
_BY_NAME = {(one.group, name): one for one in _ALL for name in (one.resource, one.kind)}


def find_prerequisite(api_version: str, kind_or_resource: str) -> Prerequisite | None:
    return _BY_NAME.get((api_version.rpartition("/")[0], kind_or_resource))


@dataclass
class _Stage(Generic[_Write]):
    #: None for writes of other kinds.
    prerequisite: Prerequisite | None
    unfinished_count: int = 0
    waiting: list[_Write] = field(default_factory=list)
    namespaces: dict[str, "Order[_Write]"] = field(default_factory=dict)


class Order(Generic[_Write]):
    """Decides which writes wait, so that admission sees the prerequisites that it would see one write at a time.

    The writes of the cluster form stages, which run one after the other. So do those of each namespace within a stage.
    """

    def __init__(self) -> None:
        #: The first one is running.
        self._stages: deque[_Stage[_Write]] = deque()

    def add(self, write: _Write, prerequisite: Prerequisite | None, namespace: str, may_go_ahead: bool) -> int:
        """Returns how often `finish` has to return the write before it may run.

        With `may_go_ahead`, it may join waiting writes of its kind, ahead of the writes of other kinds that follow
        those. That keeps pairs of a service account and its pod from taking turns.
        """
        if prerequisite and not prerequisite.is_namespaced:
            return self._join(write, prerequisite, may_go_ahead)
        awaited_count = self._join(write, None, False)
        namespaces = self._stages[-1].namespaces
        if namespace not in namespaces:
            namespaces[namespace] = Order()
        return awaited_count + namespaces[namespace]._join(write, prerequisite, may_go_ahead)

    def finish(self, prerequisite: Prerequisite | None, namespace: str) -> list[_Write]:
        """Ends a running write, and returns those that have waited for its stage."""
        if prerequisite and not prerequisite.is_namespaced:
            return self._leave()
        namespaces = self._stages[0].namespaces
        released = namespaces[namespace]._leave()
        if not namespaces[namespace]._stages:
            del namespaces[namespace]
        return released + self._leave()

    def _join(self, write: _Write, prerequisite: Prerequisite | None, may_go_ahead: bool) -> int:
        stages = self._stages
        if not stages or prerequisite and prerequisite.is_rule:
            stages.append(stage := _Stage[_Write](prerequisite))
        elif stages[-1].prerequisite is prerequisite:
            stage = stages[-1]
        elif (may_go_ahead and len(stages) > 2 and stages[-1].prerequisite is None
              and stages[-2].prerequisite is prerequisite):
            stage = stages[-2]
        else:
            stages.append(stage := _Stage[_Write](prerequisite))
        stage.unfinished_count += 1
        if stage is stages[0]:
            return 0
        stage.waiting.append(write)
        return 1

    def _leave(self) -> list[_Write]:
        self._stages[0].unfinished_count -= 1
        if self._stages[0].unfinished_count:
            return []
        self._stages.popleft()
        if not self._stages:
            return []
        released, self._stages[0].waiting = self._stages[0].waiting, []
        return released
