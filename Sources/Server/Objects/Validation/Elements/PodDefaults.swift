internal import Kubernetes
internal import Wire

/// Defaults of pods, pod templates and their parts.
enum PodDefaults {
    static let tables: [TypeDefaults] =
        [
            defaults(
                CoreV1.PodSpec.self,
                [
                    "dnsPolicy": "ClusterFirst", "restartPolicy": "Always",
                    "securityContext": .empty(CoreV1.PodSecurityContext.self),
                    "terminationGracePeriodSeconds": 30, "schedulerName": "default-scheduler",
                ], then: serviceAccount),
            defaults(CoreV1.PodTemplateSpec.self) { PodAnnotations.removeInitContainers(from: &$0.metadata) },
            defaults(CoreV1.Container.self, containerValues) { container in
                if container.imagePullPolicy.isEmpty {
                    container.imagePullPolicy = pullPolicy(of: container.image)
                }
            },
            defaults(CoreV1.EphemeralContainerCommon.self, containerValues) { container in
                if container.imagePullPolicy.isEmpty {
                    container.imagePullPolicy = pullPolicy(of: container.image)
                }
            },
            defaults(CoreV1.ContainerPort.self, ["protocol": "TCP"]),
            defaults(
                CoreV1.Probe.self,
                [
                    "timeoutSeconds": 1, "periodSeconds": 10, "successThreshold": 1, "failureThreshold": 3,
                ]),
            defaults(CoreV1.HTTPGetAction.self, ["path": "/", "scheme": "HTTP"]),
            defaults(CoreV1.GRPCAction.self, ["service": ""]),
            defaults(CoreV1.ObjectFieldSelector.self, ["apiVersion": "v1"]),
            defaults(CoreV1.FileKeySelector.self, ["optional": false]),
            defaults(CoreV1.Volume.self) { volume in
                if volume.volumeSource.tree.isEmpty {
                    volume.volumeSource.emptyDir = CoreV1.EmptyDirVolumeSource()
                }
                if let image = volume.volumeSource.image, image.pullPolicy.isEmpty {
                    volume.volumeSource.image?.pullPolicy = pullPolicy(of: image.reference)
                }
            },
        ] + volumes

    private static let spec = CoreV1.Pod.number("spec")

    private static let containerValues: KeyValuePairs<String, Default> = [
        "terminationMessagePath": "/dev/termination-log", "terminationMessagePolicy": "File",
    ]

    private static let volumes: [TypeDefaults] = [
        defaults(CoreV1.SecretVolumeSource.self, ["defaultMode": 0o644]),
        defaults(CoreV1.ConfigMapVolumeSource.self, ["defaultMode": 0o644]),
        defaults(CoreV1.DownwardAPIVolumeSource.self, ["defaultMode": 0o644]),
        defaults(CoreV1.ProjectedVolumeSource.self, ["defaultMode": 0o644]),
        defaults(CoreV1.ServiceAccountTokenProjection.self, ["expirationSeconds": 3600]),
        defaults(CoreV1.HostPathVolumeSource.self, ["type": ""]),
        defaults(CoreV1.ISCSIVolumeSource.self, ["iscsiInterface": "default"]),
        defaults(CoreV1.ISCSIPersistentVolumeSource.self, ["iscsiInterface": "default"]),
        defaults(
            CoreV1.RBDVolumeSource.self,
            [
                "pool": "rbd", "user": "admin", "keyring": "/etc/ceph/keyring",
            ]),
        defaults(
            CoreV1.RBDPersistentVolumeSource.self,
            [
                "pool": "rbd", "user": "admin", "keyring": "/etc/ceph/keyring",
            ]),
        defaults(
            CoreV1.AzureDiskVolumeSource.self,
            [
                "cachingMode": "ReadWrite", "kind": "Shared", "fsType": "ext4", "readOnly": false,
            ]),
        defaults(
            CoreV1.ScaleIOVolumeSource.self,
            [
                "storageMode": "ThinProvisioned", "fsType": "xfs",
            ]),
        defaults(
            CoreV1.ScaleIOPersistentVolumeSource.self,
            [
                "storageMode": "ThinProvisioned", "fsType": "xfs",
            ]),
    ]

    /// Sets the defaults that a pod has, but not a pod template: requests from limits, host ports, service links. A
    /// negative grace period becomes a second.
    @Sendable static func pod(_ pod: inout CoreV1.Pod) {
        PodAnnotations.removeInitContainers(from: &pod.metadata)
        pod.tree.modifyMessage(Self.spec) { spec in
            if spec[PodField.enableServiceLinks] == nil {
                spec[PodField.enableServiceLinks] = .bool(true)
            }
            let isOnHostNetwork = spec[PodField.hostNetwork] == .bool(true)
            for list in [PodField.containers, PodField.initContainers] {
                spec.modifyElements(list) { container in
                    container.modifyMessage(ContainerField.resources, requestLimits)
                    guard isOnHostNetwork else { return }
                    container.modifyElements(ContainerField.ports) { port in
                        if port[ContainerField.hostPort] == nil {
                            port[ContainerField.hostPort] = port[ContainerField.containerPort]
                        }
                    }
                }
            }
            if case .int(let seconds)? = spec[PodField.gracePeriod], seconds < 0 {
                spec[PodField.gracePeriod] = .int(1)
            }
        }
        if pod.spec.tree[PodField.resources] != nil { wholePod(&pod.spec) }
    }

    /// Completes the resources of the pod as a whole if it names some: limits of huge pages and requests from those of its
    /// containers, then requests from its limits.
    private static func wholePod(_ spec: inout CoreV1.PodSpec) {
        guard var own = spec.resources, !own.limits.isEmpty || !own.requests.isEmpty else { return }
        for (name, sum) in spec.total(each: { $0.resources.limits })
        where name.hasPrefix("hugepages-") && own.requests[name] == nil && own.limits[name] == nil {
            own.limits[name] = sum
        }
        if !own.limits.isEmpty {
            let ofContainers = spec.total { $0.resources.requests }
            for name in ["cpu", "memory"] where own.requests[name] == nil { own.requests[name] = ofContainers[name] }
            for (name, limit) in own.limits where own.requests[name] == nil && PodAmounts.isOfPods(name) {
                own.requests[name] = limit
            }
        }
        spec.resources = own
    }

    /// Sets missing requests to the limits.
    private static func requestLimits(_ resources: inout Message) {
        guard case .map(let limits)? = resources[ContainerField.limits] else { return }
        var requests = ValueMap()
        if case .map(let given)? = resources[ContainerField.requests] { requests = given }
        for entry in limits.entries where requests[entry.key] == nil {
            requests[entry.key] = entry.value
        }
        resources[ContainerField.requests] = .map(requests)
    }

    /// Copies the service account's name between the old and the new field.
    @Sendable private static func serviceAccount(_ spec: inout CoreV1.PodSpec) {
        if spec.serviceAccountName.isEmpty { spec.serviceAccountName = spec.serviceAccount }
        spec.serviceAccount = spec.serviceAccountName
    }

    /// Returns `Always` for an image with the tag `latest` or without a tag and digest, else `IfNotPresent`.
    static func pullPolicy(of image: String) -> String {
        ImageReference(image).isLatest ? "Always" : "IfNotPresent"
    }
}
