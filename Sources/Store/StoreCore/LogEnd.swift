/// Where a log ends. The log itself cannot prove that, as a cut removes the evidence with the data, so a clean stop
/// records it in the identity file (``IdentityFile/logEnd``).
package struct LogEnd: Equatable, Sendable {
    package let segment: UInt32
    /// Where the next record goes, in bytes from the beginning of the file.
    package let offset: Int
    /// Of the last record. It covers all earlier ones, through the chain.
    package let checksum: UInt32

    package init(_ position: LogPosition) {
        segment = position.segment
        offset = position.offset
        checksum = position.previous
    }

    /// The place up to which a checkpoint has the log. A damaged checkpoint tells nothing.
    package init?(checkpoint bytes: RawSpan) {
        let position: LogPosition
        do throws(LogDamage) { position = try LogPosition(checkpoint: bytes) } catch { return nil }
        self.init(position)
    }

    /// Whether a log that ends at this place lacks something.
    package func isAfter(segment: UInt32, offset: Int) -> Bool { (self.segment, self.offset) > (segment, offset) }
}

// The identity file ends with two entries of ``ClusterMembers`` that have neither role nor address. Earlier versions
// skip them.
//
//    0  u32  segment (0: the end is unknown)     16  u32  checksum
//    4  u32  offset                              20  u16  1 in the copy of a file with an end, else 0
//    8  u64  tag                                 22  u16  the format version, here under the checksum
//                                                24  u64  tag
//
// An earlier version rewrites both files if they differ, so it removes the end before it extends the log.
extension LogEnd {
    private static let byteCount: Int = 32
    /// No name, address or other entry has the byte 0xFF at this place.
    private static let tag: UInt64 = 0xFF00

    /// Returns the members, followed by the end. The length does not depend on whether there is one.
    static func encoded(_ end: LogEnd?, after members: ClusterMembers, version: UInt8, isCopy: Bool) -> [UInt8] {
        var bytes = members.encoded()
        let count = bytes.raw.integer(at: 8, as: UInt64.self)
        bytes.store(count + 2, at: 8)
        bytes.append(integer: end?.segment ?? 0)
        bytes.append(integer: UInt32(end?.offset ?? 0))
        bytes.append(integer: tag)
        bytes.append(integer: end?.checksum ?? 0)
        bytes.append(integer: UInt16(isCopy && end != nil ? 1 : 0))
        bytes.append(integer: UInt16(version))
        bytes.append(integer: tag)
        return bytes
    }

    /// The format version that an identity file repeats in its last bytes; nil if an earlier version has written it.
    static func version(inIdentity bytes: RawSpan) -> UInt8? {
        let start = bytes.byteCount - byteCount
        guard start >= 0, bytes.integer(at: start + 24, as: UInt64.self) == tag else { return nil }
        return bytes.integer(at: start + 22, as: UInt8.self)
    }

    /// Returns nil if an identity file records no end.
    init?(inIdentity bytes: RawSpan) {
        guard Self.version(inIdentity: bytes) != nil else { return nil }
        let start = bytes.byteCount - Self.byteCount
        segment = bytes.integer(at: start, as: UInt32.self)
        offset = Int(bytes.integer(at: start + 4, as: UInt32.self))
        checksum = bytes.integer(at: start + 16, as: UInt32.self)
        guard segment > 0 else { return nil }
    }
}
