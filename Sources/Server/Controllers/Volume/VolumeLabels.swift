import Wire
import APIClient
import Kubernetes

/// How the pods of a cluster want to mount volumes on nodes with SELinux. Two pods whose labels or policies for a volume
/// differ can't use it on the same node.
///
/// - Source: pkg/controller/volume/selinuxwarning, including the messages.
struct VolumeLabels: Sendable {
    /// How a pod wants a volume.
    struct Use: Hashable, Sendable {
        /// `user:role:type:level`; empty if the files are labeled one by one.
        var label: String
        /// `MountOption` or `Recursive`.
        var policy: String
    }

    /// What two pods want differently, told to the first.
    struct Conflict: Hashable, Sendable {
        /// `SELinuxLabel` or `SELinuxChangePolicy`.
        var property: String
        var pod: ObjectKey
        var value: String
        var otherPod: ObjectKey
        var otherValue: String

        var reason: String { property + "Conflict" }

        /// Does not name pods of other namespaces.
        var message: String {
            let end = "If both pods land on the same node, only one of them may access the volume."
            guard pod.namespace == otherPod.namespace else {
                return "\(property)\"\(value)\" conflicts with another pod that uses the same volume as this pod "
                    + "with a different \(property). \(end)"
            }
            return "\(property) \"\(value)\" conflicts with pod \(otherPod.name) that uses the same volume as this pod "
                + "with \(property) \"\(otherValue)\". \(end)"
        }
    }

    /// A pod is compared with this many others, because all pairs could be in conflict.
    private static let othersMax: Int = 16

    private var volumes: [String: [ObjectKey: Use]] = [:]
    private var volumesOfPods: [ObjectKey: Set<String>] = [:]

    /// Records what a pod wants, by the identity of the volumes. Returns the conflicts that are new because of it.
    mutating func set(_ pod: ObjectKey, _ uses: [String: Use]) -> [Conflict] {
        var found: [Conflict] = []
        for (volume, use) in uses.sorted(by: { $0.key < $1.key }) where volumes[volume]?[pod] != use {
            volumes[volume, default: [:]][pod] = use
            let others = (volumes[volume] ?? [:]).filter { $0.value != use }.sorted { $0.key < $1.key }
            for (other, otherUse) in others.prefix(Self.othersMax) {
                found += Self.conflicts(pod, use, other, otherUse) + Self.conflicts(other, otherUse, pod, use)
            }
        }
        for volume in (volumesOfPods[pod] ?? []).subtracting(uses.keys) { remove(pod, from: volume) }
        volumesOfPods[pod] = uses.isEmpty ? nil : Set(uses.keys)
        return found
    }

    private mutating func remove(_ pod: ObjectKey, from volume: String) {
        volumes[volume]?[pod] = nil
        if volumes[volume]?.isEmpty == true { volumes[volume] = nil }
    }

    /// All conflicts, told to both pods.
    var conflicts: Set<Conflict> {
        var all: Set<Conflict> = []
        for pods in volumes.values where pods.count > 1 {
            let sorted = pods.sorted { $0.key < $1.key }
            for (use, same) in Dictionary(grouping: sorted, by: \.value) {
                for (other, otherUse) in sorted.lazy.filter({ $0.value != use }).prefix(Self.othersMax) {
                    for (pod, _) in same { all.formUnion(Self.conflicts(pod, use, other, otherUse)) }
                }
            }
        }
        return all
    }

    private static func conflicts(_ pod: ObjectKey, _ use: Use, _ other: ObjectKey, _ otherUse: Use) -> [Conflict] {
        var found: [Conflict] = []
        if use.policy != otherUse.policy {
            found.append(
                Conflict(
                    property: "SELinuxChangePolicy", pod: pod, value: use.policy, otherPod: other,
                    otherValue: otherUse.policy))
        }
        if differ(use.label, otherUse.label) {
            found.append(
                Conflict(
                    property: "SELinuxLabel", pod: pod, value: use.label, otherPod: other, otherValue: otherUse.label))
        }
        return found
    }

    /// Whether two labels exclude each other. Nodes fill in missing users, roles and types, so that these may be equal.
    private static func differ(_ label: String, _ other: String) -> Bool {
        let (parts, others) = (parts(of: label), parts(of: other))
        return parts[3] != others[3]
            || zip(parts, others).prefix(3).contains { $0 != $1 && !$0.isEmpty && !$1.isEmpty }
    }

    private static func parts(of label: String) -> [Substring] {
        let parts = label.split(separator: ":", maxSplits: 3, omittingEmptySubsequences: false)
        return parts + Array(repeating: "", count: 4 - parts.count)
    }
}

extension CoreV1.Pod {
    /// The SELinux labels that the containers want each volume with, by the volume's name in the pod. A volume that no
    /// container mounts is not there.
    var volumeLabels: [String: Set<String>] {
        var labels: [String: Set<String>] = [:]
        let shared = spec.securityContext?.seLinuxOptions?.label
        func add(_ mounts: [CoreV1.VolumeMount], _ options: CoreV1.SELinuxOptions?) {
            let label = options?.label ?? shared
            guard Budget.spend(steps: mounts.count * (label?.utf8.count ?? 0) / 64) else { return }
            for mount in mounts { labels[mount.name, default: []].formUnion([label].compactMap { $0 }) }
        }
        for container in spec.initContainers + spec.containers {
            add(container.volumeMounts, container.securityContext?.seLinuxOptions)
        }
        for container in spec.ephemeralContainers.map(\.ephemeralContainerCommon) {
            add(container.volumeMounts, container.securityContext?.seLinuxOptions)
        }
        return labels
    }

    /// Returns how the pod wants a volume.
    ///
    /// - Parameter isMountedWithLabel: Whether the volume's driver can mount it with a label.
    func use(label: String, isMountedWithLabel: Bool) -> VolumeLabels.Use {
        let policy = spec.securityContext?.seLinuxChangePolicy ?? "MountOption"
        guard isMountedWithLabel, policy != "Recursive", !label.isEmpty else {
            return VolumeLabels.Use(label: "", policy: "Recursive")
        }
        return VolumeLabels.Use(label: label, policy: policy)
    }
}

extension CoreV1.SELinuxOptions {
    /// Empty if no part is given.
    fileprivate var label: String {
        let parts = [user, role, type, level]
        return parts.allSatisfy(\.isEmpty) ? "" : parts.joined(separator: ":")
    }
}
