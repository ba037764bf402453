package import Raft
package import StoreCore

/// How the first members of a cluster begin.
///
/// An initial member that has lost its disk looks like one that starts for the first time. With its old ID it might
/// vote twice, or complete a majority that lacks acknowledged writes. So an initial member without a log takes no part
/// before the others have confirmed that they are starting as well: all of them, or after a while a majority, itself
/// included. If the cluster has started without it, it learns that it has to rejoin.
///
/// Each disk has an incarnation, a random number that is on disk before others receive it. A member that has started
/// keeps the incarnations of the others with which it started, on disk as well. These may still start later, even
/// after a restart.
///
/// Initial members that come when others have started are accepted as long as nothing was decided. Otherwise members
/// that started in different groups might be too few to accept the rest.
///
/// A majority is not enough if one of them was given the keys of a cluster: the missing member may have its data.
///
/// One case is not detected: an initial member loses its disk while another one is down, and a third was never
/// started, or has neither met it nor received anything decided. The first and the third then start a new cluster.
package struct ClusterBootstrap: Sendable {
    package enum Verdict: Sendable, Equatable {
        case wait
        /// Send a statement to all initial members and contacts.
        case ask
        /// Enough are beginning: take part.
        case begin
        /// The cluster has started without this incarnation, and has this ID for the member now.
        case lost(number: MemberID)
    }

    package let incarnation: UInt64
    private let me: MemberID
    private let initialMembers: Set<MemberID>
    /// Incarnations of the others that were starting as well.
    package private(set) var incarnations: [MemberID: UInt64]
    /// Members that have recorded this incarnation.
    private var companions: Set<MemberID> = []
    /// Whether others have started without this incarnation.
    private var isLate = false
    /// Whether this member, or one that starts with it, was given the keys of a cluster.
    private var needsAll: Bool
    /// Whether another member has started with this incarnation, so that the cluster is founded.
    private var isFounded: Bool = false
    private var ticks = 0
    package private(set) var hasBegun: Bool
    /// Addresses of members that are not initial members and have sent messages to this address. All initial members
    /// may have left, and their addresses with them.
    package private(set) var contacts: [MemberID: ClusterMembers.Address] = [:]
    static let contactsMax = 8

    /// For so many ticks all initial members are waited for.
    package static let waitTicksMax = 100
    static let ticksBetweenQuestions = 3

    /// - Parameters:
    ///   - membership: The initial members, this member among them.
    ///   - incarnation: A random number; zero if this member never waited for others.
    ///   - incarnations: Of the others with which this member has started.
    ///   - hasBegun: Whether this member has started before, or has no others to wait for.
    ///   - needsAll: Whether a majority is not enough.
    package init(
        of me: MemberID, in membership: Membership, incarnation: UInt64,
        incarnations: [MemberID: UInt64] = [:], hasBegun: Bool, needsAll: Bool = false
    ) {
        (self.me, self.incarnation, self.incarnations, self.hasBegun) = (me, incarnation, incarnations, hasBegun)
        self.needsAll = needsAll
        initialMembers = Set(membership.voters)
    }

    /// One tick of the clock.
    package mutating func tick() -> Verdict {
        guard !hasBegun else { return .wait }
        ticks += 1
        if isEnough { return begin() }
        return ticks % Self.ticksBetweenQuestions == 1 ? .ask : .wait
    }

    private var isEnough: Bool {
        guard !isLate else { return false }
        let count = companions.count + 1
        return count == initialMembers.count
            || ticks > Self.waitTicksMax && count > initialMembers.count / 2 && (isFounded || !needsAll)
    }

    private mutating func begin() -> Verdict {
        hasBegun = true
        return .begin
    }

    /// A member of the cluster has sent a message that was for an earlier member at this address.
    package mutating func recordContact(of member: MemberID, at address: String) {
        guard !hasBegun, !address.isEmpty, !initialMembers.contains(member),
            contacts.count < Self.contactsMax
        else { return }
        contacts[member] = ClusterMembers.Address(name: "", peer: address)
    }

    /// What to say to another.
    ///
    /// - Parameters:
    ///   - address: Where this member is.
    ///   - number: The ID that the log has for the member at the receiver's address; nil if it may have another one by
    ///     now.
    package func statement(to member: MemberID, address: String, number: MemberID? = nil) -> BootstrapStatement {
        BootstrapStatement(
            incarnation: max(1, incarnation), hasBegun: hasBegun, counted: incarnations[member] ?? 0, address: address,
            number: number, needsAll: needsAll)
    }

    /// Processes the statement of another member.
    ///
    /// - Parameter isFresh: Whether nothing has been promised in this member's log.
    /// - Returns: What follows, and whether the other has to be answered: once ``incarnations`` are on
    ///   disk, if this member has begun.
    package mutating func receive(
        _ statement: BootstrapStatement, from member: MemberID, isFresh: Bool
    ) -> (verdict: Verdict, answers: Bool) {
        guard member != me else { return (.wait, false) }
        // A member that has started answers those that ask.
        guard !hasBegun else {
            if isFresh, !statement.hasBegun, initialMembers.contains(member), incarnations[member] == nil {
                incarnations[member] = statement.incarnation
            }
            return (.wait, !statement.hasBegun)
        }
        let isCounted = statement.counted == incarnation
        guard !statement.hasBegun || isCounted else {
            // Nobody would accept this member with an ID that it no longer has: it waits for a member that knows its
            // ID.
            isLate = true
            return (statement.number.map { .lost(number: $0) } ?? .wait, false)
        }
        guard initialMembers.contains(member) else { return (.wait, false) }
        if isCounted { companions.insert(member) }
        if statement.hasBegun { isFounded = true }
        if statement.needsAll { needsAll = true }
        var isNew = false
        if !statement.hasBegun {
            isNew = incarnations.updateValue(statement.incarnation, forKey: member) != statement.incarnation
        }
        return (isEnough ? begin() : .wait, isNew)
    }
}

/// How far the start of an initial member is.
package struct BootstrapStatement: Sendable, Equatable {
    /// Of the sender.
    package var incarnation: UInt64
    package var hasBegun: Bool
    /// The receiver's incarnation with which the sender started, or would start; 0: none.
    package var counted: UInt64
    /// `HOST:PORT` of the sender, for the answer.
    package var address: String
    /// The receiver's ID in the sender's log, as the receiver may have rejoined.
    package var number: MemberID?
    /// Whether the cluster may be founded only by all initial members. Earlier versions never say so.
    package var needsAll: Bool

    package init(
        incarnation: UInt64, hasBegun: Bool, counted: UInt64, address: String, number: MemberID? = nil,
        needsAll: Bool = false
    ) {
        self.needsAll = needsAll
        (self.incarnation, self.hasBegun) = (incarnation, hasBegun)
        (self.counted, self.address, self.number) = (counted, address, number)
    }

    func encoded() -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.append(field: 1, fixed: incarnation)
        bytes.append(field: 2, varint: hasBegun ? 1 : 0)
        bytes.append(field: 3, fixed: counted)
        bytes.append(field: 4, bytes: Array(address.utf8))
        bytes.append(field: 5, fixed: number?.number ?? 0)
        bytes.append(field: 6, varint: needsAll ? 1 : 0)
        return bytes
    }

    init(_ bytes: [UInt8]) throws(PeerFrameError) {
        self.init(incarnation: 0, hasBegun: false, counted: 0, address: "")
        let raw = bytes.raw
        var reader = FieldReader(raw, in: 0..<raw.byteCount)
        while let tag = try reader.nextTag() {
            switch tag {
            case 1 << 3 | 1: incarnation = try reader.fixed()
            case 2 << 3: hasBegun = try reader.varint() != 0
            case 3 << 3 | 1: counted = try reader.fixed()
            case 4 << 3 | 2: address = String(decoding: try reader.bytes(), as: UTF8.self)
            case 5 << 3 | 1: number = MemberID(try reader.fixed())
            case 6 << 3: needsAll = try reader.varint() != 0
            default: try reader.skip(tag)
            }
        }
        guard incarnation != 0 else { throw reader.failure }
    }
}
