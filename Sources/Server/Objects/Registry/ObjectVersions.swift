import APIErrors
import Kubernetes
import Wire

/// Converts objects to other apiVersions, in which managers own fields.
///
/// A conversion can require a webhook, and so can't be synchronous. A missing conversion is recorded, and
/// ``Registry/withVersions(of:_:)`` repeats its call when it is complete.
struct ObjectVersions {
    /// Nil for built-in kinds.
    private let kind: CustomKind?
    private var known: [(object: Message, type: MessageType, converted: Message)] = []
    private var missing: [(object: Message, type: MessageType)] = []

    init(of operation: Operation) { kind = operation.definition?.custom }

    /// Whether a webhook converts the objects.
    var takesWebhook: Bool { kind?.webhook != nil }

    /// Whether an entry of managed fields in an apiVersion that the kind lacks is an error. Otherwise the entry is dropped.
    ///
    /// - Source: Kubernetes drops the entries that its scheme reports as not registered. A custom kind has no scheme.
    func rejects(unknown apiVersion: String) -> Bool {
        kind != nil || apiVersion.utf8.count { $0 == UInt8(ascii: "/") } > 1
    }

    /// - Throws: 500 if the managed fields of a custom object name a version that its definition no longer has.
    func checkOwners(of object: Message) throws(APIError) {
        guard let kind else { return }
        for entry in object.metadata.managedFields {
            let apiVersion: String = entry.apiVersion
            guard kind.type(of: apiVersion) == nil else { continue }
            throw .failure("request to convert CR to an invalid group/version: \(apiVersion)")
        }
    }

    /// Fits managed fields to the schemas of a custom kind, which may have changed. Returns whether any field is replaced.
    func fit(_ managed: inout ManagedFields) -> Bool { kind.map { managed.fit(to: $0.type) } ?? false }

    /// Returns why a custom object's content does not fit the version of a manager; nil if it fits all.
    ///
    /// - Parameter own: The version of the content, which is not checked. What a webhook converts is not checked either.
    func misfit(_ content: ValueMap, inVersionsOf managed: ManagedFields, except own: MessageType) -> String? {
        guard let kind, !takesWebhook, kind.types.count > 1 else { return nil }
        for type in managed.versions.sorted().compactMap(kind.type) where type !== own {
            let errors = SchemaFit.errors(in: content, as: type, allowsDuplicates: false)
            if !errors.isEmpty { return AppliedFieldError.message(errors) }
        }
        return nil
    }

    /// Returns an object in another apiVersion; nil if its kind does not have that version.
    mutating func convert(_ object: Message, to apiVersion: String) -> Message? {
        if object.type.apiVersion == apiVersion { return object }
        guard let kind else { return Conversion.convert(object, to: apiVersion) }
        guard let type = kind.type(of: apiVersion) else { return nil }
        guard takesWebhook else { return object.relabeled(as: type) }
        if let form = known.first(where: { $0.type === type && $0.object == object }) { return form.converted }
        missing.append((object, type))
        return object
    }

    /// Executes the missing conversions.
    ///
    /// - Returns: Whether there were any.
    fileprivate mutating func convertMissing(_ registry: Registry) async throws(APIError) -> Bool {
        guard let kind, !missing.isEmpty else { return false }
        for (object, type) in missing {
            known.append((object, type, try await registry.convert(object, to: type, of: kind)))
        }
        missing = []
        return true
    }
}

extension Registry {
    /// Calls `body`, and repeats the call while conversions by a webhook are missing.
    ///
    /// - Throws: The error of `body`, or 500 if the webhook fails.
    func withVersions(
        of operation: Operation, _ body: (inout ObjectVersions) throws(APIError) -> Message
    ) async throws(APIError) -> Message {
        var versions = ObjectVersions(of: operation)
        while true {
            let outcome: Result<Message, APIError>
            do throws(APIError) { outcome = .success(try body(&versions)) } catch { outcome = .failure(error) }
            guard try await versions.convertMissing(self) else { return try outcome.get() }
        }
    }
}
