# Lets the nodes of `martlet setup` find each other's pods and the API servers. kube-proxy can read the same.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: "martlet:setup-nodes"}
rules:
- {apiGroups: [""], resources: [nodes], verbs: [list]}
- {apiGroups: [discovery.k8s.io], resources: [endpointslices], verbs: [list]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: "martlet:setup-nodes"}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: "martlet:setup-nodes"}
subjects:
- {apiGroup: rbac.authorization.k8s.io, kind: Group, name: "system:nodes"}
- {apiGroup: rbac.authorization.k8s.io, kind: Group, name: "system:bootstrappers:kubeadm:default-node-token"}
