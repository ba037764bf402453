public import APIErrors

/// Splits the body of a watch into frames. In protobuf, each has a big-endian length of four bytes before it.
public struct WatchFrameReader: Sendable {
    /// Maximum size of a frame: an object and its envelope.
    public static let frameBytesMax = 16 << 20

    private var bytes: [UInt8] = []
    private var start = 0
    /// Nil for protobuf.
    private var json: JSONParts.Scanner?
    /// The bytes of the next JSON frame that are scanned.
    private var scannedCount: Int = 0

    public init(isJSON: Bool = false) { json = isJSON ? JSONParts.Scanner() : nil }

    public mutating func append(_ more: [UInt8]) {
        if start > 0 {
            bytes.removeFirst(start)
            start = 0
        }
        bytes += more
    }

    /// Returns the next complete frame, without its length.
    public mutating func next() throws(APIError) -> ArraySlice<UInt8>? {
        guard json == nil else { return try nextJSON() }
        guard bytes.count - start >= 4 else { return nil }
        let length = bytes[start..<start + 4].reduce(0) { $0 << 8 | Int($1) }
        guard length <= Self.frameBytesMax else {
            throw APIError.noResponse("a frame of \(length) bytes")
        }
        guard bytes.count - start - 4 >= length else { return nil }
        defer { start += 4 + length }
        return bytes[(start + 4)..<(start + 4 + length)]
    }

    private mutating func nextJSON() throws(APIError) -> ArraySlice<UInt8>? {
        while start + scannedCount < bytes.count {
            let byte: UInt8 = bytes[start + scannedCount]
            scannedCount += 1
            guard scannedCount <= Self.frameBytesMax else {
                throw .noResponse("a frame of over \(Self.frameBytesMax) bytes")
            }
            guard json?.take(byte) == true, byte == UInt8(ascii: "}"), json?.depth == 0 else { continue }
            defer {
                start += scannedCount
                scannedCount = 0
            }
            return bytes[start..<start + scannedCount]
        }
        return nil
    }
}
