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
                ], edits: serviceAccount),
            defaults(CoreV1.PodTemplateSpec.self, edits: [PodAnnotations.removeInitContainers]),
            defaults(CoreV1.Container.self, containerValues, edits: [pullPolicy("imagePullPolicy", of: "image")]),
            defaults(
                CoreV1.EphemeralContainerCommon.self, containerValues,
                edits: [pullPolicy("imagePullPolicy", of: "image")]),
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
            defaults(
                CoreV1.Volume.self,
                edits: [
                    .when(.lacks("volumeSource"), [.within("volumeSource.emptyDir", [])]),
                    .each("volumeSource.image", [pullPolicy("pullPolicy", of: "reference")]),
                ]),
        ] + volumes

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
    static let pod: [FieldEdit<Void>] =
        [.fill("enableServiceLinks", true)] + ["containers", "initContainers"].flatMap(containers) + [
            .when(
                .test("terminationGracePeriodSeconds") { Int($0) ?? 0 < 0 },
                [.set("terminationGracePeriodSeconds", 1)]),
            .when(.has("resources"), [.view(wholePod)]),
        ]

    private static func containers(_ list: String) -> [FieldEdit<Void>] {
        [
            .each(
                "\(list).resources",
                [.when(.has("limits"), [.set("requests", .computed(["requests", "limits"], requests))])]),
            .when(.has("hostNetwork"), [.each("\(list).ports", [.fill("hostPort", .copy("containerPort"))])]),
        ]
    }

    /// Completes the resources of the pod as a whole if it names some: limits of huge pages and requests from those of its
    /// containers, then requests from its limits.
    @Sendable private static func wholePod(_ spec: inout CoreV1.PodSpec, _: Void) {
        var own = (requests: spec.resources?.requests ?? [:], limits: spec.resources?.limits ?? [:])
        guard !own.limits.isEmpty || !own.requests.isEmpty else { return }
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
        spec.resources?.requests = own.requests
        spec.resources?.limits = own.limits
    }

    /// Returns the requests, with the limits in place of missing ones.
    @Sendable private static func requests(_ values: [Value], _: Void) -> Value? {
        guard case .map(let requests) = values[0], case .map(let limits) = values[1] else { return values[1] }
        let missing = limits.entries.filter { requests[$0.key] == nil }
        return missing.isEmpty ? values[0] : .map(ValueMap((requests.entries + missing).map { ($0.key, $0.value) }))
    }

    /// Copies the service account's name between the old and the new field.
    private static let serviceAccount: [FieldEdit<Void>] = [
        .when(
            .has("serviceAccountName", "serviceAccount"),
            [.fill("serviceAccountName", .copy("serviceAccount")), .set("serviceAccount", .copy("serviceAccountName"))])
    ]

    /// Sets `Always` for an image with the tag `latest` or without a tag and digest, else `IfNotPresent`.
    private static func pullPolicy(_ name: String, of image: String) -> FieldEdit<Void> {
        .fill(
            name,
            .computed([image]) { values, _ in
                .string(ImageReference.isLatest(String(values[0]) ?? "") ? "Always" : "IfNotPresent")
            })
    }
}
