import Kubernetes
import Wire

/// A pod template as stored in a ControllerRevision: a strategic merge patch that restores the template of the
/// workload.
///
/// The bytes are the same as those that Kubernetes writes, so that equal templates have equal revisions.
struct TemplatePatch: Sendable {
    let bytes: [UInt8]
    private let applyDefaults: @Sendable (inout Message) -> Void

    /// - Parameter applyDefaults: As in ``ControllerSettings``.
    /// - Throws: ``Wire/JSONError`` if the template exceeds the maximum depth of JSON.
    init(
        _ template: CoreV1.PodTemplateSpec, _ applyDefaults: @escaping @Sendable (inout Message) -> Void
    ) throws(JSONError) {
        bytes = try Self.bytes(of: template)
        self.applyDefaults = applyDefaults
    }

    private static func bytes(of template: CoreV1.PodTemplateSpec) throws(JSONError) -> [UInt8] {
        guard case .map(var fields) = try Value(json: ObjectCodec.encode(template.tree, .json)) else {
            preconditionFailure("a message is an object in JSON")
        }
        fields["$patch"] = .string("replace")
        let spec = ValueMap([(key: "template", value: Value.map(fields))])
        return Value.map(ValueMap([(key: "spec", value: Value.map(spec))])).json
    }

    /// Whether a revision has the same template. Other versions of Kubernetes write other bytes for it: they add
    /// `"creationTimestamp":null` up to v1.33, and lack the defaults of later versions.
    func matches(_ revision: AppsV1.ControllerRevision) -> Bool {
        if revision.data?.bytes == bytes { return true }
        guard var workload = revision.applied(to: AppsV1.DaemonSet())?.tree else { return false }
        if isTemplate(of: workload) { return true }
        applyDefaults(&workload)
        return isTemplate(of: workload)
    }

    private func isTemplate(of daemonSet: Message) -> Bool {
        let template = AppsV1.DaemonSet(unchecked: daemonSet).spec.template
        do throws(JSONError) { return try Self.bytes(of: template) == bytes } catch { return false }
    }

    /// Returns the hash that Kubernetes uses in the revision names of a stateful set: 32-bit FNV-1 over patch and
    /// count, encoded in letters and digits that form no words.
    func hash(collisionCount: Int) -> String {
        var hash: UInt32 = 2_166_136_261
        for byte in bytes + Array(String(collisionCount).utf8) { hash = (hash &* 16_777_619) ^ UInt32(byte) }
        return PodTemplateHash.text(hash)
    }
}

extension AppsV1.ControllerRevision {
    /// Returns the workload with the pod template of the revision.
    ///
    /// - Returns: Nil if the revision's data is not a valid patch. Any client can write it.
    func applied<Kind: MessageView>(to workload: Kind) -> Kind? {
        guard let data else { return nil }
        var issues: [String] = []
        do throws(PatchError) {
            let patch = try ObjectPatch(.strategic, data.bytes, issues: &issues)
            return Kind(try patch.apply(to: workload.tree).object)
        } catch {
            return nil
        }
    }
}
