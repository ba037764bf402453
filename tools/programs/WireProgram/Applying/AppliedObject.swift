import Manifests
import Wire

/// An object before and after an apply.
struct AppliedObject {
    /// The raw values are kubectl's words.
    enum Change: String {
        case created, configured, unchanged
        /// The object could not be read before.
        case unknown = "serverside-applied"
    }

    let manifest: Manifest
    /// Nil if it was not read.
    let before: WriteOutcome?
    /// Nil if a diff could not check it, because its namespace or its kind is new.
    let after: WriteOutcome?
    /// Of a server-side apply; nil for a client-side one.
    let manager: String?

    var change: Change {
        guard let after, after.code != 201, before?.isMissing != true else { return .created }
        guard let before, before.isSuccess else { return .unknown }
        guard before.object != after.object, !isChangedOnlyByOthers else { return .unchanged }
        let versions: [Manifest] = [before, after].map(content)
        return versions[0].bytes == versions[1].bytes ? .unchanged : .configured
    }

    /// Returns a version of the object without the server's records, and without a status that the apply does not set.
    func content(_ outcome: WriteOutcome) -> Manifest {
        var json: [UInt8] = outcome.object
        if var object = json.jsonObject {
            object.remove(["managedFields", "resourceVersion", "generation"], from: "metadata")
            object.remove([FieldTakeover.annotation], from: "metadata", "annotations")
            if object.map("metadata", "annotations").isEmpty { object.remove(["annotations"], from: "metadata") }
            if [before, after].allSatisfy({ entry(in: $0)?[at: "fieldsV1", "f:status"] == nil }) {
                object["status"] = nil
            }
            json = Value.map(object).json
        }
        return Manifest(manifest.identity, json: json, source: manifest.origin.file)
    }

    /// Another client can write between the read and the apply. An apply with an effect would have the latest time.
    private var isChangedOnlyByOthers: Bool {
        // The dry run of a takeover removes fields without an apply.
        guard !FieldTakeover.hasClientSideFields(before?.metadata ?? ValueMap()) else { return false }
        guard let own = entry(in: after), own == entry(in: before), !own.text("time").isEmpty else { return false }
        let entries: [ValueMap] = after?.metadata.maps("managedFields") ?? []
        return entries.contains { own.text("time").utf8.lexicographicallyPrecedes($0.text("time").utf8) }
    }

    private func entry(in outcome: WriteOutcome?) -> ValueMap? {
        guard let manager else { return nil }
        return outcome?.metadata.maps("managedFields").first { $0.isApply(of: manager) }
    }
}
