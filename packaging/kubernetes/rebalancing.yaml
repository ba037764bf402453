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
# To move pods. Pods are created only as dry runs, which need the same permission.
- {apiGroups: [""], resources: [pods], verbs: [create, delete, get, list, patch, watch]}
- {apiGroups: [""], resources: [pods/eviction], verbs: [create]}
- {apiGroups: [""], resources: [nodes], verbs: [get, list, patch, watch]}
# To plan and check moves.
- apiGroups: [""]
  resources: [namespaces, persistentvolumeclaims, persistentvolumes, replicationcontrollers, resourcequotas, services]
  verbs: [get, list, watch]
- {apiGroups: [apps], resources: [deployments, replicasets, statefulsets], verbs: [get, list, watch]}
- {apiGroups: [autoscaling], resources: [horizontalpodautoscalers], verbs: [get, list, watch]}
- {apiGroups: [discovery.k8s.io], resources: [endpointslices], verbs: [get, list, watch]}
- {apiGroups: [policy], resources: [poddisruptionbudgets], verbs: [get, list, watch]}
- apiGroups: [storage.k8s.io]
  resources: [csidrivers, csinodes, csistoragecapacities, storageclasses, volumeattachments]
  verbs: [get, list, watch]
- {apiGroups: [resource.k8s.io], resources: [deviceclasses, resourceclaims, resourceslices], verbs: [get, list, watch]}
- {apiGroups: [metrics.k8s.io], resources: [nodes, pods], verbs: [list]}
# To report.
- {apiGroups: [scheduling.martlet.dev], resources: [schedulingpolicies], verbs: [get, list, watch]}
- {apiGroups: [scheduling.martlet.dev], resources: [schedulingpolicies/status], verbs: [patch, update]}
- {apiGroups: ["", events.k8s.io], resources: [events], verbs: [create, patch, update]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: martlet-rebalancer
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: martlet-rebalancer}
subjects:
- {apiGroup: rbac.authorization.k8s.io, kind: User, name: "system:martlet-rebalancer"}
