public import Wire

/// A discovery document with its encodings.
public struct DiscoveryDocument: Sendable {
    public let tree: Message
    /// In quotes, as HTTP requires. Changes with the content. Only aggregated documents have one.
    public let etag: String?
    /// Whether the JSON has no apiVersion: old clients expect this for core's list of resources.
    let hasNoVersion: Bool

    init(_ tree: Message, etag: String? = nil, hasNoVersion: Bool = false) {
        self.tree = tree
        self.etag = etag
        self.hasNoVersion = hasNoVersion
    }

    /// The body of a response.
    public func bytes(_ encoding: MediaType, isPretty: Bool = false) -> [UInt8] {
        guard hasNoVersion, encoding == .json, !isPretty else {
            return ObjectCodec.encode(tree, encoding, isPretty: isPretty)
        }
        var writer = ByteWriter()
        writer.append("{\"kind\":")
        JSONWriter.write(.string(tree.type.kind), into: &writer)
        writer.append(",")
        var fields = ByteWriter()
        JSONWriter.write(.message(tree), into: &fields)
        writer.append(Array(fields.array().dropFirst()))
        return writer.array()
    }
}

/// A hash to compare documents, not for security (FNV-1a, 64 bits).
func fingerprint(_ bytes: some Sequence<UInt8>) -> UInt64 {
    bytes.reduce(0xcbf2_9ce4_8422_2325) { hash, byte in
        (hash ^ UInt64(byte)) &* 0x100_0000_01b3
    }
}
