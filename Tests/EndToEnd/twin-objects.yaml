# Valid objects that test_twin_api.py varies, by the paths of their collections. NS is the namespace's path.
/api/v1/NS/pods:
  spec:
    serviceAccountName: default
    preemptionPolicy: PreemptLowerPriority
    securityContext: {fsGroup: 1, fsGroupChangePolicy: Always}
    tolerations: [{key: a, operator: Equal, value: b, effect: NoSchedule}]
    volumes: [{name: v, configMap: {name: c, items: [{key: k, path: p}]}}]
    containers:
    - name: a
      image: example.com/a
      ports: [{name: http, containerPort: 80, protocol: TCP}]
      env: [{name: A, valueFrom: {fieldRef: {apiVersion: v1, fieldPath: metadata.name}}}]
      resources: {requests: {cpu: 100m}, limits: {cpu: "1"}}
      volumeMounts: [{name: v, mountPath: /v}]
      readinessProbe: {httpGet: {port: http, scheme: HTTP}}
/api/v1/NS/services:
  spec: {type: ClusterIP, clusterIP: None, selector: {a: b}, sessionAffinity: None, ports: [{name: a, port: 80, targetPort: a, protocol: TCP}]}
/api/v1/NS/secrets:
  type: kubernetes.io/dockerconfigjson
  stringData: {.dockerconfigjson: "{}"}
/api/v1/NS/serviceaccounts:
  imagePullSecrets: [{name: a}]
  automountServiceAccountToken: false
/api/v1/NS/persistentvolumeclaims:
  spec: {accessModes: [ReadWriteOnce], storageClassName: a, volumeMode: Block, resources: {requests: {storage: 1Gi}}}
/api/v1/NS/resourcequotas:
  spec: {hard: {count/trees.example.com: "1"}}
/apis/apps/v1/NS/deployments:
  spec:
    replicas: 2
    strategy: {type: RollingUpdate, rollingUpdate: {maxSurge: 1, maxUnavailable: 10%}}
    selector: &selector {matchLabels: {a: b}}
    template: &template {metadata: {labels: {a: b}}, spec: {containers: [{name: a, image: "a:1"}]}}
/apis/apps/v1/NS/daemonsets:
  spec: {selector: *selector, template: *template, updateStrategy: {type: OnDelete}}
/apis/batch/v1/NS/jobs:
  spec:
    completionMode: Indexed
    completions: 2
    successPolicy: {rules: [{succeededIndexes: "0"}]}
    template: {metadata: {labels: {a: b}}, spec: {restartPolicy: Never, containers: [{name: a, image: a}]}}
/apis/autoscaling/v2/NS/horizontalpodautoscalers:
  spec:
    scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: a}
    maxReplicas: 3
    metrics: [{type: Resource, resource: {name: cpu, target: {type: Utilization, averageUtilization: 50}}}]
/apis/policy/v1/NS/poddisruptionbudgets:
  spec: {minAvailable: 50%, selector: *selector, unhealthyPodEvictionPolicy: AlwaysAllow}
/apis/networking.k8s.io/v1/NS/networkpolicies:
  spec:
    podSelector: *selector
    ingress: [{ports: [{port: 80, protocol: TCP}], from: [{ipBlock: {cidr: 192.0.2.0/24}}]}]
/apis/networking.k8s.io/v1/NS/ingresses:
  spec:
    ingressClassName: a
    rules: [{host: a.example.com, http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: a, port: {number: 80}}}}]}}]
/apis/discovery.k8s.io/v1/NS/endpointslices:
  addressType: IPv4
  endpoints: [{addresses: [192.0.2.1], nodeName: a, zone: a}]
  ports: [{name: a, port: 80, protocol: TCP}]
/apis/rbac.authorization.k8s.io/v1/NS/roles:
  rules: [{apiGroups: [""], resources: [pods], verbs: [get]}]
/apis/storage.k8s.io/v1/storageclasses:
  provisioner: example.com/a
  reclaimPolicy: Retain
  volumeBindingMode: Immediate
  allowedTopologies: [{matchLabelExpressions: [{key: zone, values: [a]}]}]
/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations:
  webhooks:
  - name: a.example.com
    admissionReviewVersions: [v1]
    sideEffects: None
    failurePolicy: Ignore
    matchPolicy: Exact
    clientConfig: {service: {namespace: a, name: a}}
    rules: [{apiGroups: [none.example.com], apiVersions: [v1], operations: [CREATE], resources: [a], scope: Cluster}]
/apis/example.com/v1/NS/trees:
  spec:
    height: 3
    branches: [{name: a, length: 1}]
    free: {known: {size: 1}, other: {a: b}}
    inner: {apiVersion: v1, kind: ConfigMap, metadata: {name: a, labels: {a: b}}, data: {a: b}}
/apis/apiextensions.k8s.io/v1/customresourcedefinitions:
  metadata: {name: trees.example.com}
  spec:
    group: example.com
    scope: Namespaced
    names: {plural: trees, kind: Tree}
    versions:
    - name: v1
      served: true
      storage: true
      subresources: {status: {}, scale: {specReplicasPath: .spec.height, statusReplicasPath: .status.height}}
      schema:
        openAPIV3Schema:
          type: object
          properties:
            spec:
              type: object
              properties:
                height: {type: integer, minimum: 0, default: 1}
                branches:
                  type: array
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [name]
                  items: {type: object, required: [name], properties: {name: {type: string}, length: {type: integer}}}
                free:
                  type: object
                  x-kubernetes-preserve-unknown-fields: true
                  properties: {known: {type: object, properties: {size: {type: integer}}}}
                inner:
                  type: object
                  x-kubernetes-embedded-resource: true
                  properties: {data: {type: object, additionalProperties: {type: string}}}
