# The permissions that Martlet's scheduler needs to move pods, in addition to scheduling-policy.yaml. An identity that can
# create pods in every namespace can use any service account, so apply this file only if you rebalance.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: martlet-rebalancing
rules:
# To taint a node while it is emptied.
- {apiGroups: [""], resources: [nodes], verbs: [patch]}
# To start a replacement, and to hand it over to its ReplicaSet.
- {apiGroups: [""], resources: [pods], verbs: [create, patch]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: martlet-rebalancing
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: martlet-rebalancing}
subjects:
- {apiGroup: rbac.authorization.k8s.io, kind: User, name: "system:kube-scheduler"}
- {kind: ServiceAccount, namespace: kube-system, name: martlet-scheduler}
