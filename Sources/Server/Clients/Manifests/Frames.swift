import GRPC
import Wire

/// The binary format: one object in Kubernetes' envelope, or several, each preceded by a length of four bytes.
package enum Frames {
    package struct Damage: Error, CustomStringConvertible {
        package let description: String
    }

    static let magic = Array("k8s\0".utf8)

    /// Text begins with a letter, a brace or white space, and the length of an object with a zero.
    package static func isBinary(_ bytes: [UInt8]) -> Bool { bytes.starts(with: magic) || bytes.first == 0 }

    package static func join(_ objects: [[UInt8]]) -> [UInt8] {
        guard objects.count != 1 else { return objects[0] }
        var out: [UInt8] = []
        for object in objects {
            let length = UInt32(object.count)
            for shift in [24, 16, 8, 0] as [UInt32] {
                out.append(UInt8(truncatingIfNeeded: length >> shift))
            }
            out += object
        }
        return out
    }

    /// Returns the positions of the objects in the file.
    package static func split(_ bytes: [UInt8]) throws(Damage) -> [Range<Int>] {
        guard !bytes.isEmpty else { throw Damage(description: "there is no object in it") }
        if bytes.starts(with: magic) { return [0..<bytes.count] }
        var places: [Range<Int>] = []
        var offset = 0
        while offset < bytes.count {
            guard offset + 4 <= bytes.count else {
                throw Damage(description: "byte \(offset): the file ends within a length")
            }
            let length = bytes[offset..<offset + 4].reduce(0) { $0 << 8 | Int($1) }
            guard length <= bytes.count - offset - 4 else {
                throw Damage(
                    description: "byte \(offset): neither Kubernetes' protobuf, which "
                        + "begins with k8s\\0, nor the length of an object that is there")
            }
            places.append(offset + 4..<offset + 4 + length)
            offset += 4 + length
        }
        return places
    }

    /// Wraps a custom resource, which has no protobuf encoding, in an envelope with the content type of JSON.
    package static func envelope(json: [UInt8], of identity: ObjectIdentity) -> [UInt8] {
        var unknown = FieldWriter()
        unknown.addMessage(1) { typeMeta in
            typeMeta.add(1, identity.apiVersion)
            typeMeta.add(2, identity.kind)
        }
        unknown.add(2, json)
        unknown.add(4, MediaType.json.rawValue)
        return magic + unknown.bytes
    }

    /// Returns the JSON in an envelope; nil if it has protobuf, which cannot begin with a brace.
    package static func json(in object: [UInt8], _ envelope: Envelope) -> [UInt8]? {
        object[envelope.raw].first == UInt8(ascii: "{") ? Array(object[envelope.raw]) : nil
    }
}
