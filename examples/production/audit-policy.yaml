# The first matching rule decides.
apiVersion: audit.k8s.io/v1
kind: Policy
omitStages: [RequestReceived]
omitManagedFields: true
rules:
# Every access to objects that can contain credentials, without their content.
- level: Metadata
  resources:
  - {group: "", resources: [secrets, configmaps, serviceaccounts/token]}
  - {group: authentication.k8s.io, resources: [tokenreviews]}
# Health checks, heartbeats and events would fill the log.
- level: None
  nonResourceURLs: [/healthz*, /livez*, /readyz*, /version]
- level: None
  verbs: [get, update]
  namespaces: [kube-node-lease, kube-system]
  resources: [{group: coordination.k8s.io, resources: [leases]}]
- level: None
  verbs: [create, update, patch]
  resources:
  - {group: "", resources: [events]}
  - {group: events.k8s.io, resources: [events]}
# Changes to permissions and policies, with their content.
- level: RequestResponse
  verbs: [create, update, patch, delete, deletecollection]
  resources:
  - {group: rbac.authorization.k8s.io}
  - {group: admissionregistration.k8s.io}
  - {group: "", resources: [namespaces, resourcequotas, limitranges]}
- level: Metadata
