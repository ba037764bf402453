import GRPC
import Wire

/// Which fields the source of a protobuf object has set. An apply changes and owns exactly those.
///
/// Protobuf cannot tell `paused: false` from no value, and its JSON has `targetPort: 0` where the source has nothing.
/// So `encode` adds the difference to the envelope, in a field that API servers ignore. The difference is a JSON object
/// by keys and list indices: null removes a field, `[VALUE]` sets it, and an object is the difference within the field.
package enum WrittenFields {
    private static let fieldNumber: Int = 1000
    /// Of the difference that also has the unknown fields, if the source has any.
    private static let sourceFieldNumber: Int = 1001

    /// Returns an object in its envelope, with the difference to its source.
    package static func encode(_ decoded: DecodedObject, source: [UInt8]) throws -> [UInt8] {
        let unknownPaths = Set<String>(
            decoded.issues.compactMap { if case .unknownField(let path) = $0 { path } else { nil } })
        let protobuf = ObjectCodec.encode(decoded.object, .protobuf, apiVersion: decoded.apiVersion)
        let kept = try Value(json: json(of: protobuf))
        let written = try Value(json: source)
        var field = FieldWriter()
        field.add(fieldNumber, Value.map(difference(from: kept, to: written, "", unknownPaths)).json)
        if !unknownPaths.isEmpty {
            field.add(sourceFieldNumber, Value.map(difference(from: kept, to: written, "", [])).json)
        }
        return protobuf + field.bytes
    }

    /// Returns the JSON of an object in its envelope. It has the fields of the source if those are recorded.
    static func json(of protobuf: [UInt8]) throws(DecodeError) -> [UInt8] {
        try json(of: protobuf, changedBy: field(fieldNumber, in: protobuf))
    }

    /// Returns the JSON of the object's source, or nil if that had no unknown field.
    package static func sourceWithUnknownFields(of protobuf: [UInt8]) throws(DecodeError) -> [UInt8]? {
        guard let changes = try field(sourceFieldNumber, in: protobuf) else { return nil }
        return try json(of: protobuf, changedBy: changes)
    }

    /// Returns nil for the protobuf of an API server, or of an earlier version of `encode`.
    package static func recorded(in protobuf: [UInt8]) throws -> [UInt8]? { try field(fieldNumber, in: protobuf) }

    private static func json(of protobuf: [UInt8], changedBy changes: [UInt8]?) throws(DecodeError) -> [UInt8] {
        let decoded = try ObjectCodec.decode(protobuf, .protobuf)
        let json = ObjectCodec.encode(decoded.object, .json, apiVersion: decoded.apiVersion, addsKinds: false)
        guard let changes else { return json }
        do { return try applying(Value(json: changes), to: Value(json: json)).json } catch { throw damage(error) }
    }

    private static func field(_ number: Int, in protobuf: [UInt8]) throws(DecodeError) -> [UInt8]? {
        var reader = FieldReader(protobuf, in: protobuf.dropFirst(Frames.magic.count).indices)
        do {
            while let field = try reader.next() {
                if field.number == number { return try reader.array(field) }
            }
        } catch { throw damage(error) }
        return nil
    }

    private static func damage(_ cause: any Error) -> DecodeError {
        .unrecognized("the record of its written fields is damaged (\(cause)): encode it again")
    }

    private static func difference(from decoded: Value, to source: Value, _ path: String, _ unknown: Set<String>)
        -> ValueMap
    {
        var changes = ValueMap()
        func compare(_ key: String, _ path: @autoclosure () -> String, _ old: Value?, _ new: Value) {
            guard old != new else { return }
            guard let old, !new.isBlank else {
                if !unknown.contains(path()) { changes[key] = .list([new]) }
                return
            }
            // Other scalars differ only in their spelling, as 0.5 and 500m do.
            let inner = difference(from: old, to: new, path(), unknown)
            if !inner.isEmpty { changes[key] = .map(inner) }
        }
        switch (decoded, source) {
        case (.map(let old), .map(let new)):
            for entry in old.entries where new[entry.key] == nil { changes[entry.key] = .null }
            for entry in new.entries {
                compare(entry.key, path.isEmpty ? entry.key : "\(path).\(entry.key)", old[entry.key], entry.value)
            }
        case (.list(let old), .list(let new)):
            for (index, (old, new)) in zip(old, new).enumerated() { compare("\(index)", "\(path)[\(index)]", old, new) }
        default: break
        }
        return changes
    }

    private static func applying(_ change: Value, to value: Value?) throws(Frames.Damage) -> Value {
        let mismatch = Frames.Damage(description: "it does not fit the object")
        switch (change, value) {
        case (.list(let new), _) where new.count == 1: return new[0]
        case (.map(let changes), .map(var map)?):
            for entry in changes.entries {
                map[entry.key] = entry.value == .null ? nil : try applying(entry.value, to: map[entry.key])
            }
            return .map(map)
        case (.map(let changes), .list(var list)?):
            for entry in changes.entries {
                guard let index = Int(entry.key), list.indices.contains(index) else { throw mismatch }
                list[index] = try applying(entry.value, to: list[index])
            }
            return .list(list)
        default: throw mismatch
        }
    }
}

extension Value {
    fileprivate var isBlank: Bool { self == .null || self == .list([]) || self == .string("") }
}
