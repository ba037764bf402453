# Lets a scheduler that runs as a separate process move pods. Apply it in addition to scheduling-policy.yaml.
#
# Moves run as the user system:martlet-rebalancer, which the scheduler impersonates. That user can create pods in every
# namespace, and so use any service account. Apply this file only if you rebalance.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: martlet-rebalancing
rules:
- {apiGroups: [""], resources: [users], resourceNames: ["system:martlet-rebalancer"], verbs: [impersonate]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: martlet-rebalancing
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: martlet-rebalancing}
subjects:
- {apiGroup: rbac.authorization.k8s.io, kind: User, name: "system:kube-scheduler"}
- {kind: ServiceAccount, namespace: kube-system, name: martlet-scheduler}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: martlet-rebalancer
rules:
# Pods are created only as dry runs. Some clusters let only those change a pod's owner who may delete it.
- {apiGroups: [""], resources: [pods], verbs: [create, delete, get, list, patch]}
- {apiGroups: [""], resources: [pods/eviction], verbs: [create]}
- {apiGroups: [""], resources: [nodes], verbs: [get, patch]}
- {apiGroups: [""], resources: [replicationcontrollers], verbs: [get]}
- {apiGroups: [apps], resources: [replicasets, statefulsets], verbs: [get]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: martlet-rebalancer
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: martlet-rebalancer}
subjects:
- {apiGroup: rbac.authorization.k8s.io, kind: User, name: "system:martlet-rebalancer"}
