/// The manager of a write, and its operation.
public struct FieldManager: Hashable, Sendable {
    public enum Operation: String, Sendable {
        case apply = "Apply", update = "Update"
    }

    public var name: String
    public var operation: Operation
    /// The version of the field names: `apps/v1`.
    public var apiVersion: String
    public var subresource: String

    public init(_ name: String, _ operation: Operation, apiVersion: String, subresource: String = "") {
        self.name = name
        self.operation = operation
        self.apiVersion = apiVersion
        self.subresource = subresource
    }

    /// Whether both are the same manager, which has one entry. A manager may apply in another version than before.
    func isSame(as other: FieldManager) -> Bool {
        name == other.name && operation == other.operation && subresource == other.subresource
            && (operation == .apply || apiVersion == other.apiVersion)
    }

    /// Equal for managers that share an entry.
    var identity: FieldManager {
        operation == .apply ? FieldManager(name, operation, apiVersion: "", subresource: subresource) : self
    }

    /// The time of its entry. As in Kubernetes, an entry for the subresource scale has none.
    func recordedTime(_ now: Timestamp) -> Timestamp? { subresource == "scale" ? nil : now }
}

/// The owners of an object's fields: its `metadata.managedFields`.
public struct ManagedFields: Sendable {
    /// The maximum number of entries with operation Update; the oldest are merged.
    static let updatersMax = 10
    /// The name of the entry into which old ones are merged.
    private static let ancient = "ancient-changes"

    var entries: [Entry] = []

    public init() {}

    /// No field has an owner.
    public var isEmpty: Bool { entries.isEmpty }

    func index(of manager: FieldManager) -> Int? { entries.firstIndex { $0.manager.isSame(as: manager) } }

    /// Records that a manager created an object, or changed it without apply.
    ///
    /// - Parameters:
    ///   - changes: By the apiVersion of an entry's fields; nil if that version is no longer served, which removes
    ///     the entry.
    /// - Returns: Whether an entry has changed.
    @discardableResult
    public mutating func record(
        updateBy manager: FieldManager, at now: Timestamp, _ changes: (String) -> FieldChanges?
    ) -> Bool {
        let own = changes(manager.apiVersion) ?? FieldChanges()
        var gained = own.changed
        gained.subtract(Self.unowned)
        guard !gained.isEmpty else { return takeAway(except: nil, changes) }
        var keepsFields = false
        if let index = index(of: manager) {
            keepsFields =
                entries[index].owned(of: own.removed).isEmpty && entries[index].owned(of: own.changed) == gained
            if !keepsFields { entries[index].load() }
        }
        takeAway(except: keepsFields ? manager : nil, changes)
        if let index = index(of: manager) {
            if !keepsFields { entries[index].fields = entries[index].fields.union(gained) }
            entries[index].time = manager.recordedTime(now)
        } else {
            entries.append(Entry(manager: manager, time: manager.recordedTime(now), fields: gained))
        }
        mergeOldest()
        return true
    }

    /// The managed fields of an object that is created without apply.
    ///
    /// - Parameter ignored: Fields that creation cannot set.
    public init(creationOf object: Message, by manager: FieldManager, at now: Timestamp, ignoring ignored: FieldSet) {
        let json = NewFields.json(of: object, excluding: ignored.union(Self.setByServer))
        if json.count > "{}".utf8.count { entries = [Entry(manager: manager, time: now, json: ByteSlice(json))] }
    }

    /// Returns the managed fields of a new object for another creator.
    public func assigned(to manager: FieldManager, at now: Timestamp) -> ManagedFields {
        precondition(entries.count <= 1, "a new object has one manager")
        var assigned: ManagedFields = self
        for index in entries.indices {
            assigned.entries[index].manager = manager
            assigned.entries[index].time = now
        }
        return assigned
    }

    /// The size of the fields that are not decoded.
    public var byteCount: Int { entries.reduce(0) { $0 + ($1.json?.range.count ?? 0) } }

    /// Gives the creator of an object the lists that its JSON has as `[]`, where an empty object has null.
    public mutating func add(
        emptyLists sent: SentDetails, of type: MessageType, by manager: FieldManager, at now: Timestamp,
        ignoring ignored: FieldSet
    ) {
        guard !sent.emptyPaths.isEmpty else { return }
        var changes = FieldChanges()
        changes.changed = FieldSet(paths: type.nullLists.filter(sent.hasEmptyValue))
        changes.ignore(ignored)
        record(updateBy: manager, at: now) { _ in changes }
    }

    /// The apiVersions of the managers.
    public var versions: Set<String> { Set(entries.map(\.manager.apiVersion)) }

    /// Removes changed and deleted fields from all managers except one.
    ///
    /// - Returns: Whether a field was removed.
    @discardableResult
    mutating func takeAway(except manager: FieldManager?, _ changes: (String) -> FieldChanges?) -> Bool {
        var hasChanged = false
        var removed: Set<Int> = []
        for index in entries.indices.reversed() where Budget.spend(steps: 10) {
            if let manager, entries[index].manager.isSame(as: manager) { continue }
            guard let changes = changes(entries[index].manager.apiVersion) else {
                removed.insert(index)
                hasChanged = true
                continue
            }
            guard entries[index].subtract(changes) else { continue }
            hasChanged = true
            if entries[index].fields.isEmpty { removed.insert(index) }
        }
        if !removed.isEmpty { entries = entries.indices.filter { !removed.contains($0) }.map { entries[$0] } }
        return hasChanged
    }

    /// Fields without an owner, as every object has them or the server sets them.
    static let unowned = setByServer.union(FieldSet(paths: [["metadata"]]))
    static let setByServer = FieldSet(
        paths: [
            "name", "namespace", "creationTimestamp", "selfLink", "uid", "clusterName", "generation", "managedFields",
            "resourceVersion",
        ].map { ["metadata", $0] })

    private mutating func mergeOldest() {
        guard entries.count > Self.updatersMax else { return }
        var updaters = entries.indices.filter { entries[$0].manager.operation == .update }
        guard updaters.count > Self.updatersMax else { return }
        updaters.sort { entries[$0].age < entries[$1].age }
        var excess = updaters.count - Self.updatersMax
        var buckets: [String: Int] = [:]
        var merged: Set<Int> = []
        var parts: [Int: [FieldSet]] = [:]
        for index in updaters where excess > 0 {
            let version = entries[index].manager.apiVersion
            guard let bucket = buckets[version] else {
                buckets[version] = index
                continue
            }
            entries[bucket].manager = FieldManager(Self.ancient, .update, apiVersion: version)
            parts[bucket, default: []].append(entries[index].fields)
            entries[bucket].time = entries[index].time
            merged.insert(index)
            excess -= 1
        }
        for (bucket, sets) in parts {
            entries[bucket].fields = entries[bucket].fields.union(FieldSet(unionOf: sets[...]))
        }
        entries = entries.indices.filter { !merged.contains($0) }.map { entries[$0] }
    }
}

extension ManagedFields.Entry {
    /// Orders entries of operation Update, the oldest first.
    fileprivate var age: (Int64, String, String) { (time?.seconds ?? 0, manager.name, manager.subresource) }
}

extension ManagedFields: Equatable {
    public static func == (a: ManagedFields, b: ManagedFields) -> Bool {
        a.entries.count == b.entries.count
            && zip(a.entries, b.entries).allSatisfy { one, other in
                one.manager == other.manager && one.time == other.time && one.fields == other.fields
            }
    }
}

extension ManagedFields {
    /// Each manager with its fields.
    public var owners: [(manager: FieldManager, fields: FieldSet)] { entries.map { ($0.manager, $0.fields) } }
}
