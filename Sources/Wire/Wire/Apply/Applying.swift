/// An applied configuration. It is decoded once and can be applied repeatedly.
public struct AppliedConfiguration: Sendable {
    /// The original JSON.
    private let written: ValueMap
    private let object: Message
    private let fields: FieldSet

    /// Why a configuration cannot be applied.
    public enum Failure: Error, Equatable {
        /// It does not fit the schema.
        case invalid([AppliedFieldError])
        /// It conforms to the schema, but a value is malformed.
        case malformed(String)
    }

    /// - Parameter json: An object of `type`.
    public init(json: [UInt8], _ written: ValueMap, as type: MessageType) throws(Failure) {
        var reader = AppliedFields()
        let fields = reader.read(written, as: type)
        guard reader.errors.isEmpty else { throw .invalid(reader.errors) }
        let parsed =
            json.count <= InputLimits.objectBytesMax ? MembersReader(isParsed: true).message(written, as: type) : nil
        // Kubernetes reads the body as YAML, which makes `1.0` an integer.
        let text = { type.isCustom ? Value.map(written).json : json }
        if let parsed { object = parsed } else { object = try Self.decode(text(), as: type) }
        let misfits = SchemaFit.errors(in: object.content, as: type, allowsDuplicates: false)
        guard misfits.isEmpty else { throw .invalid(misfits) }
        self.written = written
        self.fields = fields
    }

    /// As ``Message/content``.
    public var content: ValueMap { object.content }

    /// Decodes the text itself, which has raw JSON or a value that may be malformed.
    private static func decode(_ json: [UInt8], as type: MessageType) throws(Failure) -> Message {
        let read: JSONReader.Result
        do throws(JSONError) {
            read = try json.withRawSpan { (span) throws(JSONError) in try JSONReader.read(span, as: type) }
        } catch {
            throw .malformed(error.description)
        }
        let unknown = read.issues.compactMap(AppliedFieldError.init(unknownField:))
        guard unknown.isEmpty else { throw .invalid(unknown) }
        return read.message
    }
}

extension AppliedFieldError {
    /// Nil for other issues, which are not errors here.
    fileprivate init?(unknownField issue: DecodingIssue) {
        guard case .unknownField(let field) = issue else { return nil }
        self.init(path: "." + field, message: "field not declared in schema")
    }
}

/// Fields in an applied configuration that other managers own.
public struct ApplyConflicts: Error, Equatable {
    public struct Conflict: Equatable, Sendable {
        public let manager: FieldManager
        /// `.spec.replicas`
        public let field: String
    }

    private var owners: [(manager: FieldManager, fields: FieldSet)] = []

    public var isEmpty: Bool { owners.isEmpty }

    /// By manager, then by field.
    public var all: [Conflict] {
        owners.flatMap { manager, fields in
            var conflicts: [Conflict] = []
            let bytes = 8 * (manager.name.utf8.count + manager.subresource.utf8.count)
            fields.forEachPath {
                if Budget.spend(bytes: bytes) { conflicts.append(Conflict(manager: manager, field: $0)) }
            }
            return conflicts
        }
    }

    fileprivate mutating func append(_ manager: FieldManager, _ fields: FieldSet) {
        if !fields.isEmpty { owners.append((manager, fields)) }
    }

    /// Removes the conflicts about some fields.
    public func excluding(_ fields: FieldSet) -> ApplyConflicts {
        var rest = ApplyConflicts()
        for (manager, taken) in owners {
            var taken = taken
            taken.subtract(fields)
            rest.append(manager, taken)
        }
        return rest
    }

    public static func == (a: ApplyConflicts, b: ApplyConflicts) -> Bool { a.all == b.all }
}

extension AppliedConfiguration {
    /// The owner of existing fields in an object that has no managed fields before the first apply.
    private static let beforeFirstApply = "before-first-apply"

    /// Merges the configuration into an object.
    ///
    /// - Parameters:
    ///   - current: Nil if there is none.
    ///   - managed: Its managed fields; updated to those of the result.
    ///   - ignored: Fields that this request cannot change.
    ///   - force: Take fields from other managers instead of failing.
    ///   - convert: Converts an object to another apiVersion; nil if that version is no longer served.
    /// - Returns: The new object. Equals `current` if the configuration changes nothing.
    public func apply(
        to current: Message?, _ managed: inout ManagedFields, by manager: FieldManager, ignoring ignored: FieldSet,
        force: Bool, at now: Timestamp, convert: (Message, String) -> Message?
    ) throws(ApplyConflicts) -> Message {
        var old = current ?? Message(object.type)
        old.managedFields = nil
        var applied = fields
        applied.subtractSubtrees(ignored)
        if managed.isEmpty, current != nil {
            let first = FieldManager(
                Self.beforeFirstApply, .update, apiVersion: manager.apiVersion, subresource: manager.subresource)
            var all = FieldChanges(from: nil, to: old)
            all.ignore(ignored)
            managed.record(updateBy: first, at: now) { _ in all }
        }
        var owned = applied
        owned.subtract(ManagedFields.unowned)
        let json = owned.json
        let last = managed.index(of: manager).map { managed.entries.remove(at: $0) }
        var entry = ManagedFields.Entry(manager: manager, time: last?.time, json: ByteSlice(json))
        var (new, rewritten) = Merging.merge(object, written: written, into: old)
        if let last, last.json?.array.hasSameBytes(as: json) == true {
            // The manager applies the same fields as before, so there are none to prune.
            if last.manager == manager { entry = last }
        } else if let last {
            for index in managed.entries.indices { managed.entries[index].load() }
            new = Pruning.prune(new, last.fields, keeping: managed.entries.map(\.fields) + [applied])
            new = AppliedNulls.set(in: new, written)
        }
        rewritten.subtractSubtrees(ignored)
        var known: [String: FieldChanges?] = [:]
        func changes(_ version: String) -> FieldChanges? {
            if let changes = known[version] { return changes }
            var changes: FieldChanges?
            if let before = convert(old, version), let after = convert(new, version) {
                var found = FieldChanges(from: before, to: after)
                // As in Kubernetes, a custom kind ignores fields only in the version of the request.
                if !object.type.isCustom || version == manager.apiVersion { found.ignore(ignored) }
                if version == manager.apiVersion, !object.type.isCustom {
                    found.changed = found.changed.union(rewritten)
                }
                changes = found
            }
            known[version] = .some(changes)
            return changes
        }
        if !force { try managed.checkConflicts(with: manager, changes) }
        managed.takeAway(except: manager, changes)
        if !rewritten.isEmpty || new != old { entry.time = manager.recordedTime(now) }
        if !owned.isEmpty { managed.entries.append(entry) }
        return new
    }
}

extension AppliedConfiguration {
    /// The fields in the configuration that an object has with the same value.
    public func fieldsUnchanged(in object: Message) -> FieldSet {
        let changes = FieldChanges(from: self.object, to: object)
        var same = fields
        same.subtract(changes.changed)
        same.subtract(changes.removed)
        return same
    }
}

extension ManagedFields {
    fileprivate func checkConflicts(
        with manager: FieldManager, _ changes: (String) -> FieldChanges?
    ) throws(ApplyConflicts) {
        var conflicts = ApplyConflicts()
        let others = entries.filter { !$0.manager.isSame(as: manager) }
        for entry in others.sorted(by: { $0.manager.name < $1.manager.name }) {
            guard let changed = changes(entry.manager.apiVersion)?.changed else { continue }
            conflicts.append(entry.manager, entry.owned(of: changed))
        }
        guard conflicts.isEmpty else { throw conflicts }
    }
}
