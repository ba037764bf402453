# The SchedulingPolicy API, for Martlet's scheduler on an API server that is not Martlet's. The policy named "default" selects
# the strategy while the scheduler runs.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: schedulingpolicies.scheduling.martlet.dev
spec:
  group: scheduling.martlet.dev
  scope: Cluster
  names: {plural: schedulingpolicies, singular: schedulingpolicy, kind: SchedulingPolicy}
  versions:
  - name: v1
    served: true
    storage: true
    subresources: {status: {}}
    additionalPrinterColumns:
    - {name: Strategy, type: string, jsonPath: .spec.strategy}
    - {name: Active, type: string, jsonPath: .status.active.id}
    - {name: Shadow, type: string, jsonPath: .spec.shadow}
    schema:
      openAPIV3Schema:
        type: object
        x-kubernetes-validations:
        - {rule: "self.metadata.name == 'default'", message: the scheduler reads only the policy named default}
        properties:
          spec:
            type: object
            properties:
              strategy: {type: string, description: The strategy that decides.}
              config: {type: object, x-kubernetes-preserve-unknown-fields: true, description: Settings of the strategy.}
              shadow: {type: string, description: A strategy that is compared with it.}
              shadowConfig: {type: object, x-kubernetes-preserve-unknown-fields: true, description: Settings of the shadow.}
              promoteAfter:
                type: string
                pattern: '^([0-9]{1,6}(\.[0-9]+)?(ms|s|m|h))+$'
                description: Time without a fault after which the shadow becomes the strategy.
              rebalance:
                type: object
                description: Whether running pods are moved to free nodes or to balance them.
                properties:
                  surgeOnCordon: {type: boolean}
                  probation: {type: string, pattern: '^([0-9]{1,6}(\.[0-9]+)?(ms|s|m|h))+$'}
                  windows:
                    type: array
                    items:
                      type: object
                      required: [schedule, duration]
                      properties:
                        schedule: {type: string}
                        duration: {type: string, pattern: '^([0-9]{1,6}(\.[0-9]+)?(ms|s|m|h))+$'}
                        timeZone: {type: string}
                  plan:
                    type: object
                    properties:
                      moves:
                        type: array
                        items:
                          type: object
                          required: [namespace, name, uid, from, to]
                          properties:
                            namespace: {type: string}
                            name: {type: string}
                            uid: {type: string}
                            from: {type: string}
                            to: {type: string, minLength: 1}
                            makesRoomFor: {type: string}
                            phase: {type: string}
                            surge: {type: boolean}
                            opensNode: {type: boolean}
                            balances: {type: string, enum: [TopologySpread, Zones, Usage]}
                  mode: {type: string, enum: ["Off", Plan, Apply]}
                  maxEvictionsPerHour: {type: integer, format: int32, minimum: 0}
                  maxEvictionsPerNode: {type: integer, format: int32, minimum: 0}
                  options:
                    type: object
                    description: The scope and the margin of plans.
                    properties:
                      nodeSelector: &selector
                        type: object
                        x-kubernetes-map-type: atomic
                        properties:
                          matchLabels: {type: object, additionalProperties: {type: string}}
                          matchExpressions:
                            type: array
                            items:
                              type: object
                              required: [key, operator]
                              properties:
                                key: {type: string}
                                operator: {type: string, enum: [In, NotIn, Exists, DoesNotExist]}
                                values: {type: array, items: {type: string}}
                      namespaceSelector: *selector
                      podSelector: *selector
                      minAge: {type: string, pattern: '^([0-9]{1,6}(\.[0-9]+)?(ms|s|m|h))+$'}
                      headroomPercent: {type: integer, format: int32, minimum: 0, maximum: 99}
                      surviveNodeLoss: {type: boolean}
                      balance: {type: boolean}
                      maxUsagePercent: {type: integer, format: int32, minimum: 20, maximum: 100}
                      allow:
                        type: array
                        items: {type: string, enum: [CriticalPods, EmptyDir, Jobs, SingleReplicas, SoftRules]}
          status: {type: object, x-kubernetes-preserve-unknown-fields: true}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: martlet-scheduling-policy
rules:
- {apiGroups: [scheduling.martlet.dev], resources: [schedulingpolicies], verbs: [get, list, watch, update]}
- {apiGroups: [scheduling.martlet.dev], resources: [schedulingpolicies/status], verbs: [update]}
- {apiGroups: [apps], resources: [deployments], verbs: [list, watch]}
- {apiGroups: [discovery.k8s.io], resources: [endpointslices], verbs: [list, watch]}
- {apiGroups: [metrics.k8s.io], resources: [nodes, pods], verbs: [list]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: martlet-scheduling-policy
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: martlet-scheduling-policy}
subjects:
- {apiGroup: rbac.authorization.k8s.io, kind: User, name: "system:kube-scheduler"}
- {kind: ServiceAccount, namespace: kube-system, name: martlet-scheduler}
---
# Lets Martlet's controller manager delete a pod that is being moved first in a scale-down. Kubernetes' own does not use it.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: martlet-surge
rules:
- {apiGroups: [scheduling.martlet.dev], resources: [schedulingpolicies], verbs: [get]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: martlet-surge
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: martlet-surge}
subjects:
- {kind: ServiceAccount, namespace: kube-system, name: replicaset-controller}
