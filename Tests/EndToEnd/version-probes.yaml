# What differs between versions of Kubernetes or depends on a feature gate, for test_validate_versions.py.
pods:
- {}
- {hostnameOverride: a}
- {resources: {limits: {cpu: "1"}}}
- {schedulingGroup: {podGroupName: a}}
- {workloadRef: {name: a, podGroup: a}}
- {hostUsers: false}
- {hostUsers: false, hostNetwork: true}
- {resourceClaims: [{name: a, resourceClaimName: a}]}
- {securityContext: {seLinuxChangePolicy: MountOption}}
- {securityContext: {seLinuxChangePolicy: Recursive, supplementalGroupsPolicy: Strict}}
- {tolerations: [{key: a, operator: Gt, value: "1"}]}
- {hostAliases: [{ip: 010.0.0.1, hostnames: [a]}]}
- {dnsConfig: {nameservers: ["::ffff:1.2.3.4"], searches: [_a.example.com]}}
- {initContainers: [{name: b, image: b, restartPolicy: Always}]}
- {initContainers: [{name: b, image: b, restartPolicy: Never}]}
- {initContainers: [{name: b, image: b, resizePolicy: [{resourceName: cpu, restartPolicy: NotRequired}]}]}
- {volumes: [{name: a, emptyDir: {mode: 448}}]}
- {volumes: [{name: a, projected: {sources: [{clusterTrustBundle: {name: a, path: a}}]}}]}
- {volumes: [{name: a, projected: {sources: [{podCertificate: {signerName: a.b/c, keyType: ED25519, keyPath: a}}]}}]}
- volumes: [{name: a, image: {reference: a}}]
  containers: [{name: a, image: a, volumeMounts: [{name: a, mountPath: /a}]}]
- volumes: [{name: a, emptyDir: {}}]
  containers: [{name: a, image: a, env: [{name: A, valueFrom: {fileKeyRef: {volumeName: a, path: a, key: A}}}]}]
containers:
- {restartPolicy: Always}
- {restartPolicy: Never}
- {restartPolicy: Never, restartPolicyRules: [{action: Restart, exitCodes: {operator: In, values: [1]}}]}
- {lifecycle: {stopSignal: SIGUSR1}}
- {lifecycle: {preStop: {sleep: {seconds: 0}}}}
- {env: [{name: "1 a", value: a}]}
- {readinessProbe: {httpGet: {port: 80, protocol: HTTP2}}}
objects:
- {apiVersion: v1, kind: Service, metadata: {name: 3d-web}, spec: {ports: [{port: 80}]}}
- {apiVersion: v1, kind: Service, spec: {ports: [{port: 80}], trafficDistribution: PreferSameNode}}
- {apiVersion: v1, kind: Service, spec: {ports: [{port: 80}], externalIPs: [01.2.3.4]}}
- {apiVersion: v1, kind: Service, spec: {ports: [{port: 80}], type: LoadBalancer, loadBalancerSourceRanges: [192.168.1.5/24]}}
- {apiVersion: v1, kind: Endpoints, subsets: [{addresses: [{ip: 01.2.3.4}]}]}
- {apiVersion: discovery.k8s.io/v1, kind: EndpointSlice, addressType: IPv4, endpoints: [{addresses: [01.2.3.4]}]}
- {apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, spec: {ingress: [{from: [{ipBlock: {cidr: 192.168.1.5/24}}]}]}}
- {apiVersion: networking.k8s.io/v1, kind: ServiceCIDR, spec: {cidrs: [192.168.1.5/24]}}
- {apiVersion: networking.k8s.io/v1beta1, kind: ServiceCIDR, spec: {cidrs: [192.168.1.0/24]}}
- {apiVersion: networking.k8s.io/v1, kind: Ingress, spec: {defaultBackend: {service: {name: 3d, port: {number: 80}}}}}
- {apiVersion: admissionregistration.k8s.io/v1, kind: MutatingAdmissionPolicyBinding, spec: {policyName: a}}
- {apiVersion: admissionregistration.k8s.io/v1beta1, kind: MutatingAdmissionPolicyBinding, spec: {policyName: a}}
- {apiVersion: storage.k8s.io/v1, kind: CSIDriver, spec: {tokenRequests: [{audience: a}], serviceAccountTokenInSecrets: true}}
- {apiVersion: storage.k8s.io/v1, kind: CSIDriver, spec: {nodeAllocatableUpdatePeriodSeconds: 60}}
- {apiVersion: storage.k8s.io/v1, kind: CSIDriver, spec: {nodeAllocatableUpdatePeriodSeconds: 1m}}
- {apiVersion: storage.k8s.io/v1, kind: VolumeAttributesClass, driverName: a, parameters: {a: b}}
- {apiVersion: resource.k8s.io/v1, kind: DeviceClass}
- {apiVersion: resource.k8s.io/v1, kind: DeviceClass, spec: {extendedResourceName: example.com/a}}
- {apiVersion: coordination.k8s.io/v1, kind: Lease, spec: {strategy: OldestEmulationVersion}}
- {apiVersion: policy/v1beta1, kind: PodDisruptionBudget}
- apiVersion: v1
  kind: PersistentVolumeClaim
  spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}, volumeAttributesClassName: a}
- apiVersion: autoscaling/v2
  kind: HorizontalPodAutoscaler
  spec:
    minReplicas: 0
    maxReplicas: 1
    scaleTargetRef: &target {apiVersion: apps/v1, kind: Deployment, name: a}
    metrics: [{type: External, external: {metric: {name: a}, target: {type: Value, value: "1"}}}]
- apiVersion: autoscaling/v2
  kind: HorizontalPodAutoscaler
  spec: {maxReplicas: 1, scaleTargetRef: *target, behavior: {scaleUp: {tolerance: 50m}}}
- {apiVersion: autoscaling/v2, kind: HorizontalPodAutoscaler, spec: {maxReplicas: 1, scaleTargetRef: {kind: Deployment, name: a}}}
- apiVersion: apps/v1
  kind: StatefulSet
  spec:
    updateStrategy: {rollingUpdate: {maxUnavailable: 2}}
    selector: {matchLabels: {a: b}}
    template: {metadata: {labels: {a: b}}, spec: {containers: [{name: a, image: a}]}}
