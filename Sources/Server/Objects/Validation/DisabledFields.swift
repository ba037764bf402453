public import Kubernetes
package import Wire

/// The fields of features that are off. They are removed when an object is written, so that nobody relies on a field
/// that nothing acts on. An object that has one already keeps it.
///
/// - Source: The `dropDisabled...` functions in pkg/registry/\*/\*/strategy.go and pkg/api/pod/util.go.
public struct DisabledFields: Sendable {
    /// Fields that belong to a feature gate. An object that uses one of them keeps all.
    private struct Row: Sendable {
        let feature: String
        let places: [Place]

        init(_ feature: String, _ places: Place...) { (self.feature, self.places) = (feature, places) }
    }

    /// The fields of a row in one type.
    private struct Place: Sendable {
        let type: MessageType
        let fields: [Int]
        /// Whether the field of a message belongs to the feature, if that depends on its value.
        let isMeant: (@Sendable (Message) -> Bool)?

        func isUsed(by message: Message) -> Bool {
            fields.contains { message[$0] != nil } && isMeant?(message) != false
        }
    }

    private static func fields<View: MessageView>(
        _ view: View.Type, _ fields: String..., isMeant: (@Sendable (Message) -> Bool)? = nil
    ) -> Place {
        Place(type: View.messageType, fields: fields.map(View.number), isMeant: isMeant)
    }

    private static let pods = [
        Row("ClusterTrustBundleProjection", fields(CoreV1.VolumeProjection.self, "clusterTrustBundle")),
        Row(
            "ContainerRestartRules", fields(CoreV1.Container.self, "restartPolicyRules"),
            fields(CoreV1.Container.self, "restartPolicy") {
                // Sidecars have this value.
                CoreV1.Container(unchecked: $0).restartPolicy != "Always"
            }, fields(CoreV1.EphemeralContainerCommon.self, "restartPolicy", "restartPolicyRules")),
        Row("ContainerStopSignals", fields(CoreV1.Lifecycle.self, "stopSignal")),
        Row("DRAExtendedResource", fields(CoreV1.PodStatus.self, "extendedResourceClaimStatus")),
        Row("DRANodeAllocatableResources", fields(CoreV1.PodStatus.self, "nodeAllocatableResourceClaimStatuses")),
        Row("EnvFiles", fields(CoreV1.EnvVarSource.self, "fileKeyRef")),
        Row("GenericWorkload", fields(CoreV1.PodSpec.self, "schedulingGroup")),
        Row("HostnameOverride", fields(CoreV1.PodSpec.self, "hostnameOverride")),
        Row("ImageVolumeWithDigest", fields(CoreV1.VolumeMountStatus.self, "volumeStatus")),
        Row(
            "InPlacePodLevelResourcesVerticalScaling", fields(CoreV1.PodStatus.self, "resources", "allocatedResources")),
        Row("MatchLabelKeysInPodTopologySpread", fields(CoreV1.TopologySpreadConstraint.self, "matchLabelKeys")),
        Row("PodCertificateRequest", fields(CoreV1.VolumeProjection.self, "podCertificate")),
        Row("PodLevelResources", fields(CoreV1.PodSpec.self, "resources")),
        Row("ResourceHealthStatus", fields(CoreV1.ContainerStatus.self, "allocatedResourcesStatus")),
        Row("ResourceHealthStatusMessage", fields(CoreV1.ResourceHealth.self, "message")),
    ]

    private static let devices = [
        Row(
            "DRAConsumableCapacity", fields(ResourceV1.Device.self, "allowMultipleAllocations"),
            fields(ResourceV1.DeviceCapacity.self, "requestPolicy"),
            fields(ResourceV1.DeviceConstraint.self, "distinctAttribute"),
            fields(ResourceV1.ExactDeviceRequest.self, "capacity"),
            fields(ResourceV1.DeviceSubRequest.self, "capacity"),
            fields(ResourceV1.DeviceRequestAllocationResult.self, "shareID", "consumedCapacity"),
            fields(ResourceV1.AllocatedDeviceStatus.self, "shareID")),
        Row(
            "DRADeviceBindingConditions",
            fields(ResourceV1.Device.self, "bindingConditions", "bindingFailureConditions", "bindsToNode"),
            fields(
                ResourceV1.DeviceRequestAllocationResult.self, "bindingConditions", "bindingFailureConditions")),
        Row(
            "DRADeviceTaints", fields(ResourceV1.Device.self, "taints"),
            fields(ResourceV1.ExactDeviceRequest.self, "tolerations"),
            fields(ResourceV1.DeviceSubRequest.self, "tolerations")),
        Row("DRAExtendedResource", fields(ResourceV1.DeviceClassSpec.self, "extendedResourceName")),
        Row("DRAListTypeAttributes", fields(ResourceV1.DeviceAttribute.self, "ints", "bools", "strings", "versions")),
        Row("DRANodeAllocatableResources", fields(ResourceV1.Device.self, "nodeAllocatableResourceMappings")),
        Row(
            "DRAPartitionableDevices",
            fields(ResourceV1.ResourceSliceSpec.self, "sharedCounters", "perDeviceNodeSelection"),
            fields(ResourceV1.Device.self, "consumesCounters", "nodeName", "nodeSelector", "allNodes")),
        Row("DRAPrioritizedList", fields(ResourceV1.DeviceRequest.self, "firstAvailable")),
        Row("DRAResourceClaimDeviceStatus", fields(ResourceV1.ResourceClaimStatus.self, "devices")),
    ]

    private static let others = [
        Row("CoordinatedLeaderElection", fields(CoordinationV1.LeaseSpec.self, "strategy")),
        Row("CoordinatedLeaderElection", fields(CoordinationV1.LeaseSpec.self, "preferredHolder")),
        Row(
            "CRDObservedGenerationTracking",
            fields(ApiextensionsV1.CustomResourceDefinitionStatus.self, "observedGeneration"),
            fields(ApiextensionsV1.CustomResourceDefinitionCondition.self, "observedGeneration")),
        Row(
            "CrossNamespaceVolumeDataSource",
            fields(CoreV1.PersistentVolumeClaimSpec.self, "dataSourceRef") {
                CoreV1.PersistentVolumeClaimSpec(unchecked: $0).dataSourceRef?.namespace?.isEmpty == false
            }),
        // Removed in v1.24, but the fields are still there.
        Row("DynamicKubeletConfig", fields(CoreV1.NodeSpec.self, "configSource")),
        Row("DynamicKubeletConfig", fields(CoreV1.NodeStatus.self, "config")),
        Row("HPAConfigurableTolerance", fields(AutoscalingV2.HPAScalingRules.self, "tolerance")),
        Row("MaxUnavailableStatefulSet", fields(AppsV1.RollingUpdateStatefulSetStrategy.self, "maxUnavailable")),
        Row("VolumeLimitScaling", fields(StorageV1.CSIDriverSpec.self, "preventPodSchedulingIfMissing")),
    ]

    private static let groupsOfPods = [
        Row(
            "DRAWorkloadResourceClaims", fields(SchedulingV1alpha2.PodGroupSpec.self, "resourceClaims"),
            fields(SchedulingV1alpha2.PodGroupTemplate.self, "resourceClaims")),
        Row("DRAWorkloadResourceClaims", fields(SchedulingV1alpha2.PodGroupStatus.self, "resourceClaimStatuses")),
        Row(
            "TopologyAwareWorkloadScheduling", fields(SchedulingV1alpha2.PodGroupSpec.self, "schedulingConstraints"),
            fields(SchedulingV1alpha2.PodGroupTemplate.self, "schedulingConstraints")),
        Row(
            "WorkloadAwarePreemption", fields(SchedulingV1alpha2.PodGroupSpec.self, "priorityClassName", "priority"),
            fields(
                SchedulingV1alpha2.PodGroupTemplate.self, "disruptionMode", "priorityClassName", "priority")),
    ]

    /// A set of rows, by their places among those that are off.
    fileprivate struct Rows: OptionSet {
        let rawValue: UInt64
        init(rawValue: UInt64) { self.rawValue = rawValue }
        init(_ index: Int) { rawValue = 1 << UInt64(index) }
    }

    /// With the defaults of v1.36.
    public static let standard = DisabledFields(Features())

    private let plans: [MessageType: Plan]
    /// The feature of each row that is off.
    private let features: [String]

    public init(_ features: Features) {
        let rows = (Self.pods + Self.devices + Self.others + Self.groupsOfPods).filter { !features[$0.feature] }
        precondition(rows.count <= UInt64.bitWidth, "a set of rows has one bit for each")
        var plans: [MessageType: Plan] = [:]
        for (index, row) in rows.enumerated() {
            for place in row.places {
                let plan = plans[place.type] ?? Plan()
                plan.own.append((Rows(index), place))
                plans[place.type] = plan
            }
        }
        var hasGrown = true
        while hasGrown {
            hasGrown = false
            for type in Schema.messageTypes where plans[type] == nil {
                guard type.fields.contains(where: { $0.type.map { plans[$0] != nil } ?? false }) else { continue }
                plans[type] = Plan()
                hasGrown = true
            }
        }
        for (type, plan) in plans {
            plan.children = type.fields.compactMap { field in
                field.type.flatMap { plans[$0] }.map { (field.number, $0) }
            }
        }
        self.plans = plans
        self.features = rows.map(\.feature)
    }

    /// Removes the fields from an object that is written.
    ///
    /// - Parameter old: The stored object for an update, nil for a create.
    func remove(from new: inout Message, old: Message?) {
        guard let plan = plans[new.type] else { return }
        var used = plan.rows(in: new, besides: old)
        if used.isEmpty { return }
        if let old { used.subtract(plan.rows(in: old)) }
        if !used.isEmpty { plan.remove(used, from: &new) }
    }

    /// Whether an object of a type can have one of the fields.
    package func concern(_ type: MessageType) -> Bool { plans[type] != nil }

    /// Returns the fields that a new object would lose, each with its feature gate.
    package func fields(in message: Message, at path: String = "") -> [(path: String, feature: String)] {
        guard let plan = plans[message.type], !plan.rows(in: message).isEmpty else { return [] }
        var found: [(path: String, feature: String)] = []
        for field in message.type.fields {
            guard let value = message[field.number] else { continue }
            let inner = field.isInline ? path : path.isEmpty ? field.name : "\(path).\(field.name)"
            if let own = plan.own.first(where: { $1.fields.contains(field.number) && $1.isUsed(by: message) }) {
                found.append((inner, features[own.mark.rawValue.trailingZeroBitCount]))
            } else {
                found += fields(below: value, at: inner)
            }
        }
        return found
    }

    private func fields(below value: Value, at path: String) -> [(path: String, feature: String)] {
        switch value {
        case .message(let child): fields(in: child, at: path)
        case .list(let list): list.enumerated().flatMap { fields(below: $1, at: "\(path)[\($0)]") }
        case .map(let map): map.entries.flatMap { fields(below: $0.value, at: "\(path)[\($0.key)]") }
        default: []
        }
    }

    /// Where the fields are in a message type and its nested types.
    private final class Plan: @unchecked Sendable {  // written only while the table of plans is created
        var own: [(mark: Rows, place: Place)] = []
        var children: [(number: Int, plan: Plan)] = []

        /// Returns the rows with a field that a message uses, without looking into parts that `old` has too.
        func rows(in message: Message, besides old: Message? = nil) -> Rows {
            var used: Rows = []
            for (mark, place) in own where place.isUsed(by: message) { used.insert(mark) }
            let present = message.fieldNumbers
            for (number, plan) in children where present.contains(number) {
                if let old, message.hasSame(number, as: old) { continue }
                switch message[number] {
                case .message(let child)?:
                    let before: Message? = if case .message(let before)? = old?[number] { before } else { nil }
                    used.formUnion(plan.rows(in: child, besides: before))
                case .list(let elements)?:
                    for case .message(let child) in elements { used.formUnion(plan.rows(in: child)) }
                case .map(let map)?:
                    for case .message(let child) in map.entries.lazy.map(\.value) {
                        used.formUnion(plan.rows(in: child))
                    }
                default: break
                }
            }
            return used
        }

        func remove(_ marks: Rows, from message: inout Message) {
            for (mark, place) in own where marks.contains(mark) && place.isUsed(by: message) {
                for number in place.fields { message[number] = nil }
            }
            for (number, plan) in children {
                switch message[number] {
                case .message(var child)?:
                    guard !plan.rows(in: child).isDisjoint(with: marks) else { continue }
                    plan.remove(marks, from: &child)
                    message[number] = child.isEmpty ? nil : .message(child)
                case .list?: message.modifyElements(number) { plan.remove(marks, from: &$0) }
                case .map(var map)?:
                    for entry in map.entries {
                        guard case .message(var child) = entry.value else { continue }
                        plan.remove(marks, from: &child)
                        map[entry.key] = .message(child)
                    }
                    message[number] = .map(map)
                default: break
                }
            }
        }
    }
}
