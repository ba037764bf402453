import APIErrors
import Kubernetes
import Wire

extension Operation {
    /// Returns the manager that will own the written fields; nil for writes by the server itself.
    func fieldManager(_ operation: FieldManager.Operation) -> FieldManager? {
        guard !write.fieldManager.isEmpty else { return nil }
        let type = subresource?.name == "token" ? bodyType : servedType
        return FieldManager(
            write.fieldManager, operation, apiVersion: type.apiVersion, subresource: subresource?.name ?? "")
    }

    /// Fields that the operation can't change.
    var ignoredFields: FieldSet { IgnoredFields.of(servedType, subresource: subresource?.name) }
}

/// What the owners of an object's fields depend on, besides the object and its writer.
struct OwnedWrite: Sendable {
    /// Nil if the object is created.
    var old: Message?
    var sent: SentDetails = SentDetails()
    /// Whether a custom object was stored with another schema, which it may not fit.
    var isOverOtherSchema: Bool = false
}

extension Registry {
    /// Records the owners of the fields after a create or an update. Server-side apply records its own.
    ///
    /// - Parameter object: With its defaults, which the writer also owns.
    func recordOwners(of object: inout Message, _ write: OwnedWrite, _ operation: Operation) async {
        guard object.type.hasObjectMeta, let manager = operation.fieldManager(.update) else { return }
        var versions = ObjectVersions(of: operation)
        guard versions.takesWebhook else { return recordOwners(of: &object, write, operation, manager, &versions) }
        let new = object
        do throws(APIError) {
            object = try await withVersions(of: operation) { versions in
                var object = new
                recordOwners(of: &object, write, operation, manager, &versions)
                return object
            }
        } catch {
            // As in Kubernetes, an error in managed fields does not fail a write.
            object.managedFields = nil
        }
    }

    private func recordOwners(
        of object: inout Message, _ write: OwnedWrite, _ operation: Operation, _ manager: FieldManager,
        _ versions: inout ObjectVersions
    ) {
        let old: Message? = write.old
        let known = old?.managedFields
        let (brought, isGiven) = Self.managedFields(of: object, replacing: old, write.sent, operation)
        // A client may write the keys of its fields in ways in which their variables are not found.
        if isGiven { rehearsal?.refuse() }
        var managed = brought
        let ignored = operation.ignoredFields
        if object.type.isCustom, !canHaveOwners(object, write, managed, operation, versions) {
            object.managedFields = nil
            return
        }
        if managed.isEmpty {
            object.managedFields = nil
            // An existing object without managed fields gets them with the first server-side apply.
            guard old == nil else { return }
            managed = summaries.createdFields.fields(
                of: versions.convert(object, to: manager.apiVersion) ?? object, by: manager,
                at: environment.now().wholeSeconds, operation)
            if !object.type.isCustom {
                managed.add(
                    emptyLists: write.sent, of: operation.servedType, by: manager, at: environment.now().wholeSeconds,
                    ignoring: ignored)
            }
            return managed.write(into: &object)
        }
        let isFitted: Bool =
            object.type.isCustom && (write.isOverOtherSchema || managed.versions != [manager.apiVersion])
            && versions.fit(&managed)
        var changesByVersion: [(version: String, changes: FieldChanges)] = []
        var isUnconvertible: Bool = false
        let hasChanged = managed.record(updateBy: manager, at: environment.now().wholeSeconds) { version in
            if let known = changesByVersion.first(where: { $0.version == version }) { return known.changes }
            guard let after = versions.convert(object, to: version) else {
                if versions.rejects(unknown: version) { isUnconvertible = true }
                return nil
            }
            var changes = FieldChanges(from: old.flatMap { versions.convert($0, to: version) }, to: after)
            // As in Kubernetes, a custom kind ignores fields only in the version of the request.
            if !object.type.isCustom || version == manager.apiVersion { changes.ignore(ignored) }
            changesByVersion.append((version, changes))
            return changes
        }
        if isUnconvertible, manager.subresource != "scale" {
            // As in Kubernetes, the write succeeds without managed fields. A Scale only drops the entry.
            object.managedFields = nil
        } else if hasChanged || isGiven || isFitted {
            managed.write(into: &object)
        } else {
            object.managedFields = known
        }
    }

    /// Whether both states of a custom object fit the schemas of all managers. If not, Kubernetes stores it without any.
    private func canHaveOwners(
        _ object: Message, _ write: OwnedWrite, _ managed: ManagedFields, _ operation: Operation,
        _ versions: ObjectVersions
    ) -> Bool {
        // A Scale has managed fields of its own.
        guard operation.subresource?.name != "scale" else { return true }
        let old: Message? = write.old
        func fits(_ content: ValueMap) -> Bool {
            SchemaFit.errors(in: content, as: object.type, allowsDuplicates: true).isEmpty
        }
        if write.isOverOtherSchema, let old, !fits(old.content) { return false }
        // Validation checks the other parts.
        let isOfStatus: Bool = operation.subresource != nil
        var discarded: ValueMap = object.content
        discarded.updateEach { key, value in (key == "status") != isOfStatus && value != old?.content[key] }
        return fits(discarded)
            && [object.content, old?.content ?? ValueMap()].allSatisfy {
                versions.misfit($0, inVersionsOf: managed, except: object.type) == nil
            }
    }

    /// Returns the managed fields in the request if they are valid, else the stored ones.
    ///
    /// - Returns: Also whether the request changes them, which a subresource can't.
    private static func managedFields(
        of object: Message, replacing old: Message?, _ sent: SentDetails, _ operation: Operation
    ) -> (ManagedFields, isGiven: Bool) {
        // As in Kubernetes, invalid stored managed fields are discarded.
        let stored = old.flatMap { try? ManagedFields(of: $0, isStored: true) } ?? ManagedFields()
        guard operation.subresource == nil, object.managedFields != old?.managedFields else { return (stored, false) }
        guard object.managedFields != nil else {
            return sent.hasEmptyValue(at: ["metadata", "managedFields"]) ? (ManagedFields(), true) : (stored, false)
        }
        if object.resetsManagedFields { return (ManagedFields(), true) }
        guard let managed = try? ManagedFields(of: object, isStored: false), !managed.isEmpty, managed != stored
        else { return (stored, false) }
        return (managed, true)
    }
}

extension Conversion {
    /// Converts an object of a built-in kind to another apiVersion; nil if its kind does not have that version.
    static func convert(_ object: Message, to apiVersion: String) -> Message? {
        if object.type.apiVersion == apiVersion { return object }
        for conversion in [Conversion.events, .autoscalers] {
            if conversion.stored === object.type, conversion.served.apiVersion == apiVersion {
                return conversion.served(object)
            }
            if conversion.served === object.type, conversion.stored.apiVersion == apiVersion {
                return conversion.stored(object)
            }
        }
        return nil
    }
}
