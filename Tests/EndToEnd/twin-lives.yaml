# What test_twin_watches.py does with each kind, by the path of its collection. NS is the namespace's path.
#
#   object  a valid object, unless twin-objects.yaml has one
#   change  a merge patch of more than the metadata
#   status  a merge patch of the status
#   fields  field selectors that the object matches only after these patches
#   views   collections that show the same objects in another version
/api/v1/NS/configmaps: {object: {data: {a: b}}, change: {data: {a: c}}}
/api/v1/NS/endpoints:
  object: {subsets: [{addresses: [{ip: 192.0.2.1}], ports: [{port: 80}]}]}
  change: {subsets: null}
/api/v1/NS/events:
  object: {involvedObject: {kind: Pod, namespace: default, name: a}, reason: Started, type: Normal, count: 1}
  change: {count: 2, reason: Stopped}
  fields: [reason=Stopped]
  views: [/apis/events.k8s.io/v1/NS/events]
/api/v1/NS/limitranges:
  object: {spec: {limits: [{type: Container, max: {cpu: "9"}}]}}
  change: {spec: {limits: [{type: Container, max: {cpu: "8"}}]}}
/api/v1/namespaces:
  object: {}
  status: {conditions: &conditions [{type: Tested, status: "True", reason: Done, message: a, lastTransitionTime: &time "2026-01-01T00:00:00Z"}]}
/api/v1/nodes:
  object: {spec: {podCIDR: 10.1.0.0/24}}
  change: {spec: {unschedulable: true}}
  status: {conditions: *conditions, capacity: {cpu: "1"}}
  fields: [spec.unschedulable=true]
/api/v1/NS/persistentvolumeclaims: {change: {spec: {volumeName: a}}, status: {phase: Bound}}
/api/v1/persistentvolumes:
  object: {spec: {accessModes: [ReadWriteOnce], capacity: {storage: 1Gi}, csi: {driver: a, volumeHandle: a}}}
  change: {spec: {capacity: {storage: 2Gi}}}
  status: {phase: Available}
/api/v1/NS/pods:
  change: {spec: {activeDeadlineSeconds: 100}}
  status: {phase: Running}
  fields: [status.phase=Running, spec.nodeName=a]
/api/v1/NS/podtemplates:
  object: {template: &template {metadata: {labels: {a: b}}, spec: {containers: [{name: a, image: a}]}}}
  change: {template: &other {spec: {hostname: a}}}
/api/v1/NS/replicationcontrollers:
  object: {spec: {template: *template}}
  change: {spec: {template: *other}}
  status: {replicas: 1}
  fields: [status.replicas=1]
/api/v1/NS/resourcequotas: {change: {spec: {hard: {pods: "9"}}}, status: {hard: {pods: "9"}, used: {pods: "0"}}}
/api/v1/NS/secrets: {change: {stringData: {a: b}}}
/api/v1/NS/serviceaccounts: {change: {automountServiceAccountToken: true}}
/api/v1/NS/services:
  object: {spec: {ports: [{port: 80}]}}
  change: {spec: {type: NodePort}}
  status: {conditions: *conditions}
  fields: [spec.type=NodePort]
/apis/admissionregistration.k8s.io/v1/mutatingadmissionpolicies:
  object:
    spec:
      matchConstraints: &nothing {resourceRules: [{apiGroups: [none.example.com], apiVersions: [v1], operations: [CREATE], resources: [a]}]}
      reinvocationPolicy: Never
      mutations: [{patchType: JSONPatch, jsonPatch: {expression: "[JSONPatch{op: 'remove', path: '/a'}]"}}]
  change: {spec: {failurePolicy: Ignore}}
/apis/admissionregistration.k8s.io/v1/mutatingadmissionpolicybindings:
  object: {spec: {policyName: a}}
  change: {spec: {policyName: b}}
/apis/admissionregistration.k8s.io/v1/mutatingwebhookconfigurations:
  object: {webhooks: [{name: a.example.com, admissionReviewVersions: [v1], sideEffects: None, clientConfig: {service: {namespace: a, name: a}}}]}
  change: {webhooks: null}
/apis/admissionregistration.k8s.io/v1/validatingadmissionpolicies:
  object: {spec: {matchConstraints: *nothing, validations: [{expression: "true"}]}}
  change: {spec: {failurePolicy: Ignore}}
  status: {conditions: *conditions}
/apis/admissionregistration.k8s.io/v1/validatingadmissionpolicybindings:
  object: {spec: {policyName: a, validationActions: [Warn]}}
  change: {spec: {policyName: b}}
/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations: {change: {webhooks: null}}
/apis/apiextensions.k8s.io/v1/customresourcedefinitions:
  object:
    spec:
      scope: Namespaced
      names: {plural: bushes, kind: Bush}
      versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]
  change: {spec: {names: {shortNames: [b]}}}
  status: {storedVersions: [v1]}
/apis/apiregistration.k8s.io/v1/apiservices:
  object: {spec: {version: v1, groupPriorityMinimum: 100, versionPriority: 1}}
  change: {spec: {versionPriority: 2}}
  status: {}
/apis/apps/v1/NS/controllerrevisions: {object: {revision: 1, data: {a: b}}, change: {revision: 2}}
/apis/apps/v1/NS/daemonsets: {change: {spec: {template: *other}}, status: {numberReady: 1}}
/apis/apps/v1/NS/deployments: {change: {spec: {template: *other}}, status: {replicas: 1}}
/apis/apps/v1/NS/replicasets:
  object: &workload {spec: {selector: {matchLabels: {a: b}}, template: *template}}
  change: {spec: {template: *other}}
  status: {replicas: 1}
/apis/apps/v1/NS/statefulsets: {object: *workload, change: {spec: {template: *other}}, status: {replicas: 1}}
/apis/autoscaling/v1/NS/horizontalpodautoscalers:
  object: {spec: {scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: a}, maxReplicas: 3, targetCPUUtilizationPercentage: 50}}
  change: {spec: {maxReplicas: 4}}
  status: {desiredReplicas: 1}
  views: [/apis/autoscaling/v2/NS/horizontalpodautoscalers]
/apis/autoscaling/v2/NS/horizontalpodautoscalers:
  change: {spec: {maxReplicas: 4}}
  status: {desiredReplicas: 1}
  views: [/apis/autoscaling/v1/NS/horizontalpodautoscalers]
/apis/batch/v1/NS/cronjobs:
  object: {spec: {schedule: "0 0 * * *", jobTemplate: {spec: {template: {spec: {restartPolicy: Never, containers: [{name: a, image: a}]}}}}}}
  change: {spec: {suspend: true}}
  status: {lastScheduleTime: *time}
/apis/batch/v1/NS/jobs:
  change: {spec: {parallelism: 2}}
  status: {succeeded: 1, completedIndexes: "1", startTime: *time}
  fields: [status.successful=1]
/apis/certificates.k8s.io/v1/certificatesigningrequests:
  object: {spec: {signerName: example.com/a, usages: [client auth]}}
  status: {}
/apis/coordination.k8s.io/v1/NS/leases: {object: {spec: {holderIdentity: a}}, change: {spec: {holderIdentity: b}}}
/apis/discovery.k8s.io/v1/NS/endpointslices: {change: {ports: [{name: b, port: 81}]}}
/apis/events.k8s.io/v1/NS/events:
  object:
    eventTime: &microtime "2026-01-01T00:00:00.000000Z"
    regarding: {kind: Pod, namespace: default, name: a}
    reportingController: example.com/a
    reportingInstance: a
    action: Start
    reason: Started
    type: Normal
  change: {series: {count: 2, lastObservedTime: *microtime}}
  views: [/api/v1/NS/events]
/apis/example.com/v1/NS/trees:
  change: {spec: {height: 4}}
  status: {height: 1}
  fields: [spec.height=5]
  views: [/apis/example.com/v2/NS/trees]
/apis/flowcontrol.apiserver.k8s.io/v1/flowschemas:
  object: {spec: {priorityLevelConfiguration: {name: missing}}}
  change: {spec: {priorityLevelConfiguration: {name: catch-all}}}
  status: {}
/apis/flowcontrol.apiserver.k8s.io/v1/prioritylevelconfigurations:
  object: {spec: {type: Limited, limited: {limitResponse: {type: Reject}}}}
  change: {spec: {limited: {nominalConcurrencyShares: 1}}}
  status: {conditions: *conditions}
/apis/networking.k8s.io/v1/ingressclasses:
  object: {spec: {controller: example.com/a}}
  change: {spec: {parameters: {kind: A, name: a}}}
/apis/networking.k8s.io/v1/NS/ingresses:
  change: {spec: {ingressClassName: b}}
  status: {loadBalancer: {ingress: [{ip: 192.0.2.1}]}}
/apis/networking.k8s.io/v1/ipaddresses: {object: {spec: {parentRef: {group: example.com, resource: trees, name: a}}}}
/apis/networking.k8s.io/v1/NS/networkpolicies: {change: {spec: {policyTypes: [Egress]}}}
/apis/networking.k8s.io/v1/servicecidrs: {object: {spec: {cidrs: [10.200.0.0/24]}}, status: {conditions: *conditions}}
/apis/node.k8s.io/v1/runtimeclasses: {object: {handler: a}, change: {scheduling: {nodeSelector: {a: b}}}}
/apis/policy/v1/NS/poddisruptionbudgets: {change: {spec: {minAvailable: 1}}, status: {expectedPods: 1}}
/apis/rbac.authorization.k8s.io/v1/clusterrolebindings: &binding
  object: {roleRef: {kind: ClusterRole, name: view}}
  change: {subjects: [{kind: User, name: a}]}
/apis/rbac.authorization.k8s.io/v1/clusterroles:
  object: {}
  change: {rules: [{nonResourceURLs: [/a], verbs: [get]}]}
/apis/rbac.authorization.k8s.io/v1/NS/rolebindings: *binding
/apis/rbac.authorization.k8s.io/v1/NS/roles: {change: {rules: null}}
/apis/resource.k8s.io/v1/deviceclasses: {object: {spec: {}}, change: {spec: {selectors: [{cel: {expression: "true"}}]}}}
/apis/resource.k8s.io/v1/NS/resourceclaims:
  object: &claim {spec: {devices: {requests: [{name: a, exactly: {deviceClassName: a}}]}}}
  status: {allocation: {devices: {results: [{request: a, driver: a, pool: a, device: a}]}}}
/apis/resource.k8s.io/v1/NS/resourceclaimtemplates: {object: {spec: *claim}}
/apis/resource.k8s.io/v1/resourceslices:
  object: {spec: {driver: a, nodeName: a, pool: {name: a, resourceSliceCount: 1}, devices: [{name: b}]}}
  change: {spec: {devices: [{name: a}]}}
/apis/scheduling.k8s.io/v1/priorityclasses: {object: {value: 1}, change: {description: a}}
/apis/storage.k8s.io/v1/csidrivers: {object: {spec: {}}, change: {spec: {podInfoOnMount: true}}}
/apis/storage.k8s.io/v1/csinodes: {object: {spec: {drivers: [{name: a, nodeID: a}]}}, change: {spec: {drivers: [{name: b, nodeID: b}]}}}
/apis/storage.k8s.io/v1/NS/csistoragecapacities: {object: {storageClassName: a}, change: {capacity: 1Gi}}
/apis/storage.k8s.io/v1/storageclasses: {change: {allowVolumeExpansion: true}}
/apis/storage.k8s.io/v1/volumeattachments:
  object: {spec: {attacher: a, nodeName: a, source: {persistentVolumeName: a}}}
  status: {attached: true}
/apis/storage.k8s.io/v1/volumeattributesclasses: {object: {driverName: a, parameters: {a: b}}}
