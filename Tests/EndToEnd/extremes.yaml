# Valid objects, which extremes.py varies. The objects of a group share a server.
# Lists have two elements where their numbers are added.
bases:
  pods:
  - path: /api/v1/namespaces/default/pods
    kind: Pod
    spec:
      containers:
      - &container {name: a, image: c, livenessProbe: &tcp {tcpSocket: {port: 1}}, readinessProbe: *tcp, startupProbe: *tcp}
      - {<<: *container, name: b}
      initContainers: [{<<: *container, name: i, restartPolicy: Always}]
      tolerations: [{key: k, operator: Exists, effect: NoExecute}]
      topologySpreadConstraints:
      - {maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: DoNotSchedule, labelSelector: {}}
      - {maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: ScheduleAnyway, labelSelector: {}}
  - path: /api/v1/namespaces/default/pods
    kind: Pod
    only: '^spec.(c|initC)ontainers.*(grpc|restartPolicyRules|requests.example)'
    spec:
      containers: [&other {name: a, image: c, restartPolicy: Never, resources: {limits: {example.com/gpu: 1}}}]
      initContainers: [{<<: *other, name: i, restartPolicy: Always}]
  deployments:
  - path: /apis/apps/v1/namespaces/default/deployments
    kind: Deployment
    spec: &workload
      selector: {matchLabels: {app: NAME}}
      template: {metadata: {labels: {app: NAME}}, spec: {containers: [{name: a, image: c}]}}
  replica sets:
  - {path: /apis/apps/v1/namespaces/default/replicasets, kind: ReplicaSet, spec: *workload}
  - path: /api/v1/namespaces/default/replicationcontrollers
    kind: ReplicationController
    spec: {<<: *workload, selector: {app: NAME}}
  stateful sets:
  - {path: /apis/apps/v1/namespaces/default/statefulsets, kind: StatefulSet, spec: *workload}
  - {path: /apis/apps/v1/namespaces/default/controllerrevisions, kind: ControllerRevision, data: {a: b}}
  daemon sets:
  - {path: /apis/apps/v1/namespaces/default/daemonsets, kind: DaemonSet, spec: *workload}
  jobs:
  - path: /apis/batch/v1/namespaces/default/jobs
    kind: Job
    spec: &job {template: {spec: {restartPolicy: Never, containers: [{name: a, image: c}]}}}
  - path: /apis/batch/v1/namespaces/default/cronjobs
    kind: CronJob
    spec: {schedule: "* * * * *", jobTemplate: {spec: *job}}
  indexed jobs:
  - path: /apis/batch/v1/namespaces/default/jobs
    kind: Job
    spec: {<<: *job, completionMode: Indexed, completions: 2}
  autoscalers:
  - path: /apis/autoscaling/v2/namespaces/default/horizontalpodautoscalers
    kind: HorizontalPodAutoscaler
    spec: &scaled
      scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: first}
      maxReplicas: 2
      metrics: [{type: Resource, resource: {name: cpu, target: {type: Utilization, averageUtilization: 50}}}]
      behavior: {scaleUp: {policies: [{type: Percent, value: 1, periodSeconds: 1}]}}
  - path: /apis/autoscaling/v2/namespaces/default/horizontalpodautoscalers
    kind: HorizontalPodAutoscaler
    only: ^spec.metrics
    spec:
      <<: *scaled
      metrics: [{type: ContainerResource, containerResource: {name: cpu, container: a, target: {type: Utilization, averageUtilization: 50}}}]
  - path: /apis/autoscaling/v2/namespaces/default/horizontalpodautoscalers
    kind: HorizontalPodAutoscaler
    only: ^spec.metrics
    spec:
      <<: *scaled
      metrics: [{type: External, external: &metric {metric: {name: a}, target: {type: AverageValue, averageValue: 1}}}]
  - path: /apis/autoscaling/v2/namespaces/default/horizontalpodautoscalers
    kind: HorizontalPodAutoscaler
    only: ^spec.metrics
    spec:
      <<: *scaled
      metrics: [{type: Pods, pods: *metric}]
  - path: /apis/autoscaling/v2/namespaces/default/horizontalpodautoscalers
    kind: HorizontalPodAutoscaler
    only: ^spec.metrics
    spec:
      <<: *scaled
      metrics: [{type: Object, object: {<<: *metric, describedObject: {kind: Service, name: a}}}]
  - path: /apis/autoscaling/v1/namespaces/default/horizontalpodautoscalers
    kind: HorizontalPodAutoscaler
    spec: {scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: first}, maxReplicas: 2}
  limits:
  - path: /apis/policy/v1/namespaces/default/poddisruptionbudgets
    kind: PodDisruptionBudget
    spec: {selector: {}}
  - {path: /api/v1/namespaces/default/resourcequotas, kind: ResourceQuota, spec: {scopes: [Terminating]}}
  - path: /api/v1/namespaces/kube-public/limitranges
    kind: LimitRange
    spec: {limits: [{type: Container}, {type: Pod}]}
    then: {path: "/api/v1/namespaces/kube-public/pods?dryRun=All", spec: &small {containers: [{name: a, image: c}, {name: b, image: c}]}}
    alone: true
  - {path: /apis/scheduling.k8s.io/v1/priorityclasses, kind: PriorityClass}
  - path: /apis/node.k8s.io/v1/runtimeclasses
    kind: RuntimeClass
    handler: a
    then: {path: /api/v1/namespaces/default/pods, spec: {<<: *small, runtimeClassName: NAME}}
  - path: /apis/scheduling.k8s.io/v1alpha2/namespaces/default/podgroups
    kind: PodGroup
    spec: &gang {schedulingPolicy: {gang: {minCount: 1}}}
    then: {path: /api/v1/namespaces/default/pods, spec: {<<: *small, schedulingGroup: {podGroupName: NAME}}}
  - path: /apis/scheduling.k8s.io/v1alpha2/namespaces/default/workloads
    kind: Workload
    spec: {podGroupTemplates: [{<<: *gang, name: a}]}
  - {path: /apis/scheduling.martlet.dev/v1/schedulingpolicies, kind: SchedulingPolicy, name: default, spec: {strategy: spread, shadow: bin-packing}}
  volumes:
  - path: /api/v1/namespaces/default/persistentvolumeclaims
    kind: PersistentVolumeClaim
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
  - path: /api/v1/persistentvolumes
    kind: PersistentVolume
    spec: {<<: &volume {accessModes: [ReadWriteOnce], capacity: {storage: 1Gi}}, hostPath: {path: /a}}
  - {path: /api/v1/persistentvolumes, kind: PersistentVolume, only: awsElasticBlockStore, spec: {<<: *volume, awsElasticBlockStore: {volumeID: a}}}
  - {path: /api/v1/persistentvolumes, kind: PersistentVolume, only: fc, spec: {<<: *volume, fc: {wwids: [a]}}}
  - {path: /api/v1/persistentvolumes, kind: PersistentVolume, only: gcePersistentDisk, spec: {<<: *volume, gcePersistentDisk: {pdName: a}}}
  - {path: /api/v1/persistentvolumes, kind: PersistentVolume, only: iscsi, spec: {<<: *volume, iscsi: {targetPortal: a, iqn: "iqn.2026-01.com.example:a"}}}
  - {path: /apis/storage.k8s.io/v1/csidrivers, kind: CSIDriver}
  - {path: /apis/storage.k8s.io/v1/csinodes, kind: CSINode, name: node-2}
  - {path: /apis/storage.k8s.io/v1/namespaces/default/csistoragecapacities, kind: CSIStorageCapacity, storageClassName: standard}
  - path: /apis/storage.k8s.io/v1/volumeattachments
    kind: VolumeAttachment
    spec: {attacher: a, nodeName: node-1, source: {inlineVolumeSpec: {accessModes: [ReadWriteOnce], csi: {driver: a, volumeHandle: a}}}}
  nodes:
  - path: /api/v1/nodes
    kind: Node
    status: {capacity: {cpu: "1", pods: "9"}, conditions: [{type: Ready, status: "True"}]}
  - {path: /apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases, kind: Lease, spec: {holderIdentity: a}}
  devices:
  - path: /apis/resource.k8s.io/v1/namespaces/default/resourceclaims
    kind: ResourceClaim
    spec:
      devices:
        requests:
        - {name: a, exactly: {deviceClassName: gpu}}
        - {name: b, exactly: {deviceClassName: gpu}}
    then: {path: /api/v1/namespaces/default/pods, spec: {<<: *small, resourceClaims: [{name: c, resourceClaimName: NAME}]}}
  - path: /apis/resource.k8s.io/v1/namespaces/default/resourceclaims
    kind: ResourceClaim
    spec:
      devices:
        requests:
        - {name: a, firstAvailable: [{name: a, deviceClassName: gpu}]}
        - {name: b, firstAvailable: [{name: a, deviceClassName: gpu}, {name: b, deviceClassName: gpu}]}
    then: {path: /api/v1/namespaces/default/pods, spec: {<<: *small, resourceClaims: [{name: c, resourceClaimName: NAME}]}}
  - path: /apis/resource.k8s.io/v1/namespaces/default/resourceclaims
    kind: ResourceClaim
    only: ^status.devices
    spec: {devices: {requests: [{name: a, exactly: {deviceClassName: gpu}}]}}
    status: {allocation: {devices: {results: [{request: a, driver: a.example.com, pool: a, device: a}]}}}
  - path: /apis/resource.k8s.io/v1/resourceslices
    kind: ResourceSlice
    spec:
      driver: a.example.com
      nodeName: node-1
      pool: {name: NAME, resourceSliceCount: 1}
      devices: [{name: a, allowMultipleAllocations: true}]
    then: {path: /api/v1/namespaces/default/pods, spec: {containers: [{name: a, image: c, resources: {limits: {example.com/gpu: 2}}}]}}
  - path: /apis/resource.k8s.io/v1/resourceslices
    kind: ResourceSlice
    spec: {driver: a.example.com, nodeName: node-1, pool: {name: NAME, resourceSliceCount: 1}, sharedCounters: [{name: a, counters: {a: {value: 1}}}]}
  networks:
  - {path: /api/v1/namespaces/default/services, kind: Service, spec: {type: NodePort, sessionAffinity: ClientIP, selector: {app: first}, ports: [{port: 1}]}}
  - {path: /api/v1/namespaces/default/services, kind: Service, only: loadBalancer, spec: {type: LoadBalancer, ports: [{port: 1}]}}
  - {path: /api/v1/namespaces/default/endpoints, kind: Endpoints}
  - {path: /apis/discovery.k8s.io/v1/namespaces/default/endpointslices, kind: EndpointSlice, addressType: IPv4}
  - {path: /apis/networking.k8s.io/v1/namespaces/default/ingresses, kind: Ingress, spec: {defaultBackend: {service: {name: a, port: {number: 1}}}}}
  - {path: /apis/networking.k8s.io/v1/namespaces/default/networkpolicies, kind: NetworkPolicy}
  - {path: /apis/networking.k8s.io/v1/servicecidrs, kind: ServiceCIDR, spec: {cidrs: [10.200.0.0/24]}}
  server:
  - {path: /api/v1/namespaces/default/events, kind: Event, involvedObject: {namespace: default}, action: A, reason: A, reportingComponent: a/b, reportingInstance: a}
  - path: /apis/events.k8s.io/v1/namespaces/default/events
    kind: Event
    eventTime: "2026-01-01T00:00:00.000000Z"
    regarding: {namespace: default}
    type: Normal
    action: A
    reason: A
    reportingController: a/b
    reportingInstance: a
  - {path: /apis/admissionregistration.k8s.io/v1/mutatingwebhookconfigurations, kind: MutatingWebhookConfiguration}
  - {path: /apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations, kind: ValidatingWebhookConfiguration}
  - path: /apis/admissionregistration.k8s.io/v1/validatingadmissionpolicies
    kind: ValidatingAdmissionPolicy
    spec:
      matchConstraints: {resourceRules: [{operations: [CREATE], apiGroups: [a], apiVersions: [v1], resources: [a]}]}
      validations: [{expression: "true"}]
  - path: /apis/apiextensions.k8s.io/v1/customresourcedefinitions
    kind: CustomResourceDefinition
    name: ponds.NAME.example.com
    spec:
      group: NAME.example.com
      scope: Cluster
      names: {plural: ponds, kind: Pond}
      versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-validations: [{rule: "true"}]}}}]
  - path: /apis/apiregistration.k8s.io/v1/apiservices
    kind: APIService
    name: v1.NAME.example.org
    spec: {group: NAME.example.org, version: v1, groupPriorityMinimum: 1, versionPriority: 1}
  - path: /apis/certificates.k8s.io/v1/certificatesigningrequests
    kind: CertificateSigningRequest
    spec: {signerName: kubernetes.io/kube-apiserver-client, usages: [client auth], request: REQUEST}
  - {path: /apis/flowcontrol.apiserver.k8s.io/v1/flowschemas, kind: FlowSchema, spec: {priorityLevelConfiguration: {name: catch-all}}}
  - path: /apis/flowcontrol.apiserver.k8s.io/v1/prioritylevelconfigurations
    kind: PriorityLevelConfiguration
    spec: {type: Limited, limited: {limitResponse: {type: Queue, queuing: {}}}}
  - {path: /apis/flowcontrol.apiserver.k8s.io/v1/prioritylevelconfigurations, kind: PriorityLevelConfiguration, name: exempt, spec: {type: Exempt}}
  - {path: /apis/storagemigration.k8s.io/v1beta1/storageversionmigrations, kind: StorageVersionMigration, spec: {resource: {resource: secrets}}}

# By the name of a type: what a value needs to be valid. Used where a base lacks the value.
skeletons:
  APIServiceCondition: {type: Available, status: "True"}
  AWSElasticBlockStoreVolumeSource: {volumeID: a}
  AllocatedDeviceStatus: {driver: a.example.com, pool: a, device: a}
  AllocationResult: {devices: {results: [{request: a, driver: a.example.com, pool: a, device: a}]}}
  CSINodeDriver: {name: a, nodeID: a}
  CapacityRequestPolicy: {default: 1}
  CapacityRequestPolicyRange: {min: 1}
  CertificateSigningRequestCondition: {type: A, status: "True"}
  Condition: &condition {type: A, status: "True", reason: A, lastTransitionTime: "2026-01-01T00:00:00Z"}
  ConfigMapProjection: &named {name: a}
  ConfigMapVolumeSource: *named
  ContainerPort: {containerPort: 1}
  ContainerRestartRule: {action: Restart, exitCodes: {operator: In}}
  ContainerStatus: {name: a, image: c}
  CustomResourceColumnDefinition: {name: a, type: string, jsonPath: .a}
  CustomResourceConversion: {strategy: Webhook, webhook: {conversionReviewVersions: [v1]}}
  CustomResourceDefinitionCondition: *condition
  DaemonSetCondition: *condition
  DeploymentCondition: *condition
  Device: *named
  DeviceCounterConsumption: {counterSet: a}
  DeviceTaint: {key: a, effect: NoExecute}
  DeviceToleration: &toleration {key: a, operator: Exists, effect: NoExecute}
  DownwardAPIVolumeFile: {path: a, resourceFieldRef: {containerName: a, resource: limits.cpu}}
  EndpointSubset: {addresses: [{ip: 192.0.2.1}]}
  EnvVar: *named
  EphemeralContainer: {name: e, image: c}
  EventSeries: {count: 2, lastObservedTime: "2026-01-01T00:00:00.000000Z"}
  FCVolumeSource: {wwids: [a]}
  FlowSchemaCondition: *condition
  GCEPersistentDiskVolumeSource: {pdName: a}
  HPAScalingPolicy: {type: Percent, value: 1, periodSeconds: 1}
  HTTPIngressPath: {path: /, pathType: Prefix}
  ISCSIVolumeSource: {targetPortal: a, iqn: "iqn.2026-01.com.example:a"}
  IngressPortStatus: {protocol: TCP}
  IngressServiceBackend: *named
  JobCondition: *condition
  KeyToPath: {key: a, path: a}
  MutatingWebhook: &webhook {name: a.example.com, sideEffects: None, admissionReviewVersions: [v1], clientConfig: {service: {name: a, namespace: a}}}
  NetworkPolicyPort: {port: 1}
  PersistentVolumeClaim: {metadata: *named, spec: &claim {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}
  PersistentVolumeClaimTemplate: {spec: *claim}
  PodCondition: *condition
  PodFailurePolicyRule: {action: FailJob, onExitCodes: {operator: In}}
  PodMove: {namespace: default, name: a, uid: a, from: a, to: b}
  PreferredSchedulingTerm: {preference: {matchExpressions: [{key: kubernetes.io/hostname, operator: Exists}]}}
  PriorityLevelConfigurationCondition: *condition
  ReplicaSetCondition: *condition
  ResourceFieldSelector: {resource: limits.cpu}
  SecretProjection: *named
  SecretVolumeSource: {secretName: a}
  ServiceAccountTokenProjection: {path: a}
  ServiceReference: {name: a, namespace: a}
  StatefulSetCondition: *condition
  Taint: {key: a, effect: NoExecute}
  Toleration: *toleration
  ValidatingWebhook: *webhook
  Volume: {name: v}
  WeightedPodAffinityTerm: {podAffinityTerm: {topologyKey: kubernetes.io/hostname, labelSelector: {}}}

never stored:
- Event deprecated
- HorizontalPodAutoscaler spec.targetCPU
- Pod spec.ephemeralContainers.\*.(lifecycle|\w+Probe|ports|resources|restartPolicyRules)
- ResourceSlice spec.devices.\*.attributes.a.ints  # DRAListTypeAttributes cannot be enabled.
- VolumeAttachment spec.source.inlineVolumeSpec
