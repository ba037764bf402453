internal import Checksum
package import Raft

/// The identity of a member, and the format of its file:
///
///      0  8 bytes  "MARTMBR" and format version 2, or 3
///      8  u32      crc32c over all that follows
///     12  u32      how things stand with the log (``LogState``)
///     16  u64      the member
///     24  u64      the number that it is about to take (0: none)
///     32  u64      count of the numbers that it had before
///     40  u64      in version 3: the disk's life, as one of the first members
///     48  u64      in version 3: count of others' lives
///         ...      the numbers that it had before, newest first
///         ...      others' lives: member and life, two u64 each
///         ...      the cluster's members as it began (``ClusterMembers``), and the log's end (``LogEnd``)
///
/// Version 2 is written if there is no incarnation.
///
/// In version 1, the checksum is over what follows byte 16, and the cluster's members follow the
/// member.
package struct IdentityFile: Equatable, Sendable {
    package enum LogState: UInt32, Sendable {
        /// There was none when this was written.
        case awaited = 0
        /// There is one: it is not there only if it has been lost.
        case begun = 1
        /// What there is is that of the number before this one, and damaged: it is to be set aside.
        case abandoned = 2
        /// There is one, and the cluster has removed this member.
        case removed = 3
    }

    package var member: MemberID
    package var initialMembers: ClusterMembers
    /// IDs that this member had before, newest first. It gave up each when its log was damaged, and never uses them
    /// again. Cleared when the whole log has been read without damage.
    package var replaced: [MemberID] = []
    /// The number that it is to take, once the others know of it.
    package var successor: MemberID?
    package var log = LogState.awaited
    /// Distinguishes an initial member from itself with another disk; 0: not needed.
    package var incarnation: UInt64 = 0
    /// The incarnations of the other members with which it started. Without an own one, the numbers of restores.
    package var incarnations: [MemberID: UInt64] = [:]
    /// Set only while nothing writes the log: by a clean stop, until the next start. A log with another end is damaged.
    package var logEnd: LogEnd?

    private static let magic3: UInt64 = 0x03_52_42_4D_54_52_41_4D
    private static let magic: UInt64 = 0x02_52_42_4D_54_52_41_4D
    private static let magic1: UInt64 = 0x01_52_42_4D_54_52_41_4D
    private static let headerBytes = 40
    private static let thirdHeaderBytes = 56
    private static let firstHeaderBytes = 24
    private static let replacedMax = 16
    /// A disk that damages the log more often, without having been read through once with nothing
    /// found, is not worth the others' effort.
    package static let rejoinsMax = 10

    package init(member: MemberID, initialMembers: ClusterMembers) {
        (self.member, self.initialMembers) = (member, initialMembers)
    }

    /// Whether the member may still rejoin, should its log be damaged.
    package var mayRejoin: Bool { replaced.count < Self.rejoinsMax }

    /// The same member under another number, without a log.
    ///
    /// - Parameters:
    ///   - number: The new ID, if none was chosen before.
    ///   - contacts: Where the others are, as far as it is known.
    package func abandoningMemberID(
        for number: MemberID, contacts: [MemberID: ClusterMembers.Address]
    ) -> IdentityFile {
        var next = IdentityFile(
            member: successor ?? number,
            initialMembers: ClusterMembers(
                cluster: initialMembers.cluster, membership: .none, addresses: contacts))
        next.replaced = Array(([member] + replaced).prefix(Self.replacedMax))
        next.log = .abandoned
        return next
    }

    package func encoded(isCopy: Bool = false) -> [UInt8] {
        var bytes: [UInt8] = []
        let hasIncarnations = incarnation != 0 || !incarnations.isEmpty
        bytes.append(integer: hasIncarnations ? Self.magic3 : Self.magic)
        bytes.append(integer: 0 as UInt32)
        bytes.append(integer: log.rawValue)
        bytes.append(integer: member.number)
        bytes.append(integer: successor?.number ?? 0)
        bytes.append(integer: UInt64(replaced.count))
        if hasIncarnations {
            bytes.append(integer: incarnation)
            bytes.append(integer: UInt64(incarnations.count))
        }
        for number in replaced { bytes.append(integer: number.number) }
        for (member, incarnation) in incarnations.sorted(by: { $0.key < $1.key }) {
            bytes.append(integer: member.number)
            bytes.append(integer: incarnation)
        }
        let version = bytes[7]
        bytes += LogEnd.encoded(logEnd, after: initialMembers, version: version, isCopy: isCopy)
        bytes.store(crc32c(bytes.raw.extracting(12..<bytes.count)), at: 8)
        return bytes
    }

    /// Reads the file; nil if it is not what was written.
    package init?(_ bytes: RawSpan) {
        guard bytes.byteCount >= Self.firstHeaderBytes else { return nil }
        if let version = LogEnd.version(inIdentity: bytes), version != bytes.integer(at: 7, as: UInt8.self) {
            return nil
        }
        switch bytes.integer(at: 0, as: UInt64.self) {
        case Self.magic: self.init(bytes, headerBytes: Self.headerBytes)
        case Self.magic3: self.init(bytes, headerBytes: Self.thirdHeaderBytes)
        case Self.magic1: self.init(first: bytes)
        default: return nil
        }
    }

    private init?(first bytes: RawSpan) {
        guard
            crc32c(bytes.extracting(16..<bytes.byteCount)) == bytes.integer(at: 8, as: UInt32.self),
            let initialMembers = ClusterMembers(bytes.extracting(Self.firstHeaderBytes..<bytes.byteCount))
        else { return nil }
        self.init(member: MemberID(bytes.integer(at: 16, as: UInt64.self)), initialMembers: initialMembers)
    }

    private init?(_ bytes: RawSpan, headerBytes: Int) {
        guard bytes.byteCount >= headerBytes,
            crc32c(bytes.extracting(12..<bytes.byteCount)) == bytes.integer(at: 8, as: UInt32.self),
            let log = LogState(rawValue: bytes.integer(at: 12, as: UInt32.self))
        else { return nil }
        let hasIncarnations = headerBytes == Self.thirdHeaderBytes
        let count = bytes.integer(at: 32, as: UInt64.self)
        let incarnationCount = hasIncarnations ? bytes.integer(at: 48, as: UInt64.self) : 0
        let countMax = UInt64((bytes.byteCount - headerBytes) / 8)
        guard count <= countMax, incarnationCount <= countMax / 2 else { return nil }
        let incarnationsStart = headerBytes + 8 * Int(count)
        let end = incarnationsStart + 16 * Int(incarnationCount)
        guard end <= bytes.byteCount else { return nil }
        guard let initialMembers = ClusterMembers(bytes.extracting(end..<bytes.byteCount)) else {
            return nil
        }
        self.init(member: MemberID(bytes.integer(at: 16, as: UInt64.self)), initialMembers: initialMembers)
        let next = bytes.integer(at: 24, as: UInt64.self)
        successor = next == 0 ? nil : MemberID(next)
        for index in 0..<Int(count) {
            replaced.append(MemberID(bytes.integer(at: headerBytes + 8 * index, as: UInt64.self)))
        }
        if hasIncarnations { incarnation = bytes.integer(at: 40, as: UInt64.self) }
        for offset in stride(from: incarnationsStart, to: end, by: 16) {
            let member = MemberID(bytes.integer(at: offset, as: UInt64.self))
            incarnations[member] = bytes.integer(at: offset + 8, as: UInt64.self)
        }
        self.log = log
        logEnd = LogEnd(inIdentity: bytes)
    }
}
