package import Raft
package import StoreCore

/// What an operator wants of the member that leads: one that does not passes it on.
package enum MembershipRequest: Sendable, Equatable {
    case addLearner(MemberID, ClusterMembers.Address)
    case promote(MemberID)
    case remove(MemberID)
    /// Nil: to the member with the most complete log.
    case transfer(to: MemberID?)
    /// Asks for the progress of the members.
    case progress

    func encoded() -> [UInt8] {
        var (kind, member, address) = (UInt64(0), MemberID?.none, ClusterMembers.Address?.none)
        switch self {
        case .addLearner(let id, let new): (kind, member, address) = (1, id, new)
        case .promote(let id): (kind, member) = (2, id)
        case .remove(let id): (kind, member) = (3, id)
        case .transfer(let id): (kind, member) = (4, id)
        case .progress: kind = 5
        }
        var bytes: [UInt8] = []
        bytes.append(field: 1, varint: kind)
        bytes.append(field: 2, fixed: member?.number ?? 0)
        bytes.append(field: 3, bytes: Array((address?.name ?? "").utf8))
        bytes.append(field: 4, bytes: Array((address?.peer ?? "").utf8))
        return bytes
    }

    init(_ bytes: [UInt8]) throws(PeerFrameError) {
        var (kind, member) = (UInt64(0), MemberID(0))
        var address = ClusterMembers.Address(name: "", peer: "")
        let raw = bytes.raw
        var reader = FieldReader(raw, in: 0..<raw.byteCount)
        while let tag = try reader.nextTag() {
            switch tag {
            case 1 << 3: kind = try reader.varint()
            case 2 << 3 | 1: member = MemberID(try reader.fixed())
            case 3 << 3 | 2: address.name = String(decoding: try reader.bytes(), as: UTF8.self)
            case 4 << 3 | 2: address.peer = String(decoding: try reader.bytes(), as: UTF8.self)
            default: try reader.skip(tag)
            }
        }
        switch (kind, member.number) {
        case (1, 1...) where !address.name.isEmpty && !address.peer.isEmpty:
            self = .addLearner(member, address)
        case (2, 1...): self = .promote(member)
        case (3, 1...): self = .remove(member)
        case (4, 0): self = .transfer(to: nil)
        case (4, _): self = .transfer(to: member)
        case (5, _): self = .progress
        default: throw reader.failure
        }
    }
}

/// The leader's answer to a request.
package enum MembershipResponse: Sendable, Equatable {
    /// It is under way.
    case granted
    /// Why not, in a sentence.
    case refused(String)
    /// A refusal whose reason may end by itself. Earlier versions read it as ``refused(_:)``.
    case notNow(String)
    case progress([MemberProgress])

    func encoded() -> [UInt8] {
        var bytes: [UInt8] = []
        switch self {
        case .granted: break
        case .refused(let sentence): bytes.append(field: 1, bytes: Array(sentence.utf8))
        case .notNow(let sentence):
            bytes.append(field: 1, bytes: Array(sentence.utf8))
            bytes.append(field: 3, varint: 1)
        case .progress(let members):
            for member in members { bytes.append(field: 2, message: member.encoded()) }
        }
        return bytes
    }

    init(_ bytes: [UInt8]) throws(PeerFrameError) {
        var (refusal, members) = ("", [MemberProgress]())
        var isTemporary = false
        let raw = bytes.raw
        var reader = FieldReader(raw, in: 0..<raw.byteCount)
        while let tag = try reader.nextTag() {
            switch tag {
            case 1 << 3 | 2: refusal = String(decoding: try reader.bytes(), as: UTF8.self)
            case 2 << 3 | 2: members.append(try MemberProgress(try reader.bytes()))
            case 3 << 3: isTemporary = try reader.varint() != 0
            default: try reader.skip(tag)
            }
        }
        if refusal.isEmpty {
            self = members.isEmpty ? .granted : .progress(members)
        } else {
            self = isTemporary ? .notNow(refusal) : .refused(refusal)
        }
    }
}

/// What the leader knows of a member.
package struct MemberProgress: Sendable, Equatable {
    package var member: MemberID
    /// Entries of the leader's log that the member has not acknowledged.
    package var entriesBehind: UInt64
    /// Whether it answered within an election timeout.
    package var isHeard: Bool

    package init(member: MemberID, entriesBehind: UInt64, isHeard: Bool) {
        (self.member, self.entriesBehind, self.isHeard) = (member, entriesBehind, isHeard)
    }

    fileprivate func encoded() -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.append(field: 1, fixed: member.number)
        bytes.append(field: 2, varint: entriesBehind)
        bytes.append(field: 3, varint: isHeard ? 1 : 0)
        return bytes
    }

    fileprivate init(_ bytes: [UInt8]) throws(PeerFrameError) {
        self.init(member: MemberID(0), entriesBehind: 0, isHeard: false)
        let raw = bytes.raw
        var reader = FieldReader(raw, in: 0..<raw.byteCount)
        while let tag = try reader.nextTag() {
            switch tag {
            case 1 << 3 | 1: member = MemberID(try reader.fixed())
            case 2 << 3: entriesBehind = try reader.varint()
            case 3 << 3: isHeard = try reader.varint() != 0
            default: try reader.skip(tag)
            }
        }
    }
}
