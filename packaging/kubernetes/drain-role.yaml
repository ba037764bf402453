# The permissions of `martlet drain` and `martlet rebalance`. An identity that can create pods in every namespace can use
# any service account, so bind this role only to administrators:
#
#     kubectl create clusterrolebinding martlet-drain --clusterrole martlet-drain --user NAME
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: martlet-drain
rules:
# To move pods.
- {apiGroups: [""], resources: [pods], verbs: [get, list, watch, create, patch, delete]}
- {apiGroups: [""], resources: [pods/eviction], verbs: [create]}
- {apiGroups: [""], resources: [nodes], verbs: [get, list, watch, patch]}
# To make plans.
- {apiGroups: [""], resources: [replicationcontrollers], verbs: [get, list, watch]}
- {apiGroups: [""], resources: [namespaces, services, persistentvolumes, persistentvolumeclaims], verbs: [list, watch]}
- {apiGroups: [apps], resources: [deployments, replicasets, statefulsets], verbs: [get, list, watch]}
- {apiGroups: [policy], resources: [poddisruptionbudgets], verbs: [list, watch]}
- apiGroups: [storage.k8s.io]
  resources: [storageclasses, csidrivers, csinodes, csistoragecapacities, volumeattachments]
  verbs: [list, watch]
# Optional: to check the downtime of Services, to move pods with devices, and to judge usage.
- {apiGroups: [discovery.k8s.io], resources: [endpointslices], verbs: [list, watch]}
- {apiGroups: [resource.k8s.io], resources: [resourceclaims, resourceslices, deviceclasses], verbs: [list, watch]}
- {apiGroups: [scheduling.martlet.dev], resources: [schedulingpolicies], verbs: [get]}
- {apiGroups: [metrics.k8s.io], resources: [nodes, pods], verbs: [list]}
