/// Why `managedFields` cannot be decoded.
public struct ManagedFieldsError: Error, Equatable {
    public let message: String
}

/// The encoding of managed fields in objects.
extension ManagedFields {
    /// Numbers of the fields of meta.v1.ManagedFieldsEntry.
    fileprivate enum Number {
        static let manager = 1
        static let operation = 2
        static let apiVersion = 3
        static let time = 4
        static let fieldsType = 6
        static let fieldsV1 = 7
        static let subresource = 8
    }

    /// Reads them from an object that has metadata.
    ///
    /// - Parameter isStored: The object comes from the store, so that this program wrote them.
    public init(of object: Message, isStored: Bool) throws(ManagedFieldsError) {
        guard case .list(let list)? = object.managedFields else { return }
        entries.reserveCapacity(list.count)
        var indices: [FieldManager: Int] = [:]
        for case .message(let message) in list {
            let entry = try Self.entry(message, isStored)
            // Of a client's entries for one manager, the last one counts.
            if !isStored, let index = indices[entry.manager.identity] {
                entries[index] = entry
            } else {
                if !isStored { indices[entry.manager.identity] = entries.count }
                entries.append(entry)
            }
        }
    }

    private static func entry(_ message: Message, _ isStored: Bool) throws(ManagedFieldsError) -> Entry {
        guard let operation = FieldManager.Operation(rawValue: message.get(Number.operation)) else {
            throw ManagedFieldsError(message: "operation must be `Apply` or `Update`")
        }
        let apiVersion: String = message.get(Number.apiVersion)
        guard !apiVersion.isEmpty else { throw ManagedFieldsError(message: "apiVersion must not be empty") }
        guard message.get(Number.fieldsType) == "FieldsV1" else {
            throw ManagedFieldsError(message: "missing fieldsType in managed fields entry")
        }
        let manager = FieldManager(
            message.get(Number.manager), operation, apiVersion: apiVersion,
            subresource: message.get(Number.subresource))
        var time: Timestamp?
        if case .timestamp(let stamp)? = message[Number.time] { time = stamp }
        guard let json = message.rawBytes(Number.fieldsV1) else {
            return Entry(manager: manager, time: time, fields: FieldSet())
        }
        if isStored { return Entry(manager: manager, time: time, json: json, stored: message) }
        do {
            return Entry(manager: manager, time: time, fields: try FieldSet(json: json.array))
        } catch {
            throw ManagedFieldsError(message: "error decoding set: \(error)")
        }
    }

    /// Writes them into an object that has metadata, in Kubernetes' order.
    public func write(into object: inout Message) {
        let sorted = entries.count < 2 ? entries : entries.sorted { $0.rank < $1.rank }
        let list: [Value] = sorted.map { .message(Self.message($0)) }
        object.modifyObjectMeta { $0.splice(ObjectMetaNumbers.managedFields, list) }
    }

    private static let entryType = Schema.messageType("kubernetes.meta.v1.ManagedFieldsEntry")

    static func message(_ entry: Entry) -> Message {
        if let stored = entry.stored { return stored }
        var slots: [Message.Slot] = []
        slots.reserveCapacity(7)
        func add(_ number: Int, _ value: Value) {
            if !value.isZero { slots.append(Message.Slot(number: number, value: value)) }
        }
        add(Number.manager, .string(entry.manager.name))
        add(Number.operation, .string(entry.manager.operation.rawValue))
        add(Number.apiVersion, .string(entry.manager.apiVersion))
        if let time = entry.time { add(Number.time, .timestamp(time.wholeSeconds)) }
        add(Number.fieldsType, .string("FieldsV1"))
        add(Number.fieldsV1, .bytes(entry.json?.array ?? entry.fields.json))
        add(Number.subresource, .string(entry.manager.subresource))
        return Message(entryType, slots)
    }
}

extension ManagedFields.Entry {
    fileprivate var rank: (String, Int64, String, String, String) {
        (manager.operation.rawValue, time?.seconds ?? 0, manager.name, manager.apiVersion, manager.subresource)
    }
}

extension Message {
    /// An object's `metadata.managedFields`, encoded.
    public var managedFields: Value? {
        get {
            guard type.hasObjectMeta, case .message(let metadata)? = self[ObjectMetaNumbers.metadata]
            else { return nil }
            return metadata[ObjectMetaNumbers.managedFields]
        }
        set { modifyObjectMeta { $0[ObjectMetaNumbers.managedFields] = newValue } }
    }

    /// Brings `fieldsV1` into the order in which Kubernetes writes it. Custom objects and earlier versions have another one.
    public mutating func sortManagedFields() {
        guard case .list(let entries)? = managedFields else { return }
        managedFields = .list(
            entries.map { entry in
                guard case .message(var message) = entry, case .bytes(let json)? = message["fieldsV1"],
                    let fields = try? FieldSet(json: json, isCanonical: true)
                else { return entry }
                message["fieldsV1"] = .bytes(fields.json)
                return .message(message)
            })
    }

    /// Whether a client requests to remove all owners: it sends one empty entry.
    public var resetsManagedFields: Bool {
        guard case .list(let list)? = managedFields, list.count == 1 else { return false }
        return list[0].asMessage?.isEmpty ?? false
    }

    /// Whether it differs from `other` only in the times of its managed fields.
    public func equalsExceptTimes(_ other: Message) -> Bool {
        guard equals(other, except: FieldNumbers(bits: 1 << ObjectMetaNumbers.metadata)),
            case .list(let mine)? = managedFields, case .list(let others)? = other.managedFields,
            mine.elementsEqual(others, by: { Self.areSame($0, $1, except: ManagedFields.Number.time) })
        else { return false }
        let metadata = ObjectMetaNumbers.metadata
        return type === other.type
            && Self.areSame(self[metadata], other[metadata], except: ObjectMetaNumbers.managedFields)
    }

    private static func areSame(_ one: Value?, _ other: Value?, except number: Int) -> Bool {
        guard case .message(let one)? = one, case .message(let other)? = other else { return false }
        return one.equals(other, except: FieldNumbers(bits: 1 << number))
    }
}
