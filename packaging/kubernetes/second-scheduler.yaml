# Martlet's scheduler next to the cluster's own, for pods with "schedulerName: martlet". Set the image before you apply it.
apiVersion: v1
kind: ServiceAccount
metadata: {namespace: kube-system, name: martlet-scheduler}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: martlet-scheduler}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: "system:kube-scheduler"}
subjects: [{kind: ServiceAccount, namespace: kube-system, name: martlet-scheduler}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: martlet-scheduler-volumes}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: "system:volume-scheduler"}
subjects: [{kind: ServiceAccount, namespace: kube-system, name: martlet-scheduler}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {namespace: kube-system, name: martlet-scheduler}
rules:
- {apiGroups: [coordination.k8s.io], resources: [leases], resourceNames: [martlet-scheduler], verbs: [get, update]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {namespace: kube-system, name: martlet-scheduler}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: martlet-scheduler}
subjects: [{kind: ServiceAccount, namespace: kube-system, name: martlet-scheduler}]
---
apiVersion: v1
kind: ConfigMap
metadata: {namespace: kube-system, name: martlet-scheduler}
data:
  config.yaml: |
    apiVersion: kubescheduler.config.k8s.io/v1
    kind: KubeSchedulerConfiguration
    leaderElection: {resourceName: martlet-scheduler}
    profiles:
    - schedulerName: martlet
---
apiVersion: apps/v1
kind: Deployment
metadata: {namespace: kube-system, name: martlet-scheduler}
spec:
  replicas: 2
  selector:
    matchLabels: {app.kubernetes.io/name: martlet-scheduler}
  template:
    metadata:
      labels: {app.kubernetes.io/name: martlet-scheduler}
    spec:
      serviceAccountName: martlet-scheduler
      priorityClassName: system-cluster-critical
      securityContext: {runAsNonRoot: true, runAsUser: 65534, seccompProfile: {type: RuntimeDefault}}
      containers:
      - name: scheduler
        image: localhost/martlet:0.6.0
        command: [kube-scheduler, --config=/etc/martlet/config.yaml, --crash-history-file=/tmp/crashes]
        ports: [{name: https-metrics, containerPort: 10259}]
        livenessProbe: {httpGet: {path: /livez, port: 10259, scheme: HTTPS}}
        resources: {requests: {cpu: 100m, memory: 64Mi}}
        securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
        volumeMounts:
        - {name: config, mountPath: /etc/martlet}
        - {name: state, mountPath: /tmp}
      volumes:
      - {name: config, configMap: {name: martlet-scheduler}}
      - {name: state, emptyDir: {}}
