import Manifests
import Registry
import Wire

/// Gives the field manager of an apply what client-side `kubectl apply` owns.
///
/// An apply removes only the fields that its own manager has. Without a takeover, those of client-side apply would stay.
struct FieldTakeover {
    let manager: String

    static let kubectl: String = "kubectl"
    static let annotation: String = LastApplied.annotation
    /// Keeps the annotation, with which users can return to client-side apply.
    private static let annotationManager: String = "kubectl-last-applied"

    /// Returns the merge patch of an object's managed fields, or nil if there is nothing to take over.
    func patch(of metadata: ValueMap, at now: Timestamp) throws(JSONError) -> [UInt8]? {
        let (former, others) = Self.divided(metadata)
        var entries: [ValueMap] = others
        let needsKeeper =
            manager == Self.kubectl && metadata[at: "annotations", Self.annotation] != nil
            && !entries.contains { $0.isApply && Self.ownsAnnotation($0) }
        let index = entries.firstIndex { $0.isApply(of: manager) }
        guard !former.isEmpty || needsKeeper, var own = index.map({ entries.remove(at: $0) }) ?? former.first
        else { return nil }
        own["manager"] = .string(manager)
        own["operation"] = .string("Apply")
        // kubectl drops the client-side entries of other versions.
        for entry in former where entry["apiVersion"] == own["apiVersion"] {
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

    static func hasClientSideFields(_ metadata: ValueMap) -> Bool { !divided(metadata).former.isEmpty }

    /// Returns the result of a dry run without the fields that the takeover would remove, or nil if there are none.
    ///
    /// The server has yet to set the defaults among these fields again.
    func remainder(of object: ValueMap) -> ValueMap? {
        let (former, others) = Self.divided(object.map("metadata"))
        var kept: [ValueMap] = others.map { $0.map("fieldsV1") }
        if manager == Self.kubectl {
            var annotation = ValueMap()
            annotation[at: "f:metadata", "f:annotations", "f:\(Self.annotation)"] = .map(ValueMap())
            kept.append(annotation)
        }
        let removed: [ValueMap] = former.filter { $0["apiVersion"] == object["apiVersion"] }.map { $0.map("fieldsV1") }
        let result: ValueMap? = Self.remainder(of: .map(object), without: removed, keeping: kept)?.asMap
        return result == object ? nil : result
    }

    /// The field sets are in the format FieldsV1, and begin at the value.
    private static func remainder(of value: Value, without removed: [ValueMap], keeping kept: [ValueMap]) -> Value? {
        guard !removed.isEmpty else { return value }
        if kept.isEmpty, removed.contains(where: { $0.isEmpty || $0["."] != nil }) { return nil }
        switch value {
        case .map(var map):
            for entry in map.entries {
                func below(_ sets: [ValueMap]) -> [ValueMap] { sets.compactMap { $0["f:\(entry.key)"]?.asMap } }
                map[entry.key] = remainder(of: entry.value, without: below(removed), keeping: below(kept))
            }
            return .map(map)
        case .list(let items):
            return .list(
                items.compactMap { item in
                    func below(_ sets: [ValueMap]) -> [ValueMap] {
                        sets.flatMap(\.entries).filter { selects($0.key, item) }.compactMap(\.value.asMap)
                    }
                    return remainder(of: item, without: below(removed), keeping: below(kept))
                })
        default: return value
        }
    }

    /// Whether a step such as `k:{"name":"web"}` or `v:"a"` names an item of a list.
    private static func selects(_ step: String, _ item: Value) -> Bool {
        let json: [UInt8] = Array(step.utf8.dropFirst(2))
        guard step.hasPrefix("k:") else { return step.hasPrefix("v:") && json == item.json }
        return json.jsonObject?.entries.allSatisfy { item.asMap?[$0.key] == $0.value } == true
    }

    static func clientSideManagers(_ metadata: ValueMap) -> Set<String> {
        Set(metadata.maps("managedFields").filter { !$0.isApply && ownsAnnotation($0) }.map { $0.text("manager") })
            // `submit` has only copied the annotation, along with fields that no manifest has.
            .subtracting([Cluster.userAgent])
    }

    /// Returns the managed fields of client-side apply, and the others.
    private static func divided(_ metadata: ValueMap) -> (former: [ValueMap], others: [ValueMap]) {
        let entries: [ValueMap] = metadata.maps("managedFields")
        let clientSide: Set<String> = clientSideManagers(metadata)
        func isFormer(_ entry: ValueMap) -> Bool {
            !entry.isApply && entry.text("subresource").isEmpty && clientSide.contains(entry.text("manager"))
        }
        return (entries.filter(isFormer), entries.filter { !isFormer($0) })
    }

    static func ownsAnnotation(_ entry: ValueMap) -> Bool {
        entry[at: "fieldsV1", "f:metadata", "f:annotations", "f:\(annotation)"] != nil
    }
}

extension ValueMap {
    fileprivate var isApply: Bool { text("operation") == "Apply" }

    /// Whether this entry of managed fields has what a manager has applied to the object itself.
    func isApply(of manager: String) -> Bool { isApply && text("manager") == manager && text("subresource").isEmpty }
}
