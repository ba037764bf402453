import APIClient
import APIErrors
import FakeAPI
import Kubernetes
import Testing
import Wire

@testable import Controllers

/// All controllers with the real API and the permissions that they have in clusters.
@Suite("The controllers' accounts", .serialized)
struct PermissionTests {
    private let namespace = "a"

    @Test("may do all that the controllers do")
    func permissions() async throws {
        let api = try await RealAPI()
        try await api.withControllers {
            try await api.ensure(namespace)
            try await api.until { try await api.isPrepared(namespace) }
            try await rollOut(api)
            try await useServices(api)
            try await runJobs(api)
            try await useTokens(api)
            try await useVolumes(api)
            try await attachVolume(api)
            try await runSets(api)
            try await collectGarbage(api)
            try await loseNodes(api)
            try await deleteStorage(api)
            try await aggregateRoles(api)
            try await checkPolicy(api)
            try await letNodesJoin(api)
            try await balanceLoad(api)
            try await allocate(api)
            try await breakDevice(api)
            try await deletePodGroup(api)
            try await route(api)
            try await shareVolume(api)
            try await migrate(api)
            try await api.admin.delete(CoreV1.Namespace.self, name: namespace)
            try await api.until {
                try await api.find(CoreV1.Namespace.self, namespace) == nil
            }
        }
        #expect(api.audit.refusals == [])
        let accounts = ControllerSet.all.map { $0.identity.user }
        // This one writes events only.
        let silent = [VolumeLabelController.identity.user]
        #expect(Set(accounts).subtracting(api.audit.writers) == Set(silent), "accounts that wrote nothing")
    }

    /// A bootstrap token that signs, one that has expired, and a node that asks for its certificate.
    private func letNodesJoin(_ api: RealAPI) async throws {
        for (id, expiration) in [("abcdef", ""), ("000000", "2020-01-01T00:00:00Z")] {
            _ = try await api.admin.create(CoreV1.Secret(bootstrapToken: id, expiration: expiration))
        }
        _ = try await api.admin.create(
            CoreV1.ConfigMap {
                ($0.metadata.namespace, $0.metadata.name) = ("kube-public", "cluster-info")
                $0.data = ["kubeconfig": "{}"]
            })
        try await api.until {
            let map = try await api.find(CoreV1.ConfigMap.self, "cluster-info", in: "kube-public")
            return map?.data["jws-kubeconfig-abcdef"] != nil
        }
        try await api.until {
            try await api.find(CoreV1.Secret.self, "bootstrap-token-000000", in: "kube-system") == nil
        }
        _ = try await api.admin.create(
            CertificatesV1.CertificateSigningRequest {
                $0.metadata.name = "node"
                $0.spec.signerName = "kubernetes.io/kube-apiserver-client-kubelet"
                $0.spec.usages = ["digital signature", "client auth"]
                $0.spec.request = .init(Array(ExampleRequests.node.utf8))
            })
        try await api.until {
            let request = try await api.find(CertificatesV1.CertificateSigningRequest.self, "node")
            return request?.status.certificate.isEmpty == false
        }
    }

    /// A further range of service addresses, and a pod that asks for a device.
    private func allocate(_ api: RealAPI) async throws {
        _ = try await api.admin.create(
            NetworkingV1.ServiceCIDR { ($0.metadata.name, $0.spec.cidrs) = ("more", ["10.9.0.0/24"]) })
        _ = try await api.admin.create(
            ResourceV1.ResourceClaimTemplate { ($0.metadata.name, $0.metadata.namespace) = ("device", namespace) })
        _ = try await api.admin.create(
            pod("with-device") {
                $0.spec.resourceClaims = [
                    CoreV1.PodResourceClaim { ($0.name, $0.resourceClaimTemplateName) = ("device", "device") }
                ]
            })
        try await api.until {
            let range = try await api.find(NetworkingV1.ServiceCIDR.self, "more")
            let pod = try await api.find(CoreV1.Pod.self, "with-device", in: namespace)
            return range?.status.conditions.first?.status == "True"
                && pod?.status.resourceClaimStatuses.first?.resourceClaimName != nil
        }
    }

    private func route(_ api: RealAPI) async throws {
        _ = try await api.admin.create(
            CoreV1.Node {
                $0.metadata.name = "routed"
                $0.metadata.annotations["simulated.martlet.dev/node"] = "true"
                ($0.spec.podCIDR, $0.spec.podCIDRs) = ("10.244.0.0/24", ["10.244.0.0/24"])
            })
        try await api.until {
            let conditions = try await api.find(CoreV1.Node.self, "routed")?.status.conditions ?? []
            return conditions.contains { $0.reason == "RouteCreated" && $0.status == "False" }
        }
    }

    /// Two pods that want one volume with different labels.
    private func shareVolume(_ api: RealAPI) async throws {
        for level in ["s0:c1", "s0:c2"] {
            _ = try await api.admin.create(
                pod("labeled-\(level.suffix(1))") {
                    $0.spec.securityContext = CoreV1.PodSecurityContext {
                        $0.seLinuxOptions = CoreV1.SELinuxOptions { $0.level = level }
                    }
                    $0.spec.containers[0].volumeMounts = ["x", "y"].map { path in
                        CoreV1.VolumeMount { ($0.name, $0.mountPath) = ("data", "/\(path)") }
                    }
                    let other = CoreV1.Container {
                        ($0.name, $0.image) = ("other", "example.com/other:1")
                        $0.volumeMounts = [CoreV1.VolumeMount { ($0.name, $0.mountPath) = ("data", "/x") }]
                        $0.securityContext = CoreV1.SecurityContext {
                            $0.seLinuxOptions = CoreV1.SELinuxOptions { $0.level = "s0:c9" }
                        }
                    }
                    $0.spec.containers.append(other)
                    $0.spec.volumes = [
                        CoreV1.Volume {
                            $0.name = "data"
                            $0.volumeSource.emptyDir = CoreV1.EmptyDirVolumeSource()
                        }
                    ]
                })
        }
        try await api.until {
            try await api.admin.list(CoreV1.Event.self, namespace: namespace)
                .contains { $0.reason == "MultipleSELinuxLabels" }
        }
    }

    /// All ConfigMaps are written again.
    private func migrate(_ api: RealAPI) async throws {
        _ = try await api.admin.create(
            StoragemigrationV1beta1.StorageVersionMigration {
                $0.metadata.name = "maps"
                $0.spec.resource.resource = "configmaps"
            })
        try await api.until {
            let found = try await api.find(StoragemigrationV1beta1.StorageVersionMigration.self, "maps")
            let conditions = found?.status.conditions ?? []
            return conditions.map { "\($0.type) \($0.status)" } == ["Running False", "Succeeded True"]
        }
    }

    private func deletePodGroup(_ api: RealAPI) async throws {
        _ = try await api.admin.create(
            SchedulingV1alpha2.PodGroup {
                ($0.metadata.name, $0.metadata.namespace) = ("train", namespace)
                $0.spec.schedulingPolicy.gang = SchedulingV1alpha2.GangSchedulingPolicy { $0.minCount = 2 }
            })
        try await api.admin.delete(SchedulingV1alpha2.PodGroup.self, namespace: namespace, name: "train")
        try await api.until {
            try await api.find(SchedulingV1alpha2.PodGroup.self, "train", in: namespace) == nil
        }
    }

    /// A pod leaves a device that its driver reports as broken.
    private func breakDevice(_ api: RealAPI) async throws {
        _ = try await api.admin.create(CoreV1.Node { $0.metadata.name = "with-gpu" })
        _ = try await api.admin.create(
            ResourceV1.ResourceClaim {
                ($0.metadata.name, $0.metadata.namespace) = ("gpu", namespace)
                $0.spec.devices.requests = [
                    ResourceV1.DeviceRequest {
                        $0.name = "one"
                        $0.exactly = ResourceV1.ExactDeviceRequest { $0.deviceClassName = "gpu" }
                    }
                ]
            })
        let trainer = try await api.admin.create(
            pod("trainer") {
                // No kubelet ends it.
                ($0.spec.nodeName, $0.spec.terminationGracePeriodSeconds) = ("with-gpu", 0)
                $0.spec.resourceClaims = [
                    CoreV1.PodResourceClaim { ($0.name, $0.resourceClaimName) = ("gpu", "gpu") }
                ]
            })
        try await api.change(ResourceV1.ResourceClaim.self, "gpu", in: namespace, "status") {
            $0.status.allocation = ResourceV1.AllocationResult {
                $0.devices.results = [
                    ResourceV1.DeviceRequestAllocationResult {
                        ($0.request, $0.driver, $0.pool, $0.device) = ("one", "gpu.example.com", "pool", "gpu-1")
                    }
                ]
            }
            $0.status.reservedFor = [
                ResourceV1.ResourceClaimConsumerReference {
                    ($0.resource, $0.name, $0.uid) = ("pods", "trainer", trainer.metadata.uid)
                }
            ]
        }
        _ = try await api.admin.create(
            ResourceV1.ResourceSlice {
                $0.metadata.name = "pool"
                $0.spec.driver = "gpu.example.com"
                $0.spec.allNodes = true
                ($0.spec.pool.name, $0.spec.pool.generation, $0.spec.pool.resourceSliceCount) = ("pool", 1, 1)
                $0.spec.devices = [
                    ResourceV1.Device {
                        $0.name = "gpu-1"
                        $0.taints = [
                            ResourceV1.DeviceTaint { ($0.key, $0.effect) = ("example.com/broken", "NoExecute") }
                        ]
                    }
                ]
            })
        try await api.until {
            api.time.advance(by: .seconds(1))
            let pod = try await api.find(CoreV1.Pod.self, "trainer", in: namespace)
            return pod.map(\.metadata.isBeingDeleted) ?? true
        }
    }

    /// A service gets an address and loses it.
    private func balanceLoad(_ api: RealAPI) async throws {
        _ = try await api.admin.create(
            CoreV1.Service {
                ($0.metadata.name, $0.metadata.namespace) = ("public", namespace)
                $0.spec.type = "LoadBalancer"
                $0.spec.ports = [CoreV1.ServicePort { $0.port = 80 }]
            })
        func service() async throws -> CoreV1.Service? {
            try await api.find(CoreV1.Service.self, "public", in: namespace)
        }
        try await api.until { try await service()?.status.loadBalancer.ingress.first?.ip == "192.0.2.1" }
        try await api.admin.delete(CoreV1.Service.self, namespace: namespace, name: "public")
        try await api.until { try await service() == nil }
    }

    /// A deployment with a budget, its second version, and pods that are adopted and released.
    private func rollOut(_ api: RealAPI) async throws {
        _ = try await api.admin.create(pod("adopted") { $0.metadata.labels = ["app": "web"] })
        _ = try await api.admin.create(
            PolicyV1.PodDisruptionBudget {
                $0.metadata.name = "web"
                $0.metadata.namespace = namespace
                $0.spec.maxUnavailable = .int(1)
                $0.spec.selector = MetaV1.LabelSelector { $0.matchLabels = ["app": "web"] }
            })
        _ = try await api.admin.create(AppsV1.Deployment(web: namespace, replicas: 1))
        _ = try await api.admin.create(
            AutoscalingV2.HorizontalPodAutoscaler {
                $0.metadata.name = "web"
                $0.metadata.namespace = namespace
                $0.spec.scaleTargetRef.apiVersion = "apps/v1"
                $0.spec.scaleTargetRef.kind = "Deployment"
                $0.spec.scaleTargetRef.name = "web"
                $0.spec.minReplicas = 2
                $0.spec.maxReplicas = 2
            })
        try await api.until {
            let web = try await api.find(AppsV1.Deployment.self, "web", in: namespace)
            return web?.spec.replicas == 2
        }
        _ = try await api.admin.create(
            AppsV1.ReplicaSet {
                $0.metadata.name = "adopts"
                $0.metadata.namespace = namespace
                $0.spec.replicas = 1
                $0.spec.selector = MetaV1.LabelSelector { $0.matchLabels = ["app": "web"] }
                $0.spec.template.metadata.labels = ["app": "web"]
                $0.spec.template.spec.containers = [CoreV1.Container(named: "c")]
            })
        _ = try await api.admin.create(
            CoreV1.ReplicationController {
                $0.metadata.name = "old"
                $0.metadata.namespace = namespace
                $0.spec.replicas = 1
                $0.spec.selector = ["app": "old"]
                $0.spec.template = CoreV1.PodTemplateSpec {
                    $0.metadata.labels = ["app": "old"]
                    $0.spec.containers = [CoreV1.Container(named: "c")]
                }
            })
        try await api.until {
            let old = try await api.find(CoreV1.ReplicationController.self, "old", in: namespace)
            return old?.status.replicas == 1
        }
        try await api.until {
            let budget = try await api.find(
                PolicyV1.PodDisruptionBudget.self, "web", in: namespace)
            return budget?.status.expectedPods ?? 0 > 0
        }
        try await api.until { try await api.isOwned("adopted", in: namespace) }
        try await api.change(CoreV1.Pod.self, "adopted", in: namespace) {
            $0.metadata.labels = [:]
        }
        try await api.until { try await !api.isOwned("adopted", in: namespace) }
        try await api.change(AppsV1.Deployment.self, "web", in: namespace) {
            $0.spec.template.spec.containers[0].image = "example.com/web:2"
        }
        try await api.until {
            try await api.admin.list(AppsV1.ReplicaSet.self, namespace: namespace).count == 3
        }
    }

    /// A service with pods, and one whose endpoints somebody writes.
    private func useServices(_ api: RealAPI) async throws {
        for selector in [["app": "web"], [:]] {
            _ = try await api.admin.create(
                CoreV1.Service {
                    $0.metadata.name = selector.isEmpty ? "written" : "web"
                    $0.metadata.namespace = namespace
                    $0.spec.selector = selector
                    $0.spec.ports = [CoreV1.ServicePort { $0.port = 80 }]
                })
        }
        _ = try await api.admin.create(
            CoreV1.Endpoints {
                $0.metadata.name = "written"
                $0.metadata.namespace = namespace
                $0.subsets = [
                    CoreV1.EndpointSubset {
                        $0.addresses = [CoreV1.EndpointAddress { $0.ip = "192.0.2.1" }]
                        $0.ports = [CoreV1.EndpointPort { $0.port = 80 }]
                    }
                ]
            })
        _ = try await api.admin.create(
            CoreV1.ResourceQuota {
                $0.metadata.name = "services"
                $0.metadata.namespace = namespace
                $0.spec.hard = ["services": Quantity(5)]
            })
        try await api.until {
            let quota = try await api.find(CoreV1.ResourceQuota.self, "services", in: namespace)
            return quota?.status.used == ["services": Quantity(2)]
        }
        try await api.until {
            try await api.find(CoreV1.Endpoints.self, "web", in: namespace) != nil
        }
        try await api.until {
            let slices = try await api.admin.list(
                DiscoveryV1.EndpointSlice.self, namespace: namespace)
            return slices.count == 2
        }
    }

    /// The Secret of an account gets a token.
    private func useTokens(_ api: RealAPI) async throws {
        _ = try await api.admin.create(
            CoreV1.Secret {
                $0.metadata.name = "token"
                $0.metadata.namespace = namespace
                $0.metadata.annotations = ["kubernetes.io/service-account.name": "default"]
                $0.type = "kubernetes.io/service-account-token"
            })
        try await api.until {
            try await api.find(CoreV1.Secret.self, "token", in: namespace)?.data["token"] != nil
        }
    }

    /// A schedule makes a Job, which is deleted once its pod has succeeded.
    private func runJobs(_ api: RealAPI) async throws {
        _ = try await api.admin.create(
            BatchV1.CronJob {
                $0.metadata.name = "minutely"
                $0.metadata.namespace = namespace
                $0.spec.schedule = "* * * * *"
                $0.spec.jobTemplate.spec.ttlSecondsAfterFinished = 0
                $0.spec.jobTemplate.spec.template.spec.restartPolicy = "Never"
                $0.spec.jobTemplate.spec.template.spec.containers = [CoreV1.Container(named: "c")]
            })
        var pods: [CoreV1.Pod] = []
        try await api.until {
            api.time.advance(by: .seconds(1))
            pods = try await api.admin.list(
                CoreV1.Pod.self, namespace: namespace, Selection(labels: "job-name"))
            return !pods.isEmpty
        }
        try await api.change(BatchV1.CronJob.self, "minutely", in: namespace) {
            $0.spec.suspend = true
        }
        try await api.until {
            for pod in try await api.admin.list(
                CoreV1.Pod.self, namespace: namespace, Selection(labels: "job-name"))
            where !pod.hasEnded && !pod.metadata.isBeingDeleted {
                try await api.change(
                    CoreV1.Pod.self, pod.metadata.name, in: namespace, "status"
                ) { $0.status.phase = "Succeeded" }
            }
            return try await api.admin.list(BatchV1.Job.self, namespace: namespace).isEmpty
        }
    }

    /// A claim that gets a volume and grows, and one that is made for a pod.
    private func useVolumes(_ api: RealAPI) async throws {
        _ = try await api.admin.create(
            CoreV1.Node {
                $0.metadata.name = "for-volumes"
                $0.metadata.annotations = ["simulated.martlet.dev/node": "true"]
            })
        _ = try await api.admin.create(
            StorageV1.StorageClass {
                $0.metadata.name = "standard"
                $0.provisioner = HostPathProvisioner.name
                $0.allowVolumeExpansion = true
            })
        let spec = CoreV1.PersistentVolumeClaimSpec {
            $0.accessModes = ["ReadWriteOnce"]
            $0.storageClassName = "standard"
            $0.resources.requests = ["storage": Quantity(1)]
        }
        _ = try await api.admin.create(
            CoreV1.PersistentVolumeClaim {
                ($0.metadata.name, $0.metadata.namespace, $0.spec) = ("grows", namespace, spec)
            })
        func size() async throws -> Quantity? {
            let claim = try await api.find(CoreV1.PersistentVolumeClaim.self, "grows", in: namespace)
            return claim?.status.phase == "Bound" ? claim?.status.capacity["storage"] : nil
        }
        try await api.until { try await size() == Quantity(1) }
        try await api.change(CoreV1.PersistentVolumeClaim.self, "grows", in: namespace) {
            $0.spec.resources.requests = ["storage": Quantity(2)]
        }
        try await api.until { try await size() == Quantity(2) }
        _ = try await api.admin.create(
            pod("caches") {
                $0.spec.volumes = [
                    CoreV1.Volume {
                        $0.name = "cache"
                        $0.volumeSource.ephemeral = CoreV1.EphemeralVolumeSource {
                            $0.volumeClaimTemplate = CoreV1.PersistentVolumeClaimTemplate { $0.spec = spec }
                        }
                    }
                ]
            })
        try await api.until {
            try await api.find(CoreV1.PersistentVolumeClaim.self, "caches-cache", in: namespace) != nil
        }
    }

    /// A volume of a driver, which is attached for a pod, and a class of attributes.
    private func attachVolume(_ api: RealAPI) async throws {
        _ = try await api.admin.create(
            StorageV1.VolumeAttributesClass {
                ($0.metadata.name, $0.driverName, $0.parameters) = ("fast", "driver.example.com", ["iops": "1"])
            })
        try await api.until {
            let fast = try await api.find(StorageV1.VolumeAttributesClass.self, "fast")
            return fast?.metadata.finalizers == ["kubernetes.io/vac-protection"]
        }
        let storage = ["storage": Quantity(1)]
        _ = try await api.admin.create(
            CoreV1.PersistentVolume {
                $0.metadata.name = "remote"
                ($0.spec.accessModes, $0.spec.storageClassName) = (["ReadWriteOnce"], "remote")
                $0.spec.capacity = storage
                $0.spec.persistentVolumeSource.csi = CoreV1.CSIPersistentVolumeSource {
                    ($0.driver, $0.volumeHandle) = ("driver.example.com", "1")
                }
            })
        _ = try await api.admin.create(
            CoreV1.PersistentVolumeClaim {
                ($0.metadata.name, $0.metadata.namespace) = ("remote", namespace)
                ($0.spec.accessModes, $0.spec.storageClassName) = (["ReadWriteOnce"], "remote")
                $0.spec.resources.requests = storage
            })
        _ = try await api.admin.create(
            CoreV1.Node {
                $0.metadata.name = "with-driver"
                $0.metadata.annotations = [CoreV1.Node.attachmentAnnotation: "true"]
            })
        _ = try await api.admin.create(
            pod("remote") {
                $0.spec.nodeName = "with-driver"
                $0.spec.volumes = [
                    CoreV1.Volume {
                        $0.name = "data"
                        $0.volumeSource.persistentVolumeClaim =
                            CoreV1.PersistentVolumeClaimVolumeSource { $0.claimName = "remote" }
                    }
                ]
            })
        var attachments: [StorageV1.VolumeAttachment] = []
        try await api.until {
            attachments = try await api.admin.list(StorageV1.VolumeAttachment.self)
            return !attachments.isEmpty
        }
        let attachment = attachments[0].metadata.name
        try await api.change(StorageV1.VolumeAttachment.self, attachment, in: nil, "status") {
            $0.status.attached = true
        }
        try await api.until {
            try await api.find(CoreV1.Node.self, "with-driver")?.status.volumesAttached.count == 1
        }
        try await api.admin.delete(
            CoreV1.Pod.self, namespace: namespace, name: "remote", DeleteOptions(gracePeriodSeconds: 0))
        try await api.until { try await api.admin.list(StorageV1.VolumeAttachment.self).isEmpty }
        try await api.admin.delete(CoreV1.Node.self, name: "with-driver")
    }

    /// A stateful set with claims, and a daemon set.
    private func runSets(_ api: RealAPI) async throws {
        let selector = MetaV1.LabelSelector { $0.matchLabels = ["app": "set"] }
        let template = CoreV1.PodTemplateSpec {
            $0.metadata.labels = ["app": "set"]
            $0.spec.containers = [CoreV1.Container(named: "c")]
        }
        _ = try await api.admin.create(
            AppsV1.StatefulSet {
                ($0.metadata.name, $0.metadata.namespace) = ("db", namespace)
                ($0.spec.selector, $0.spec.template) = (selector, template)
                $0.spec.persistentVolumeClaimRetentionPolicy =
                    AppsV1.StatefulSetPersistentVolumeClaimRetentionPolicy { $0.whenDeleted = "Delete" }
                $0.spec.volumeClaimTemplates = [
                    CoreV1.PersistentVolumeClaim {
                        $0.metadata.name = "data"
                        $0.spec.accessModes = ["ReadWriteOnce"]
                        $0.spec.resources.requests = ["storage": Quantity(1)]
                    }
                ]
            })
        _ = try await api.admin.create(CoreV1.Node { $0.metadata.name = "with-agent" })
        _ = try await api.admin.create(
            AppsV1.DaemonSet {
                ($0.metadata.name, $0.metadata.namespace) = ("agent", namespace)
                ($0.spec.selector, $0.spec.template) = (selector, template)
            })
        try await api.until { try await api.find(CoreV1.Pod.self, "db-0", in: namespace) != nil }
        try await api.until {
            try await api.find(AppsV1.DaemonSet.self, "agent", in: namespace)?.status.currentNumberScheduled == 1
        }
        for kind in [AppsV1.StatefulSet.messageType, AppsV1.DaemonSet.messageType] {
            let name = kind === AppsV1.DaemonSet.messageType ? "agent" : "db"
            _ = try await api.admin.delete(
                ResourceAddress(kind, namespace: namespace, name: name), DeleteOptions(propagation: .background))
        }
        try await api.until { try await api.find(CoreV1.Pod.self, "db-0", in: namespace) == nil }
    }

    /// Deletions in the background, in the foreground, and one that leaves orphans.
    private func collectGarbage(_ api: RealAPI) async throws {
        for policy in [DeleteOptions.Propagation.background, .foreground, .orphan] {
            let owner = try await api.admin.create(configMap("owner"))
            var child = configMap("child")
            child.metadata.ownerReferences = [MetaV1.OwnerReference(controller: owner.tree)]
            _ = try await api.admin.create(child)
            try await api.admin.delete(
                CoreV1.ConfigMap.self, namespace: namespace, name: "owner",
                DeleteOptions(propagation: policy))
            try await api.until {
                let owner = try await api.find(CoreV1.ConfigMap.self, "owner", in: namespace)
                let child = try await api.find(CoreV1.ConfigMap.self, "child", in: namespace)
                guard policy == .orphan else { return owner == nil && child == nil }
                return owner == nil && child?.metadata.ownerReferences.isEmpty == true
            }
        }
    }

    /// A node that falls silent, one with a taint that pods do not tolerate, and the deletion of all.
    private func loseNodes(_ api: RealAPI) async throws {
        for node in ["silent", "tainted", "deleted"] {
            _ = try await api.admin.create(CoreV1.Node { $0.metadata.name = node })
            _ = try await api.admin.create(pod("on-\(node)") { $0.spec.nodeName = node })
            try await api.change(CoreV1.Pod.self, "on-\(node)", in: namespace, "status") {
                $0.status.phase = "Running"
                $0.status.conditions = [
                    CoreV1.PodCondition {
                        $0.type = "Ready"
                        $0.status = "True"
                    }
                ]
            }
        }
        try await api.change(CoreV1.Node.self, "tainted") {
            $0.spec.taints.append(
                CoreV1.Taint {
                    $0.key = "example.com/closing"
                    $0.effect = "NoExecute"
                })
        }
        try await api.until { try await api.isGoing("on-tainted", in: namespace) }
        try await api.until {
            api.time.advance(by: .seconds(1))
            let pod = try await api.find(CoreV1.Pod.self, "on-silent", in: namespace)
            return pod?.isReady == false
        }
        for node in ["silent", "tainted", "deleted"] {
            try await api.admin.delete(CoreV1.Node.self, name: node)
            try await api.until {
                api.time.advance(by: .seconds(1))
                return try await api.find(CoreV1.Pod.self, "on-\(node)", in: namespace) == nil
            }
        }
    }

    private func deleteStorage(_ api: RealAPI) async throws {
        let request = ["storage": Quantity(1 << 30, format: .binarySI)]
        _ = try await api.admin.create(
            CoreV1.PersistentVolumeClaim {
                $0.metadata.name = "data"
                $0.metadata.namespace = namespace
                $0.spec.accessModes = ["ReadWriteOnce"]
                $0.spec.resources.requests = request
            })
        _ = try await api.admin.create(
            CoreV1.PersistentVolume {
                $0.metadata.name = "volume"
                $0.spec.accessModes = ["ReadWriteOnce"]
                $0.spec.capacity = request
                $0.spec.persistentVolumeSource.hostPath = CoreV1.HostPathVolumeSource {
                    $0.path = "/data"
                }
            })
        try await api.admin.delete(
            CoreV1.PersistentVolumeClaim.self, namespace: namespace, name: "data")
        try await api.admin.delete(CoreV1.PersistentVolume.self, name: "volume")
        try await api.admin.delete(StorageV1.VolumeAttributesClass.self, name: "fast")
        try await api.until {
            let claim = try await api.find(
                CoreV1.PersistentVolumeClaim.self, "data", in: namespace)
            let volume = try await api.find(CoreV1.PersistentVolume.self, "volume")
            let fast = try await api.find(StorageV1.VolumeAttributesClass.self, "fast")
            return claim == nil && volume == nil && fast == nil
        }
    }

    /// A policy with a field that its kind does not have.
    private func checkPolicy(_ api: RealAPI) async throws {
        let rule = AdmissionregistrationV1.NamedRuleWithOperations {
            $0.ruleWithOperations.operations = ["CREATE"]
            $0.ruleWithOperations.rule.apiGroups = ["apps"]
            $0.ruleWithOperations.rule.apiVersions = ["v1"]
            $0.ruleWithOperations.rule.resources = ["deployments"]
        }
        _ = try await api.admin.create(
            AdmissionPolicy {
                $0.metadata.name = "p"
                $0.spec.matchConstraints = AdmissionregistrationV1.MatchResources { $0.resourceRules = [rule] }
                $0.spec.validations = [AdmissionregistrationV1.Validation { $0.expression = "object.spec.size > 1" }]
            })
        try await api.until {
            let warnings = try await api.find(AdmissionPolicy.self, "p")?.status.typeChecking?.expressionWarnings
            return warnings?.first?.warning.contains("undefined field 'size'") == true
        }
    }

    private func aggregateRoles(_ api: RealAPI) async throws {
        _ = try await api.admin.create(
            RbacV1.ClusterRole {
                $0.metadata.name = "more"
                $0.metadata.labels = ["rbac.authorization.k8s.io/aggregate-to-view": "true"]
                $0.rules = [
                    RbacV1.PolicyRule {
                        $0.apiGroups = ["example.com"]
                        $0.resources = ["widgets"]
                        $0.verbs = ["get"]
                    }
                ]
            })
        try await api.until {
            let view = try await api.find(RbacV1.ClusterRole.self, "view")
            return view?.rules.contains { $0.apiGroups == ["example.com"] } ?? false
        }
    }

    private func pod(_ name: String, _ fill: (inout CoreV1.Pod) -> Void) -> CoreV1.Pod {
        CoreV1.Pod {
            $0.metadata.name = name
            $0.metadata.namespace = namespace
            $0.spec.containers = [CoreV1.Container(named: "c")]
            fill(&$0)
        }
    }

    private func configMap(_ name: String) -> CoreV1.ConfigMap {
        CoreV1.ConfigMap {
            $0.metadata.name = name
            $0.metadata.namespace = namespace
        }
    }
}

extension RealAPI {
    /// Whether a namespace has what controllers put into each.
    func isPrepared(_ namespace: String) async throws -> Bool {
        let account = try await find(CoreV1.ServiceAccount.self, "default", in: namespace)
        let certificates = try await find(CoreV1.ConfigMap.self, "kube-root-ca.crt", in: namespace)
        return account != nil && certificates != nil
    }

    fileprivate func isOwned(_ pod: String, in namespace: String) async throws -> Bool {
        let pod = try await find(CoreV1.Pod.self, pod, in: namespace)
        return pod?.metadata.controllerReference != nil
    }
}

extension AppsV1.Deployment {
    /// A deployment `web` whose pods have the label `app=web`.
    init(web namespace: String, replicas: Int) {
        self.init {
            $0.metadata.name = "web"
            $0.metadata.namespace = namespace
            $0.spec.replicas = replicas
            $0.spec.selector = MetaV1.LabelSelector { $0.matchLabels = ["app": "web"] }
            $0.spec.template.metadata.labels = ["app": "web"]
            $0.spec.template.spec.containers = [CoreV1.Container(named: "c")]
        }
    }
}
