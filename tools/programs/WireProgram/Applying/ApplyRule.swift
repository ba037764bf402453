import APIClient
import Manifests
import Wire

/// Decides what an apply without `--server-side` sends for an object.
///
/// A client-side apply needs its annotation. An object that cannot have one is applied on the server, and so is one that
/// a named manager has applied there, so that the fields that leave its file are still removed.
struct ApplyRule {
    enum Step {
        /// With the JSON of the object.
        case create([UInt8])
        case applyOnServer([UInt8])
        case patch(Patch)
        /// The outcome is that of the read.
        case keep
        case reject(String)
    }

    /// The limit for the names and values of all annotations of an object.
    private static let annotationsBytesMax: Int = 256 * 1024

    /// Nil for kubectl's.
    let manager: String?
    /// False with `--server-side=false`.
    var mayUseServer: Bool
    /// The qualified kinds whose objects `--prune` finds by the annotation.
    let prunedKinds: Set<String>

    var clientManager: String { manager ?? "kubectl-client-side-apply" }
    var serverManager: String { manager ?? FieldTakeover.kubectl }

    func step(for manifest: Manifest, after read: WriteOutcome) throws -> Step {
        let needsRecord: Bool = prunedKinds.contains(manifest.identity.qualifiedKind)
        let mayOmitRecord: Bool = mayUseServer && !needsRecord
        // All users share kubectl's manager, so this file may have only a part of what another one has applied.
        let isOwn: Bool = serverManager != FieldTakeover.kubectl || read.object.count > Self.annotationsBytesMax
        let staysOnServer: Bool = mayUseServer && isOwn && isAppliedOnServer(read.metadata)
        if mayOmitRecord, staysOnServer || read.code == 403 { return .applyOnServer(manifest.bytes) }
        guard let (recorded, record) = Self.record(of: try manifest.tree()) else {
            return .reject("metadata.annotations must be a map")
        }
        var wanted: ValueMap = recorded
        wanted[at: "metadata", "annotations", FieldTakeover.annotation] = .string(record)
        if mayOmitRecord, !Self.fits(wanted, over: read.metadata) { return .applyOnServer(manifest.bytes) }
        guard read.code != 404 else {
            wanted[at: "metadata", "resourceVersion"] = nil
            return .create(Self.withoutNulls(.map(wanted)).json)
        }
        guard read.isSuccess else { return .keep }
        if staysOnServer { return .applyOnServer(Value.map(wanted).json) }
        guard let current = read.object.jsonObject else { return .reject("the stored object cannot be read") }
        let stored: String = read.metadata.text("annotations", FieldTakeover.annotation)
        let isSameFile: Bool = Value.string(stored) == .string(record)
        guard let last = isSameFile ? recorded : stored.isEmpty ? ValueMap() : Array(stored.utf8).jsonObject else {
            return .reject("its annotation \(FieldTakeover.annotation) is not JSON: remove it")
        }
        let merge = ThreeWayPatch(for: manifest.identity)
        let patch: Patch? = merge.patch(from: last, to: wanted, of: current)
        // The last file only adds removals to a patch.
        if mayUseServer, manager != nil,
            let other = FieldTakeover.clientSideManagers(read.metadata).subtracting([clientManager]).min(),
            patch != merge.patch(from: recorded, to: wanted, of: current)
        {
            return .reject(
                "a client-side apply would remove the fields that \"\(other)\" has applied: use --server-side for "
                    + "both managers, or --server-side=false to replace the fields")
        }
        return patch.map(Step.patch) ?? .keep
    }

    /// Whether only the managed fields record the manager's last apply.
    func isAppliedOnServer(_ metadata: ValueMap) -> Bool {
        let entries: [ValueMap] = metadata.maps("managedFields").filter { $0.text("manager") == serverManager }
        guard entries.contains(where: { $0.isApply(of: serverManager) }) else { return false }
        if metadata.text("annotations", FieldTakeover.annotation).isEmpty { return true }
        // The server updates the annotation for kubectl's manager alone.
        return serverManager != FieldTakeover.kubectl && !entries.contains(where: FieldTakeover.ownsAnnotation)
    }

    /// Returns the object as its annotation has it, and that text. Nil if its annotations are not a map.
    private static func record(of given: ValueMap) -> (object: ValueMap, text: String)? {
        let value: Value = given[at: "metadata", "annotations"] ?? .null
        guard var annotations = value == .null ? ValueMap() : value.asMap else { return nil }
        var object: ValueMap = given
        // kubectl reads the annotations as strings.
        for entry in annotations.entries where entry.value == .null { annotations[entry.key] = .string("") }
        annotations[FieldTakeover.annotation] = nil
        object[at: "metadata", "annotations"] = .map(annotations)
        return (object, String(decoding: Value.map(object).json + [UInt8(ascii: "\n")], as: UTF8.self))
    }

    private static func fits(_ wanted: ValueMap, over metadata: ValueMap) -> Bool {
        let own: ValueMap = wanted.map("metadata", "annotations")
        let all: [ValueMap.Entry] = own.entries + metadata.map("annotations").entries.filter { own[$0.key] == nil }
        let bytes: Int = all.reduce(0) { $0 + $1.key.utf8.count + ($1.value.asString ?? "").utf8.count }
        return bytes <= annotationsBytesMax
    }

    /// A null removes a field in a patch, but would become an empty value in a new object.
    private static func withoutNulls(_ value: Value) -> Value {
        switch value {
        case .map(let map):
            var result = ValueMap()
            for entry in map.entries where entry.value != .null { result[entry.key] = withoutNulls(entry.value) }
            return .map(result)
        case .list(let items): return .list(items.map(withoutNulls))
        default: return value
        }
    }
}
