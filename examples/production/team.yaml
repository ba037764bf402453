# A namespace for the users in the group team-a. Copy this file for each team.
apiVersion: v1
kind: Namespace
metadata:
  name: team-a
  labels: {pod-security.kubernetes.io/enforce: restricted}
---
apiVersion: v1
kind: ResourceQuota
metadata: {name: team, namespace: team-a}
spec:
  hard:
    requests.cpu: "20"
    requests.memory: 40Gi
    limits.memory: 80Gi
    requests.storage: 500Gi
    services.loadbalancers: "2"
    # Objects take space in the control plane, even if they run nothing.
    count/pods: "200"
    count/services: "50"
    count/configmaps: "100"
    count/secrets: "100"
    count/serviceaccounts: "50"
    count/persistentvolumeclaims: "50"
    count/deployments.apps: "50"
    count/replicasets.apps: "600"
    count/statefulsets.apps: "20"
    count/daemonsets.apps: "5"
    count/jobs.batch: "100"
    count/cronjobs.batch: "20"
    count/replicationcontrollers: "20"
    count/horizontalpodautoscalers.autoscaling: "50"
    count/poddisruptionbudgets.policy: "50"
    count/ingresses.networking.k8s.io: "50"
    count/networkpolicies.networking.k8s.io: "50"
    count/leases.coordination.k8s.io: "50"
    count/resourceclaimtemplates.resource.k8s.io: "20"
    count/resourceclaims.resource.k8s.io: "200"
    count/events: "5000"
    # Controllers create these. Add each custom resource that aggregates to the role edit.
    count/controllerrevisions.apps: "300"
    count/endpoints: "50"
    count/endpointslices.discovery.k8s.io: "200"
---
# Without these defaults, the quota would reject containers that specify no resources.
apiVersion: v1
kind: LimitRange
metadata: {name: defaults, namespace: team-a}
spec:
  limits:
  - type: Container
    defaultRequest: {cpu: 100m, memory: 128Mi}
    default: {memory: 256Mi}
---
# The role edit cannot change the quota, the limit range or the namespace's labels.
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: team, namespace: team-a}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: edit}
subjects: [{apiGroup: rbac.authorization.k8s.io, kind: Group, name: team-a}]
