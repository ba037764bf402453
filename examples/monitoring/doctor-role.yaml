# What `martlet doctor` reads. Bind it with:
#   kubectl create clusterrolebinding martlet-doctor --clusterrole martlet-doctor --user NAME
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: martlet-doctor
rules:
- nonResourceURLs: [/martlet/store/status, /metrics, /readyz, /readyz/*]
  verbs: [get]
- apiGroups: [admissionregistration.k8s.io]
  resources: [mutatingwebhookconfigurations, validatingwebhookconfigurations]
  verbs: [list]
