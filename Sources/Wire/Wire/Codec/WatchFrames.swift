/// Encodes watch events.
public enum WatchFrames {
    /// Kubernetes' names of event types.
    public enum EventType: String, Sendable {
        case added = "ADDED"
        case modified = "MODIFIED"
        case deleted = "DELETED"
        case bookmark = "BOOKMARK"
        case error = "ERROR"
    }

    /// Writes a line of JSON: `{"type":"ADDED","object":{...}}`.
    ///
    /// - Parameter object: Writes the object, with kind and apiVersion.
    public static func appendJSON<Failure>(
        _ type: EventType, into writer: inout ByteWriter,
        object: (inout ByteWriter) throws(Failure) -> Void
    ) throws(Failure) {
        writer.append("{\"type\":\"")
        writer.append(type.rawValue)
        writer.append("\",\"object\":")
        try object(&writer)
        writer.append("}\n")
    }

    /// Writes a protobuf frame: a length of four bytes, big-endian, and a WatchEvent.
    ///
    /// - Parameters:
    ///   - bytesMin: A lower bound of the object's size. A close one saves copies.
    ///   - object: Writes the object in its envelope.
    public static func appendProtobuf<Failure>(
        _ type: EventType, bytesMin: Int = 0, into writer: inout ByteWriter,
        object: (inout ByteWriter) throws(Failure) -> Void
    ) throws(Failure) {
        let start = writer.count
        for _ in 0..<4 { writer.append(UInt8(0)) }
        writer.appendField(1, type.rawValue)
        try writer.appendField(2, bytesMin: bytesMin) { (writer) throws(Failure) in
            try writer.appendField(1, bytesMin: bytesMin, content: object)
        }
        let length = writer.count - start - 4
        for index in 0..<4 {
            writer.set(UInt8(truncatingIfNeeded: length >> (24 - 8 * index)), at: start + index)
        }
    }
}
