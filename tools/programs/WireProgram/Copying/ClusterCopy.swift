import Manifests
import Wire

/// The objects of a cluster, as another cluster can create them.
struct ClusterCopy {
    /// In the order of their creation.
    private(set) var objects: [ValueMap] = []
    private var ownedCount = 0
    private var orphanCount = 0
    private var standardCount = 0
    private var retainedCount = 0

    /// The state of a cluster's own nodes, requests and allocations.
    private static let localResources: Set = [
        "events", "events.events.k8s.io", "nodes", "leases.coordination.k8s.io", "leasecandidates.coordination.k8s.io",
        "ipaddresses.networking.k8s.io", "volumeattachments.storage.k8s.io", "csinodes.storage.k8s.io",
        "csistoragecapacities.storage.k8s.io", "resourceslices.resource.k8s.io",
        "certificatesigningrequests.certificates.k8s.io",
    ]

    /// Whether a complete copy has the objects of a resource.
    static func includes(_ resource: APIResource) -> Bool { !localResources.contains(resource.qualifiedName) }

    /// - Parameter isComplete: False if the user has named the resources, and so gets their standard objects too.
    init(of originals: [ValueMap], isComplete: Bool, includesOwned: Bool) {
        let withoutSelector = Set(
            originals.filter { ObjectIdentity($0).qualifiedKind == "Service" && $0.map("spec", "selector").isEmpty }
                .map(Self.path))
        var stages: [CreationOrder: [ValueMap]] = [:]
        for original in originals {
            let identity = ObjectIdentity(original)
            if isComplete, Self.isStandard(original, identity) {
                standardCount += 1
            } else if isComplete, identity.qualifiedKind == "Endpoints", !withoutSelector.contains(Self.path(original))
            {
                ownedCount += 1
            } else if !includesOwned, Self.isLeftToOwner(original, identity) {
                ownedCount += 1
            } else {
                var object: ValueMap = original
                if object.removeOwners() { orphanCount += 1 }
                object.makePortable()
                if object.retainStorage() { retainedCount += 1 }
                stages[CreationOrder(of: identity), default: []].append(object)
            }
        }
        objects = stages.sorted { $0.key < $1.key }.flatMap(\.value)
    }

    /// What the user should know about the difference between the cluster and the copy.
    var notes: [String] {
        var notes: [String] = []
        if standardCount > 0 { notes.append("objects left out because every cluster has them: \(standardCount)") }
        if ownedCount > 0 {
            notes.append(
                "objects left out because a controller, a pod or a node owns them: \(ownedCount) (see --include-owned)")
        }
        if orphanCount > 0 { notes.append("objects written without their owner references: \(orphanCount)") }
        if retainedCount > 0 {
            notes.append(
                "volumes and snapshots set to Retain, so that the copy cannot delete their data: \(retainedCount)")
        }
        return notes
    }

    private static func path(_ object: ValueMap) -> String {
        "\(object.text("metadata", "namespace"))/\(object.text("metadata", "name"))"
    }

    /// A bootstrap token would let the nodes of the original join the copy.
    private static func isStandard(_ object: ValueMap, _ identity: ObjectIdentity) -> Bool {
        StandardObjects.match(object, in: identity.namespace) == .unchanged
            || identity.qualifiedKind == "Secret" && object.text("type") == "bootstrap.kubernetes.io/token"
    }

    /// Only a controller creates an object again, and not its data. What a pod or a node owns ends with it.
    private static func isLeftToOwner(_ object: ValueMap, _ identity: ObjectIdentity) -> Bool {
        let owners: [ValueMap] = object.maps("metadata", "ownerReferences")
        switch identity.qualifiedKind {
        case "PersistentVolume", "Secret", "ConfigMap": return false
        case "PersistentVolumeClaim": return owners.contains { $0.text("kind") == "Pod" }
        default:
            return owners.contains { $0["controller"] == .bool(true) || ["Pod", "Node"].contains($0.text("kind")) }
        }
    }
}
