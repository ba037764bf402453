import GRPC
import Wire

/// The binary format: one object in Kubernetes' envelope, or several, each preceded by a length of four bytes.
///
/// Also reads the binary output of other programs: a watch of an API server, and ``EtcdOutput``.
package enum Frames {
    package struct Damage: Error, CustomStringConvertible {
        package let description: String
    }

    /// The position of an object in a file.
    package struct Part: Equatable {
        package enum Content: Equatable {
            case envelope
            case json
            /// Says with which provider and key.
            case encrypted(String)
            /// The beginning of a watch's last event.
            case cutOff
        }

        package let range: Range<Int>
        package var content: Content = .envelope
        /// The type of its watch event, or its key in etcd.
        package var label: String?
        /// Whether it is an event that only tells a watch's position.
        package var isBookmark: Bool = false
    }

    package static let cutOff: String = "the watch ends within an event"
    static let magic = Array("k8s\0".utf8)

    /// Text begins with a letter, a brace or white space, and the length of an object with a zero.
    package static func isBinary(_ bytes: [UInt8]) -> Bool { bytes.first == 0 || EtcdOutput.recognizes(bytes) }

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
    package static func split(_ bytes: [UInt8]) throws(Damage) -> [Part] {
        guard !bytes.isEmpty else { throw Damage(description: "there is no object in it") }
        if EtcdOutput.recognizes(bytes) || bytes.first == UInt8(ascii: "{") { return EtcdOutput.parts(of: bytes) }
        var places: [Part] = []
        var offset = 0
        while offset < bytes.count {
            let length = bytes[offset...].prefix(4).reduce(0) { $0 << 8 | Int($1) }
            if places.first?.label != nil, length > bytes.count - offset - 4 {
                return places + [Part(range: offset..<bytes.count, content: .cutOff)]
            }
            guard offset + 4 <= bytes.count else {
                throw Damage(description: "byte \(offset): the file ends within a length")
            }
            guard length <= bytes.count - offset - 4 else {
                throw Damage(
                    description: "byte \(offset): neither Kubernetes' protobuf, which "
                        + "begins with k8s\\0, nor the length of an object that is there"
                        + " (if the file is text, save it as UTF-8)")
            }
            let frame: Range<Int> = offset + 4..<offset + 4 + length
            places.append(watchEvent(in: bytes, frame) ?? Part(range: frame))
            offset += 4 + length
        }
        return places
    }

    /// Returns nil if the frame is no WatchEvent: its type, and its object within a RawExtension.
    private static func watchEvent(in bytes: [UInt8], _ frame: Range<Int>) -> Part? {
        guard let name = field(1, of: bytes, frame),
            let type = WatchFrames.EventType(rawValue: String(decoding: bytes[name], as: UTF8.self)),
            let wrapper = field(2, of: bytes, frame), let object = field(1, of: bytes, wrapper)
        else { return nil }
        return Part(range: object, label: type.rawValue, isBookmark: type == .bookmark)
    }

    /// Returns the position of a string or a message; nil if the bytes lack it, or are damaged before it.
    static func field(_ number: Int, of bytes: [UInt8], _ range: Range<Int>) -> Range<Int>? {
        var reader = FieldReader(bytes, in: range)
        while let field = try? reader.next() {
            if field.number == number, case .bytes(let content) = field.value { return content }
        }
        return nil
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
