import APIErrors
import Manifests
import Registry
import Wire

/// Gives the field manager of an apply what client-side `kubectl apply` and `submit --apply` own.
///
/// An apply removes only the fields that its own manager has. Without a takeover, those of the other tools would stay.
struct FieldTakeover {
    let manager: String

    static let kubectl: String = "kubectl"
    private static let annotation: String = LastApplied.annotation
    /// Keeps the annotation, with which users can return to client-side apply.
    private static let annotationManager: String = "kubectl-last-applied"

    /// Returns the merge patch of an object's managed fields, or nil if there is nothing to take over.
    func patch(of metadata: ValueMap, at now: Timestamp) throws(JSONError) -> [UInt8]? {
        let before = metadata.maps("managedFields")
        let clientSide = Set(before.filter { !$0.isApply && Self.ownsAnnotation($0) }.map { $0.text("manager") })
            // `submit` has only copied the annotation, along with fields that no manifest has.
            .subtracting([Cluster.userAgent])
        func isFormer(_ entry: ValueMap) -> Bool {
            let isOfSubmit = takesFromSubmit && entry.isApply && entry.text("manager") == Cluster.userAgent
            let isClientSide = !entry.isApply && clientSide.contains(entry.text("manager"))
            return entry.text("subresource").isEmpty && (isOfSubmit || isClientSide)
        }
        let former = before.filter(isFormer)
        var entries = before.filter { !isFormer($0) }
        let needsKeeper =
            manager == Self.kubectl && metadata[at: "annotations", Self.annotation] != nil
            && !entries.contains { $0.isApply && Self.ownsAnnotation($0) }
        let index = entries.firstIndex { $0.isApply && $0.text("manager") == manager && $0.text("subresource").isEmpty }
        guard !former.isEmpty || needsKeeper, var own = index.map({ entries.remove(at: $0) }) ?? former.first
        else { return nil }
        own["manager"] = .string(manager)
        own["operation"] = .string("Apply")
        // kubectl drops the client-side entries of other versions.
        for entry in former where entry.isApply || entry["apiVersion"] == own["apiVersion"] {
            let fields = try [own, entry].map { (entry) throws(JSONError) in
                try FieldSet(json: Value.map(entry.map("fieldsV1")).json)
            }
            own["fieldsV1"] = try Value(json: fields[0].union(fields[1]).json)
        }
        entries.append(own)
        if needsKeeper {
            own["manager"] = .string(Self.annotationManager)
            own["time"] = .string(now.rfc3339)
            own["fieldsV1"] = try Value(json: FieldSet(paths: [["metadata", "annotations", Self.annotation]]).json)
            entries.append(own)
        }
        var patch = ValueMap()
        patch[at: "metadata", "resourceVersion"] = metadata["resourceVersion"]
        patch[at: "metadata", "managedFields"] = .list(entries.map(Value.map))
        return Value.map(patch).json
    }

    /// Whether an apply has failed only because it changes fields that it is about to take over.
    func mayForce(after outcome: WriteOutcome) -> Bool {
        // Kubernetes names the other manager only in the text of a cause.
        takesFromSubmit && !outcome.conflicts.isEmpty
            && outcome.conflicts.allSatisfy { $0.message == "conflict with \"\(Cluster.userAgent)\"" }
    }

    /// Whoever names another manager shares the object with it.
    private var takesFromSubmit: Bool { manager == Self.kubectl }

    private static func ownsAnnotation(_ entry: ValueMap) -> Bool {
        entry[at: "fieldsV1", "f:metadata", "f:annotations", "f:\(annotation)"] != nil
    }
}

extension ValueMap {
    fileprivate var isApply: Bool { text("operation") == "Apply" }
}
