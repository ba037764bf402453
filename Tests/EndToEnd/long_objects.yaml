# What long_objects.py needs besides the schema and extremes.yaml. NAME is the name of the object.
# In the elements of a list or a map, # is the element's number, <#> the same as an integer, and <IP> a distinct address.

# By kind, or kind/variant. The settings are those of extremes.yaml, and `values` that replace the ones below.
# An object that always `exists` is replaced and restored.
bases:
  Pod:
    path: &pods /api/v1/namespaces/default/pods
    <<: &template
      metadata: {labels: {app: NAME}}
      spec: &pod
        containers: [{name: a1, image: c}]
        volumes: [{name: a1}]
  Pod/claims:
    path: *pods
    only: volumeDevices|spec.volumes$
    spec: {containers: [{name: a1, image: c}]}
    values:
      Volume: {name: d#, ephemeral: {volumeClaimTemplate: {spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}}}
  Pod/blocked:
    path: *pods
    only: spec.(containers|initContainers|volumes|containers.0.(env|envFrom|volumeMounts))$
    metadata: {annotations: {simulated.martlet.dev/strict: "true"}}
    spec: {<<: *pod, containers: [{name: a1, image: c, envFrom: [{configMapRef: {name: missing}}]}]}
  Deployment:
    path: /apis/apps/v1/namespaces/default/deployments
    spec: &workload {selector: {matchLabels: {app: NAME}}, template: *template}
  ReplicaSet: {path: /apis/apps/v1/namespaces/default/replicasets, spec: *workload}
  StatefulSet: {path: /apis/apps/v1/namespaces/default/statefulsets, spec: *workload}
  DaemonSet: {path: /apis/apps/v1/namespaces/default/daemonsets, spec: *workload}
  Job:
    path: &jobs /apis/batch/v1/namespaces/default/jobs
    spec:
      completionMode: Indexed
      completions: 100000
      # A pod that ends would be replaced during whichever step is measured then.
      template: {metadata: {annotations: {simulated.martlet.dev/run-duration: 1h}}, spec: &once {<<: *pod, restartPolicy: Never}}
  Job/succeeding:
    path: *jobs
    only: ontainers$|conditions$
    spec: {template: {metadata: {annotations: {simulated.martlet.dev/run-duration: 0s}}, spec: *once}}
  Job/failing:
    path: *jobs
    only: ontainers$|conditions$|podFailurePolicy.rules$
    spec:
      backoffLimit: 0
      template: {metadata: {annotations: {simulated.martlet.dev/run-duration: 0s, simulated.martlet.dev/exit-code: "1"}}, spec: *once}
  PodTemplate: {path: /api/v1/namespaces/default/podtemplates, template: *template}
  ConfigMap:
    path: /api/v1/namespaces/default/configmaps
    then: {path: *pods, metadata: {name: NAME-user}, spec: {containers: [{name: a, image: c, envFrom: [{configMapRef: {name: NAME}}]}]}}
  Secret: {path: /api/v1/namespaces/default/secrets}
  ServiceAccount: {path: /api/v1/namespaces/default/serviceaccounts, then: {path: *pods, spec: {<<: *pod, serviceAccountName: NAME}}}
  Namespace: {path: /api/v1/namespaces}
  LimitRange: {path: /api/v1/namespaces/default/limitranges, then: &user {path: *pods, metadata: {name: NAME-user}, spec: *pod}}
  ResourceQuota: {path: /api/v1/namespaces/default/resourcequotas, then: *user}
  Service: {path: /api/v1/namespaces/default/services, spec: {selector: {app: NAME}, ports: [{name: a1, port: 1}]}, then: {<<: *user, metadata: {name: NAME-user, labels: {app: NAME}}}}
  Service/balancer: {path: /api/v1/namespaces/default/services, only: loadBalancer, spec: {type: LoadBalancer, ports: [{port: 1}]}}
  Endpoints: {path: /api/v1/namespaces/default/endpoints, then: {path: /api/v1/namespaces/default/services, spec: {ports: [{port: 1}]}}}
  PersistentVolume/csi:
    path: /api/v1/persistentvolumes
    spec: {accessModes: [ReadWriteOnce], capacity: {storage: 1Gi}, csi: {driver: a, volumeHandle: a}}
  StorageClass: {path: /apis/storage.k8s.io/v1/storageclasses, provisioner: a}
  VolumeAttributesClass: {path: /apis/storage.k8s.io/v1/volumeattributesclasses, driverName: a, parameters: {a: b}}
  CSINode: {path: /apis/storage.k8s.io/v1/csinodes}
  IngressClass: {path: /apis/networking.k8s.io/v1/ingressclasses, spec: {controller: example.com/a}}
  IPAddress: {path: /apis/networking.k8s.io/v1/ipaddresses, name: 192.0.2.1, spec: {parentRef: {resource: a, name: a}}}
  DeviceClass: {path: /apis/resource.k8s.io/v1/deviceclasses}
  ResourceClaimTemplate:
    path: /apis/resource.k8s.io/v1/namespaces/default/resourceclaimtemplates
    spec: {spec: {}}
    then: {<<: *user, spec: {<<: *pod, resourceClaims: [{name: a, resourceClaimTemplateName: NAME}]}}
  Role: {path: /apis/rbac.authorization.k8s.io/v1/namespaces/default/roles}
  ClusterRole: {path: /apis/rbac.authorization.k8s.io/v1/clusterroles}
  RoleBinding: {path: /apis/rbac.authorization.k8s.io/v1/namespaces/default/rolebindings, roleRef: &view {kind: ClusterRole, name: view}}
  ClusterRoleBinding: {path: /apis/rbac.authorization.k8s.io/v1/clusterrolebindings, roleRef: *view}
  ValidatingAdmissionPolicyBinding:
    path: /apis/admissionregistration.k8s.io/v1/validatingadmissionpolicybindings
    spec: {policyName: a, validationActions: [Deny]}
  MutatingAdmissionPolicy:
    path: /apis/admissionregistration.k8s.io/v1/mutatingadmissionpolicies
    spec:
      matchConstraints: {resourceRules: [&rule {operations: [CREATE], apiGroups: [a#], apiVersions: [v1], resources: [a#]}]}
      reinvocationPolicy: Never
      mutations: [&mutation {patchType: JSONPatch, jsonPatch: {expression: "[JSONPatch{op: 'remove', path: '/a'}]"}}]
  MutatingAdmissionPolicyBinding: {path: /apis/admissionregistration.k8s.io/v1/mutatingadmissionpolicybindings, spec: {policyName: a}}
  SubjectAccessReview: {path: /apis/authorization.k8s.io/v1/subjectaccessreviews, name: "", spec: {user: a, resourceAttributes: {verb: get}}}
  TokenReview: {path: /apis/authentication.k8s.io/v1/tokenreviews, spec: {token: a}}
  SchedulingPolicy: {path: /apis/scheduling.martlet.dev/v1/schedulingpolicies, name: default, exists: true, only: ":s"}
  Lake: {path: /apis/example.com/v1/namespaces/default/lakes}

# Exist during the whole run.
surroundings:
- - /api/v1/namespaces/default/resourcequotas
  - {metadata: {name: all}, spec: {hard: {pods: 20, persistentvolumeclaims: 10, count/resourceclaims.resource.k8s.io: 20, count/endpointslices.discovery.k8s.io: 10}}}
- [/apis/resource.k8s.io/v1/deviceclasses, {metadata: {name: gpu}, spec: {extendedResourceName: example.com/gpu}}]
- - /apis/apps/v1/namespaces/default/deployments
  - {metadata: {name: first}, spec: {selector: {matchLabels: {app: first}}, template: {metadata: {labels: {app: first}}, spec: *pod}}}
- - /apis/apiextensions.k8s.io/v1/customresourcedefinitions
  - metadata: {name: lakes.example.com}
    spec:
      group: example.com
      scope: Namespaced
      names: {plural: lakes, kind: Lake}
      versions:
      - name: v1
        served: true
        storage: true
        subresources: {status: {}}
        schema:
          openAPIV3Schema:
            type: object
            properties:
              spec: &lake
                type: object
                properties:
                  text: &text {type: string, pattern: "^[a-z0-9]*$"}
                  atomic: {type: array, items: *text}
                  set: {type: array, items: *text, x-kubernetes-list-type: set}
                  keyed:
                    type: array
                    items: {type: object, required: [name], properties: {name: *text, depth: {type: integer, default: 1}}}
                    x-kubernetes-list-type: map
                    x-kubernetes-list-map-keys: [name]
                  checked: {type: array, maxItems: 100000, items: {type: integer}, x-kubernetes-list-type: set, x-kubernetes-validations: [{rule: self == oldSelf}]}
                  map: {type: object, additionalProperties: *text}
                  free: {type: object, x-kubernetes-preserve-unknown-fields: true}
              status: *lake

# By type or declaration: a valid value, where the required fields of the schema do not make one.
values:
  Time: &time "2026-01-01T00:00:00Z"
  MicroTime: "2026-01-01T00:00:00.000000Z"
  Duration: 1s
  Quantity: "1"
  IntOrString: 1
  RawExtension: &free {a#: b}
  Lake.spec.free: *free
  Lake.status.free: *free
  JSON: a#
  FieldsV1: {"f:a#": {}}
  ObjectMeta: {}
  ObjectMeta.finalizers: &qualified [example.com/a#]
  NamespaceSpec.finalizers: *qualified
  OwnerReference: {apiVersion: v1, kind: ConfigMap, name: a#, uid: a#}
  ManagedFieldsEntry: {manager: a#, operation: Apply, apiVersion: v1, fieldsType: FieldsV1, fieldsV1: {"f:metadata": {"f:labels": {"f:a#": {}}}}}
  LabelSelectorRequirement: &requirement {key: a#, operator: NotIn, values: [b]}
  NodeSelectorRequirement: *requirement
  FieldSelectorRequirement: *requirement
  NodeSelectorTerm: &term {matchExpressions: [*requirement]}
  NodeSelectorTerm.matchFields: [{key: metadata.name, operator: NotIn, values: [a#]}]
  PreferredSchedulingTerm: {weight: 1, preference: *term}
  PodAffinityTerm: &affinity {topologyKey: kubernetes.io/hostname, labelSelector: {matchExpressions: [{<<: *requirement, key: b#}]}}
  WeightedPodAffinityTerm: {weight: 1, podAffinityTerm: *affinity}
  TopologySpreadConstraint: {maxSkew: 1, topologyKey: a#, whenUnsatisfiable: ScheduleAnyway, labelSelector: {}}
  Toleration: {key: a#, operator: Exists, effect: NoExecute}
  Taint: {key: a#, effect: NoExecute}
  Container: {name: a#, image: c#}
  PodSpec.initContainers: [{name: i#, image: c, restartPolicy: Always}]
  EphemeralContainer: {name: e#, image: c}
  ContainerStatus: {name: a#, image: c}
  ContainerPort: {name: a#, containerPort: <#>, hostPort: <#>}
  EnvVar: {name: a#}
  EnvFromSource: {prefix: a#}
  Container.envFrom: &sources [{prefix: a#, configMapRef: {name: NAME, optional: true}}]
  EphemeralContainer.envFrom: *sources
  Volume: {name: a#}
  VolumeMount: {name: a#, mountPath: /a#}
  VolumeDevice: {name: d#, devicePath: /d#}
  KeyToPath: {key: a#, path: a#}
  ConfigMapVolumeSource: &source {name: NAME, optional: true}
  ConfigMapProjection: *source
  DownwardAPIVolumeFile: {path: a#, fieldRef: {fieldPath: metadata.name}}
  PodResourceClaim: {name: a#, resourceClaimTemplateName: NAME}
  HostAlias: &ip {ip: <IP>}
  PersistentVolumeClaim: {metadata: {name: c#}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}
  Condition: &condition {type: A#, status: "True", reason: A, lastTransitionTime: *time}
  APIServiceCondition: *condition
  CertificateSigningRequestCondition: *condition
  CustomResourceDefinitionCondition: *condition
  DaemonSetCondition: *condition
  DeploymentCondition: *condition
  FlowSchemaCondition: *condition
  JobCondition: *condition
  PodCondition: *condition
  PriorityLevelConfigurationCondition: *condition
  ReplicaSetCondition: *condition
  StatefulSetCondition: *condition
  PodReadinessGate: {conditionType: A#}
  ServicePort: {name: a#, port: <#>, targetPort: a#}
  ServiceSpec.externalIPs: &ips [<IP>]
  ServiceSpec.loadBalancerSourceRanges: &ranges [<IP>/32]
  LoadBalancerIngress: *ip
  EndpointAddress: *ip
  EndpointSubset: {addresses: [*ip], ports: [{name: a#, port: <#>}]}
  Endpoint.addresses: *ips
  IPBlock: {cidr: 198.18.0.0/15}
  IPBlock.except: *ranges
  LimitRangeItem: {type: example.com/a#}
  PolicyRule: {verbs: [a#], apiGroups: [a#], resources: [a#]}
  RuleWithOperations: *rule
  NamedRuleWithOperations: *rule
  Mutation: *mutation
  MutatingWebhook: &webhook {name: a#.example.com, sideEffects: None, admissionReviewVersions: [v1], clientConfig: {service: {name: a, namespace: a}}}
  ValidatingWebhook: *webhook
  Validation: {expression: "# > 0"}
  Variable: &expression {name: a#, expression: "# > 0"}
  MatchCondition: *expression
  ValidationRule: {rule: "# > 0"}
  JSONSchemaProps: {type: string}
  CustomResourceDefinitionVersion: {name: v#, served: true, storage: false, schema: {openAPIV3Schema: {type: object}}}
  CSINodeDriver: {name: a#, nodeID: a}
  JSONSchemaProps.allOf: &alternatives [{required: [a#]}]
  JSONSchemaProps.anyOf: *alternatives
  JSONSchemaProps.oneOf: *alternatives
  AuditAnnotation: {key: a#, valueExpression: "'a'"}
  RuleWithOperations.operations: [CREATE]
  NamedRuleWithOperations.operations: [CREATE]
  Subject: {kind: User, name: a#}
  ResourceStatus: {name: "claim:a#"}
  ResourceHealth: {resourceID: a#, health: Healthy}
  ScopedResourceSelectorRequirement: {scopeName: PriorityClass, operator: NotIn, values: [a#]}
  TopologySelectorTerm: {matchLabelExpressions: [{key: a#, values: [a]}]}
  MetricSpec: {type: Resource, resource: {name: a#, target: {type: Utilization, averageUtilization: 50}}}
  CSIDriverSpec.volumeLifecycleModes: [Persistent]
  HTTPIngressPath: {path: /a#, pathType: Prefix, backend: {service: {name: a, port: {number: 1}}}}
  NetworkPolicyEgressRule.to: [{podSelector: {}}]
  NetworkPolicyIngressRule.from: [{ipBlock: {cidr: 198.18.0.0/15}}]
  Device: {name: a#}
  DeviceSelector: {cel: {expression: "# > 0"}}
  PolicyRulesWithSubjects:
    subjects: &users [{kind: User, user: {name: a#}}]
    nonResourceRules: [&urls {verbs: [get], nonResourceURLs: [/a#]}]
  PolicyRulesWithSubjects.subjects: *users
  NonResourcePolicyRule: *urls
  NonResourcePolicyRule.nonResourceURLs: [/a#]
  NonResourcePolicyRule.verbs: [get]
  ResourcePolicyRule: {verbs: [get], apiGroups: [a#], resources: [a#], clusterScope: true}
  ResourcePolicyRule.verbs: [get]

# By declaration or field name: the start of a long string, the part that is repeated, and the end. The default repeats "a".
strings:
  Quantity: ["0.", "1", ""]
  subPathExpr: ["", $(a1), ""]
  EnvVar.value: ["", $(a1), ""]
  mountPath: &path [/, a/, a]
  path: *path
  schedule: ["", "1,", "1 * * * *"]
  expression: &cel ["[", "1,               ", "1].size() > 0"]
  rule: *cel
  jsonPath: ["", .a, ""]
  completedIndexes: &indexes ["", "#0,", "9999999"]
  failedIndexes: *indexes
  succeededIndexes: *indexes

# By declaration: the fields that must be as long for it to be valid, or to have an effect.
companions:
  Container.volumeDevices: [PodSpec.volumes]
  Container.volumeMounts: [PodSpec.volumes]
  EphemeralContainer.volumeMounts: [PodSpec.volumes]
  ResourceRequirements.claims: [PodSpec.resourceClaims]
  ResourceRequirements.requests: [ResourceRequirements.limits]
  PodStatus.resourceClaimStatuses: [PodSpec.resourceClaims]
  PodAffinityTerm.matchLabelKeys: [ObjectMeta.labels]
  PodAffinityTerm.mismatchLabelKeys: [ObjectMeta.labels]
  TopologySpreadConstraint.matchLabelKeys: [ObjectMeta.labels]

# Fields that the server combines, also of different objects. Every full run tests them together.
related:
- Pod:spec.containers.0.env.0.value+Pod:spec.containers.0.volumeMounts.0.subPathExpr
- ReplicationController:spec.selector+ReplicationController:spec.template.metadata.labels
- Pod:spec.containers.0.env+Pod:spec.containers.0.volumeMounts
- Pod:spec.containers.0.volumeMounts+Pod:spec.containers.0.volumeDevices
- Pod:spec.containers+Pod:spec.volumes
- Pod:spec.containers+Pod:spec.initContainers
- Pod:spec.containers+Pod:metadata.annotations
- Pod:spec.initContainers+Pod:spec.initContainers.0.resources.limits
- Pod:spec.containers+Pod:spec.containers.0.resources.limits
- Pod:spec.readinessGates+Pod:status.conditions
- Pod:metadata.labels+Pod:spec.topologySpreadConstraints
- ConfigMap:metadata.labels+ConfigMap:metadata.managedFields
- ConfigMap:data+Pod:spec.containers.0.envFrom
- ConfigMap:data+Pod:spec.volumes.0.configMap.items
- Service:spec.ports+Pod:spec.containers.0.ports
- Service:spec.selector+Pod:metadata.labels
- Endpoints:subsets.0.addresses+Endpoints:subsets.0.ports
- Node:spec.taints+Pod:spec.tolerations
- Node:spec.taints+DaemonSet:spec.template.spec.tolerations
- Node:metadata.labels+Pod:spec.nodeSelector
- LimitRange:spec.limits+Pod:spec.containers
- ResourceQuota:spec.hard+Pod:spec.containers.0.resources.limits
- PodDisruptionBudget:spec.selector.matchExpressions+Pod:metadata.labels
- ResourceClaimTemplate:spec.metadata.labels+Pod:spec.resourceClaims
- Deployment:spec.selector.matchLabels+Deployment:spec.template.metadata.labels
- StatefulSet:spec.volumeClaimTemplates+StatefulSet:spec.template.spec.volumes
- StatefulSet:spec.volumeClaimTemplates+StatefulSet:spec.selector.matchLabels+StatefulSet:spec.template.metadata.labels
- CustomResourceDefinition:spec.versions+CustomResourceDefinition:spec.names.shortNames
- CustomResourceDefinition:spec.versions+CustomResourceDefinition:spec.names.categories
- CustomResourceDefinition:spec.versions+CustomResourceDefinition:status.acceptedNames.shortNames
- Role:rules.0.verbs+Role:rules.0.resources+Role:rules.0.apiGroups

# Kubernetes responds to these with status 500 too.
errors with status 500:
- failed to create typed patch object
- resourceVersion should not be set on objects to be created
