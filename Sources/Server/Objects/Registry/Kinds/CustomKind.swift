import APIErrors
import Kubernetes
import Synchronization
import Wire

/// The common properties of all versions of a custom kind, for one generation of its definition.
final class CustomKind: Sendable {
    /// The definition's name: `widgets.example.com`.
    let name: String
    /// Of the definition; empty if that is not stored.
    let uid: String
    let listKind: String
    /// The types of all versions by name. Includes versions that are not served, since stored objects may have them.
    let types: [String: MessageType]
    /// The version in which objects are stored from now on.
    let storage: MessageType
    /// The webhook that converts objects between versions; nil if only their apiVersion changes.
    package let webhook: ApiextensionsV1.WebhookConversion?
    /// Set when the definition is being deleted. No new objects are accepted then.
    let isBeingDeleted = Latch()
    /// No other kind in this process has it, so what is cached for an earlier definition is never found.
    let generation: Int = CustomKind.generations.add(1, ordering: .relaxed).newValue
    /// Shared by all kinds.
    let conversions: ConvertedObjects
    /// Whether a stored object has a version that the definition lacks; nil until a list has looked. No write changes that.
    let hasRemovedVersions: Mutex<Bool?> = Mutex(nil)

    private static let generations: Atomic<Int> = Atomic(0)

    init(
        name: String, uid: String, listKind: String, types: [String: MessageType], storage: MessageType,
        webhook: ApiextensionsV1.WebhookConversion?, conversions: ConvertedObjects
    ) {
        self.uid = uid
        self.conversions = conversions
        (self.name, self.listKind, self.types) = (name, listKind, types)
        (self.storage, self.webhook) = (storage, webhook)
    }

    // MARK: Stored objects

    /// Whether an object's stored bytes can be returned for a version.
    func isStored(_ bytes: RawSpan, as type: MessageType) -> Bool {
        guard let form = try? StoredForm(of: bytes) else { return false }
        guard form.schema == type.schemaFingerprint else { return false }
        return form.version == type.version || webhook == nil && form.schema == types[form.version]?.schemaFingerprint
    }

    /// Whether stored bytes name a version that the definition lacks.
    func isOfRemovedVersion(_ bytes: RawSpan) -> Bool {
        guard ReadProblem(markedIn: bytes) == nil, let form = try? StoredForm(of: bytes) else { return false }
        return types[form.version] == nil
    }

    var hasDefaultStatus: Bool { storage.structure?.root.property("status")?.defaultValue != nil }

    func type(of apiVersion: String) -> MessageType? { types.values.first { $0.apiVersion == apiVersion } }

    /// Whether stored bytes are in the version in which objects are stored now.
    func isOfStorageVersion(_ bytes: [UInt8]) -> Bool {
        (try? bytes.withRawSpan { (span) throws(ProtobufError) in try StoredForm(of: span) })?.version
            == storage.version
    }

    /// Decodes a stored object in its own version. Removes fields that are no longer in the schema, and adds new
    /// defaults.
    ///
    /// - Throws: 500 if the definition lacks that version, since another version's schema would prune the object's fields.
    func read(_ bytes: [UInt8]) throws(APIError) -> Message {
        let form: StoredForm
        do throws(ProtobufError) {
            form = try bytes.withRawSpan { (span) throws(ProtobufError) in try StoredForm(of: span) }
            if let type = types[form.version] {
                var object = try ObjectCodec.message(bytes, as: type)
                if form.schema != type.schemaFingerprint { fit(&object) }
                return object
            }
        } catch { throw .damaged(storage, error) }
        throw .failure(
            "request to convert CR from an invalid group/version: \(storage.group)/\(form.version): "
                + "add that version to the CustomResourceDefinition \(name) again")
    }

    /// Converts an object to another version, without adding its defaults. For kinds without a conversion webhook.
    func converted(_ object: Message, to type: MessageType) -> Message {
        guard object.type !== type else { return object }
        var converted = object.relabeled(as: type)
        prune(&converted)
        return converted
    }

    /// Removes unknown fields from an object and adds defaults.
    private func fit(_ object: inout Message) {
        prune(&object)
        applyDefaults(to: &object)
    }

    /// Adds the defaults of the object's version, unless they exceed a budget: it has to stay readable and deletable.
    func applyDefaults(to object: inout Message) {
        var content = object.content
        guard Budget.separate({ object.type.structure?.applyDefaults(to: &content) }) != nil else { return }
        object.content = content
    }

    private func prune(_ object: inout Message) {
        // Malformed metadata of embedded objects is unchanged.
        let structure = object.type.structure
        _ = try? structure?.coerce(&object.content)
    }
}
