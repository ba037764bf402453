internal import Raft
public import StoreCore

/// The configuration of a member, and its callbacks.
///
/// The callers transport frames between members. Frames may be lost, repeated and delayed, but not changed, and come
/// only from members of the cluster.
public struct ClusterOptions: Sendable {
    /// A member of a cluster that begins.
    public struct InitialMember: Sendable, Equatable {
        public var name: String
        /// `HOST:PORT` for other members.
        public var peerAddress: String

        public init(name: String, peerAddress: String) {
            (self.name, self.peerAddress) = (name, peerAddress)
        }
    }

    /// How a directory without a store gets one.
    public enum Beginning: Sendable {
        /// A new cluster with these members, of which this is one. All get the same list.
        case newCluster([InitialMember])
        /// As a member that a cluster has added and given this number, with the members that there
        /// were, by their numbers.
        case joining(cluster: UInt64, member: UInt64, contacts: [UInt64: InitialMember])
    }

    /// This member. Its address is empty if the settings do not say it, which only a member of a running cluster may
    /// leave out.
    public var me: InitialMember
    public var beginning: Beginning
    /// Whether a new cluster needs all initial members, and not only a majority, since one may have an existing cluster.
    public var foundsWithAll: Bool = false
    /// Hands a frame over, without waiting, for the member with this number at this address.
    public var send: @Sendable (_ frame: [UInt8], _ member: UInt64, _ address: String) -> Void
    /// Called when this member begins to decide proposals in a term, and when it ends.
    public var onLeadership: @Sendable (Bool) -> Void = { _ in }
    /// Called when this member learns of another leader, or that there is none.
    public var onLeaderChange: @Sendable (LeaderChange) -> Void = { _ in }
    /// Called when a snapshot from another member is ready to replace this one's log. Close the store and open it
    /// again, or end the process and start it again.
    public var onSnapshotReady: @Sendable () -> Void = {}
    /// Called when this member has given up its ID, because its log was damaged or its state differed from the
    /// others'. Close the store and open it again, or end the process and start it again. It then starts without a
    /// log.
    public var onMemberIDAbandoned: @Sendable () -> Void = {}
    /// Called when this member was removed from the cluster. It sends nothing more, and its directory cannot be opened
    /// again. Close the store.
    public var onRemoved: @Sendable () -> Void = {}
    /// Called when another copy of this directory has the member's ID. The consequences are those of ``onRemoved``.
    public var onCopyRefused: @Sendable () -> Void = {}
    /// Called when this member must not take part in the cluster. It sends nothing more, and its log stays as it is.
    public var onHalt: @Sendable (MemberHalt) -> Void = { _ in }
    /// Called at the leader with the name of a member that lacks entries which it has acknowledged.
    public var onLostEntries: @Sendable (String) -> Void = { _ in }
    /// Called with the name of a member that is ignored, because it comes from another restore of the same backup.
    public var onOtherRestore: @Sendable (String) -> Void = { _ in }
    /// Called at the leader when a member with a damaged log rejoins: its old ID, its new ID, and its name.
    public var onRejoin: @Sendable (UInt64, UInt64, String) -> Void = { _, _, _ in }
    /// Called when a member is at another address than the cluster knows: at that member when it starts, and at the
    /// leader when it has the new address recorded.
    public var onMove: @Sendable (MemberMove) -> Void = { _ in }
    /// Called when the states of members differ, once for each time that one begins to differ.
    public var onDifference: @Sendable (StoreDifference) -> Void = { _ in }
    /// Called when a frame is refused: once for each reason and sender.
    public var onRefusedFrame: @Sendable (FrameRefusal) -> Void = { _ in }
    /// Time between two ticks, and between two heartbeats unless the cluster is idle.
    public var tickInterval = Duration.milliseconds(30)
    /// An election begins after one to two times as many ticks without a heartbeat, or after a few if the leader's
    /// connection broke. At least 2. With the default, a sync of half a second does not cost a member the leadership.
    public var electionTicks = 16

    public init(
        me: InitialMember, beginning: Beginning,
        send: @escaping @Sendable (_ frame: [UInt8], _ member: UInt64, _ address: String) -> Void
    ) {
        (self.me, self.beginning, self.send) = (me, beginning, send)
    }
}

extension ClusterOptions {
    /// The identity of a directory that has none.
    ///
    /// Initial members have to agree on IDs without communication, so that these are computed from names and
    /// addresses.
    var identity: IdentityFile {
        switch beginning {
        case .newCluster(let initialMembers):
            let list = initialMembers.map { "\($0.name)=\($0.peerAddress)" }.sorted()
            let cluster = Self.number(of: list.joined(separator: ","))
            let numbers = initialMembers.map { Self.memberID(of: $0.name, cluster: cluster) }
            return IdentityFile(
                member: Self.memberID(of: me.name, cluster: cluster),
                initialMembers: ClusterMembers(
                    cluster: cluster, membership: Membership(voters: numbers),
                    addresses: Dictionary(
                        uniqueKeysWithValues: zip(
                            numbers,
                            initialMembers.map { .init(name: $0.name, peer: $0.peerAddress) }))))
        case .joining(let cluster, let member, let contacts):
            return IdentityFile(
                member: MemberID(member),
                initialMembers: ClusterMembers(
                    cluster: cluster, membership: .none,
                    addresses: Dictionary(
                        uniqueKeysWithValues: contacts.map {
                            (MemberID($0), .init(name: $1.name, peer: $1.peerAddress))
                        })))
        }
    }

    /// The addresses of the other initial members, by name. If there is a store, they may be newer than those in it.
    var configuredAddresses: [String: String] {
        guard case .newCluster(let members) = beginning else { return [:] }
        let others = members.filter { $0.name != me.name && !$0.peerAddress.isEmpty }
        return Dictionary(others.map { ($0.name, $0.peerAddress) }) { first, _ in first }
    }

    static func memberID(of name: String, cluster: UInt64) -> MemberID {
        MemberID(number(of: "\(name)@\(cluster)"))
    }

    /// FNV-1a, never zero.
    static func number(of text: String) -> UInt64 {
        let hash = text.utf8.reduce(0xCBF2_9CE4_8422_2325 as UInt64) {
            ($0 ^ UInt64($1)) &* 0x0000_0100_0000_01B3
        }
        return max(1, hash)
    }
}

/// Why a member must not take part in its cluster.
public enum MemberHalt: Sendable, Equatable {
    /// It was about to found a cluster, but a peer has started in another one.
    case clusterExists
    /// The leader has another entry at this index than the one that is committed here.
    case otherHistory(leader: String, index: UInt64)
    /// The leader comes from another restore of the same backup.
    case otherRestore(leader: String)
}

/// A member that is at another address than before.
public struct MemberMove: Sendable, Equatable {
    public var name: String
    public var isThisMember: Bool
    public var from: String
    public var to: String
}

/// How things stand with a member.
public struct MemberStatus: Sendable, Equatable {
    public struct Member: Sendable, Equatable {
        public var number: UInt64
        public var name: String
        public var peerAddress: String
        public var isVoter: Bool
        /// Whether it is a voter of a membership that is complete. Before that, the earlier voters must agree to
        /// everything, so that none of them can be spared.
        public var isEstablishedVoter: Bool
        /// Nil if the leader has not sent it.
        public var progress: Progress?
    }

    /// What the leader knows of a member.
    public struct Progress: Sendable, Equatable {
        /// Entries of the leader's log that the member has not acknowledged.
        public var entriesBehind: UInt64
        /// Whether it answered within an election timeout.
        public var isHeard: Bool
    }

    public var cluster: UInt64
    public var me: UInt64
    public var leader: UInt64?
    public var term: UInt64
    public var members: [Member]
    /// The newest entry that is committed, and the newest in the log.
    public var committedIndex: UInt64
    public var lastIndex: UInt64
    public var revision: Revision
    public var logBytes: Int
    /// The newest revision at which this member, leading, found that a majority holds the same as
    /// it does.
    public var comparedRevision: Revision
    /// Frames from other members that cannot be read, and messages that no correct member sends.
    public var faultCount: Int
    /// The names of peers that have sent frames of another cluster within the last minute, sorted.
    public var foreignPeers: [String] = []
}

/// Members that hold different things at one revision, by the sums of what they hold.
public enum StoreDifference: Sendable, Equatable {
    /// This member holds something else than a majority. It has stopped; the others let it rejoin,
    /// under the successor's number, and give it their log, unless they have done so too often.
    case thisMember(revision: Revision, sum: UInt64, majority: UInt64, successor: UInt64?)
    /// This member leads, and another one differs from a majority. That member is informed.
    case member(UInt64, name: String, revision: Revision, sum: UInt64, majority: UInt64)
    /// What this member has in memory is not what was put there. If that matters, it differs from
    /// the others now, and that is found as well.
    case index(revision: Revision)
    /// No majority agrees, so that it is unknown which member is right, and nothing is done. Has the checksums of
    /// those who answered, by member ID.
    case noMajority(revision: Revision, sums: [UInt64: UInt64])
}

/// A change of who belongs to the cluster.
public enum MemberChange: Sendable, Equatable {
    /// Adds a member that gets the log and does not decide yet.
    case addLearner(UInt64, ClusterOptions.InitialMember)
    /// Gives a learner that has the log a vote.
    case promote(UInt64)
    case remove(UInt64)
}

/// Why the cluster's members were not changed: one sentence.
public struct MemberChangeRefusal: Error, Sendable, Equatable, CustomStringConvertible {
    public let description: String
    /// Whether nothing was changed, and the reason may end by itself.
    public let isTemporary: Bool
}
