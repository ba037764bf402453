import APIClient
import Kubernetes
import Wire

/// The remaining content of a namespace that is being deleted.
struct NamespaceContent: Hashable, Sendable {
    /// Number of remaining objects of each resource: `pods.`, `deployments.apps`.
    var counts: [String: Int] = [:]
    /// Number of remaining objects with each finalizer.
    var finalizers: [String: Int] = [:]
    /// Why objects could not be deleted.
    var failures: [String] = []
    /// Why the resources of an API version are not known.
    var undiscovered: [String: String] = [:]
    /// The kinds that were found empty.
    var cleared: Set<MessageType> = []

    /// Maximum number of finalizers that a condition names.
    private static let listedMax: Int = 100

    var isEmpty: Bool { counts.isEmpty && failures.isEmpty && undiscovered.isEmpty }

    /// What the namespace waits for. Errors are left out, since their text may differ in each attempt.
    var summary: String {
        let findings: [Finding] = [remaining, held, discovery].filter(\.isBad)
        return (findings.map(\.message) + (failures.isEmpty ? [] : ["Deletions fail: see its conditions"]))
            .joined(separator: ". ")
    }

    /// Records the remaining objects of a resource.
    mutating func add(_ resource: String, _ objects: [Message]) {
        guard !objects.isEmpty else { return }
        counts[resource] = objects.count
        for object in objects {
            for finalizer in object.objectMeta.finalizers {
                finalizers[finalizer, default: 0] += 1
            }
        }
    }

    /// Sets the conditions that report the remaining content.
    func apply(to status: inout CoreV1.NamespaceStatus, now: Timestamp) {
        status.setCondition("NamespaceDeletionDiscoveryFailure", discovery, now)
        status.setCondition(
            "NamespaceDeletionGroupVersionParsingFailure",
            (
                false, "ParsedGroupVersions", "All legacy kube types successfully parsed"
            ), now)
        status.setCondition("NamespaceDeletionContentFailure", failure, now)
        status.setCondition("NamespaceContentRemaining", remaining, now)
        status.setCondition("NamespaceFinalizersRemaining", held, now)
    }

    typealias Finding = (isBad: Bool, reason: String, message: String)

    private var discovery: Finding {
        guard !undiscovered.isEmpty else {
            return (false, "ResourcesDiscovered", "All resources successfully discovered")
        }
        let list = undiscovered.sorted { $0.key < $1.key }.map { "\($0.key): \($0.value)" }.joined(separator: ", ")
        let message =
            "Discovery failed for some groups, \(undiscovered.count) failing: "
            + "unable to retrieve the complete list of server APIs: \(list)"
        return (true, "DiscoveryFailed", message)
    }

    private var failure: Finding {
        guard !failures.isEmpty else {
            let message = "All content successfully deleted, may be waiting on finalization"
            return (false, "ContentDeleted", message)
        }
        let list = failures.sorted().joined(separator: ", ")
        let message =
            "Failed to delete all resource types, \(failures.count) remaining: \(list)"
        return (true, "ContentDeletionFailed", message)
    }

    private var remaining: Finding {
        guard !counts.isEmpty else {
            return (false, "ContentRemoved", "All content successfully removed")
        }
        let list = counts.sorted { $0.key < $1.key }
            .map { "\($0.key) has \($0.value) resource instances" }.joined(separator: ", ")
        return (true, "SomeResourcesRemain", "Some resources are remaining: \(list)")
    }

    private var held: Finding {
        guard !finalizers.isEmpty else {
            let message = "All content-preserving finalizers finished"
            return (false, "ContentHasNoFinalizers", message)
        }
        let list = finalizers.sorted { $0.key < $1.key }.prefix(Self.listedMax)
            .map { "\($0.key) in \($0.value) resource instances" }.joined(separator: ", ")
        let rest = finalizers.count > Self.listedMax ? ", and \(finalizers.count - Self.listedMax) more" : ""
        let message = "Some content in the namespace has finalizers remaining: \(list)\(rest)"
        return (true, "SomeFinalizersRemain", message)
    }
}

extension CoreV1.NamespaceStatus {
    fileprivate mutating func setCondition(
        _ type: String, _ finding: NamespaceContent.Finding, _ now: Timestamp
    ) {
        conditions.set(type, finding.isBad ? "True" : "False", reason: finding.reason, finding.message, now: now)
    }
}
