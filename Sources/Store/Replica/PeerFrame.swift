package import Raft
internal import StoreCore

/// A message between members as bytes: a protobuf message with the fields of ``PeerFields``. Receivers skip
/// fields that they do not know.
package struct PeerFrame: Sendable, Equatable {
    package var cluster: UInt64
    package var message: RaftMessage
    /// Of the entries of an append.
    package var payloads: [EntryPayload]
    /// `HOST:PORT` of the sender, if it is included.
    package var address = ""
    /// The part about state checksums.
    package var checksumMessage: ChecksumMessage?
    /// The newest kind of record that the sender can read.
    package var newestKind = RecordKind.newest.rawValue
    /// Whether the sender's disk is full. Earlier versions never say so.
    package var isDiskFull = false
    /// The sender's ``IdentityFile/restores``. Earlier versions have none.
    package var restores: [MemberID: UInt64] = [:]

    package init(cluster: UInt64, message: RaftMessage, payloads: [EntryPayload] = []) {
        (self.cluster, self.message, self.payloads) = (cluster, message, payloads)
    }

    /// Whether the receiver may not know the sender yet: its log may be behind the entry that added the sender.
    package var introduces: Bool {
        switch message.body {
        case .heartbeat, .preVote, .vote, .snapshotOffer: true
        default: false
        }
    }

    /// A frame that a peer may send has at most so many bytes.
    package static let bytesMax = 64 * 1024 * 1024
    /// An append has at most so many entries.
    static let entriesMax = 65_536
    static let restoresMax: Int = 64
}

/// What a frame is, as a number on the wire. Numbers are never reused.
enum PeerKind: UInt64 {
    case preVote = 1
    case preVoteResponse, vote, voteResponse, append, accepted, rejected, heartbeat
    case heartbeatResponse, staleTerm, read, readResponse, timeoutNow, snapshotOffer
    case proposal, proposalResponse, snapshot, rejoin
    case bootstrap = 21
    case membershipRequest, membershipResponse
    case move
}

/// The fields of a message, in the order of their numbers; `write(to:)` has the encoding.
struct PeerFields {
    var cluster: UInt64 = 0
    var from: UInt64 = 0
    var to: UInt64 = 0
    var term: UInt64 = 0
    var kind: UInt64 = 0
    /// The entry that the message is about, such as the last one or the one before `entries`.
    var position = EntryID.zero
    var committed = LogIndex.zero
    /// Counts heartbeats; in a pre-vote's response, the term that was asked about.
    var round: UInt64 = 0
    /// A vote is granted, a leader leaves, or a read can be answered.
    var yes = false
    /// Where the logs may agree.
    var hint = EntryID.zero
    /// Identifies a read, with `context`.
    var incarnation: UInt64 = 0
    var context: UInt64 = 0
    var entries: [(term: Term, payload: EntryPayload)] = []
    var membership: [UInt8] = []
    /// The content that `kind` names, such as a ``ForwardedProposal``.
    var body: [UInt8] = []
    var address: [UInt8] = []
    var checksumMessage: [UInt8] = []
    /// 0 from versions that know no newer kind than the ``RecordKind/noop``.
    var newestKind: UInt64 = 0
    var isDiskFull = false
    var restores: [MemberID: UInt64] = [:]
}

// MARK: Writing

extension PeerFrame {
    /// - Parameter prefix: What comes before it.
    package func encoded(behind prefix: [UInt8] = []) -> [UInt8] {
        var fields = PeerFields(
            cluster: cluster, from: message.from.number, to: message.to.number,
            term: message.term.number)
        fields.set(message.body, cluster: cluster, payloads)
        if !address.isEmpty { fields.address = Array(address.utf8) }
        fields.checksumMessage = checksumMessage?.encoded() ?? []
        fields.newestKind = UInt64(newestKind)
        fields.isDiskFull = isDiskFull
        fields.restores = restores
        var bytes: [UInt8] = []
        bytes.reserveCapacity(payloads.reduce(prefix.count + 96) { $0 + 24 + $1.bytes.count })
        bytes += prefix
        fields.write(to: &bytes)
        return bytes
    }
}

extension PeerFields {
    mutating func set(_ body: RaftMessage.Body, cluster: UInt64, _ payloads: [EntryPayload]) {
        switch body {
        case .preVote(let last): set(.preVote, last)
        case .preVoteResponse(let candidacy, let isGranted):
            set(.preVoteResponse)
            (round, yes) = (candidacy.number, isGranted)
        case .vote(let last, let isTransfer):
            set(.vote, last)
            yes = isTransfer
        case .voteResponse(let isGranted):
            set(.voteResponse)
            yes = isGranted
        case .append(let previous, let headers, let committed):
            set(.append, previous)
            self.committed = committed
            entries = zip(headers, payloads).map { ($0.term, $1) }
        case .accepted(let through): set(.accepted, EntryID(index: through, term: .none))
        case .rejected(let previous, let hint):
            set(.rejected, EntryID(index: previous, term: .none))
            self.hint = hint
        case .heartbeat(let committed, let round):
            set(.heartbeat)
            (self.committed, self.round) = (committed, round)
        case .heartbeatResponse(let round):
            set(.heartbeatResponse)
            self.round = round
        case .staleTerm: set(.staleTerm)
        case .read(let ticket): set(.read, ticket)
        case .readResponse(let ticket, let index):
            set(.readResponse, ticket)
            position = EntryID(index: index ?? .zero, term: .none)
            yes = index != nil
        case .timeoutNow: set(.timeoutNow)
        case .snapshotOffer(let snapshot):
            set(.snapshotOffer, snapshot.last)
            membership = ClusterMembers(cluster: cluster, membership: snapshot.membership).encoded()
        }
    }

    private mutating func set(_ kind: PeerKind, _ position: EntryID = .zero) {
        (self.kind, self.position) = (kind.rawValue, position)
    }

    private mutating func set(_ kind: PeerKind, _ ticket: ReadTicket) {
        self.kind = kind.rawValue
        (incarnation, context) = (ticket.incarnation, ticket.context.number)
    }

    func write(to bytes: inout [UInt8]) {
        bytes.append(field: 1, fixed: cluster)
        bytes.append(field: 2, fixed: from)
        bytes.append(field: 3, fixed: to)
        bytes.append(field: 4, varint: term)
        bytes.append(field: 5, varint: kind)
        bytes.append(field: 6, varint: position.index.number)
        bytes.append(field: 7, varint: position.term.number)
        bytes.append(field: 8, varint: committed.number)
        bytes.append(field: 9, varint: round)
        bytes.append(field: 10, varint: yes ? 1 : 0)
        bytes.append(field: 11, varint: hint.index.number)
        bytes.append(field: 12, varint: hint.term.number)
        bytes.append(field: 13, fixed: incarnation)
        bytes.append(field: 14, varint: context)
        for (term, payload) in entries {
            var head: [UInt8] = []
            head.append(field: 1, varint: term.number)
            head.append(field: 2, varint: UInt64(payload.kind.rawValue))
            if !payload.bytes.isEmpty {
                head.append(varint: 3 << 3 | 2)
                head.append(varint: UInt64(payload.bytes.count))
            }
            bytes.append(varint: 15 << 3 | 2)
            bytes.append(varint: UInt64(head.count + payload.bytes.count))
            bytes += head
            bytes += payload.bytes
        }
        bytes.append(field: 16, bytes: membership)
        bytes.append(field: 17, bytes: body)
        bytes.append(field: 18, bytes: address)
        bytes.append(field: 19, bytes: checksumMessage)
        bytes.append(field: 20, varint: newestKind)
        bytes.append(field: 21, varint: isDiskFull ? 1 : 0)
        guard !restores.isEmpty else { return }
        for (member, number) in restores.sorted(by: { $0.key < $1.key }) {
            var pair: [UInt8] = []
            pair.append(field: 1, fixed: member.number)
            pair.append(field: 2, fixed: number)
            bytes.append(field: 22, bytes: pair)
        }
    }
}

// MARK: Reading

/// Bytes that are no message between members.
package struct PeerFrameError: Error, Equatable, Sendable {
    /// Where it goes wrong, in bytes from the beginning.
    package let offset: Int
    /// The kind of message that the bytes say they are, if there is no such kind.
    package var unknownKind: UInt64?
}

extension PeerFrame {
    /// Reads a frame. Fields that this program does not know are skipped, as protobuf wants it.
    ///
    /// - Throws: ``PeerFrameError`` if the bytes are cut short, contradict themselves or lack what
    ///   their kind needs.
    package init(_ bytes: RawSpan) throws(PeerFrameError) {
        var reader = FieldReader(bytes, in: 0..<bytes.byteCount)
        let fields = try PeerFields(&reader)
        guard let read = try PeerFrame(fields) else { throw PeerFrameError(offset: 0) }
        self = read
    }

    /// Nil if the fields lack something, or are of a message that is not Raft's.
    init?(_ fields: PeerFields) throws(PeerFrameError) {
        guard let body = fields.raftBody else { return nil }
        self.init(
            cluster: fields.cluster,
            message: RaftMessage(
                from: MemberID(fields.from), to: MemberID(fields.to), term: Term(fields.term),
                body: body),
            payloads: fields.entries.map(\.payload))
        if !fields.address.isEmpty { address = String(decoding: fields.address, as: UTF8.self) }
        checksumMessage = fields.checksumMessage.isEmpty ? nil : try ChecksumMessage(fields.checksumMessage)
        newestKind = max(RecordKind.noop.rawValue, UInt8(clamping: fields.newestKind))
        isDiskFull = fields.isDiskFull
        restores = fields.restores
    }
}

extension PeerFields {
    init(_ reader: inout FieldReader) throws(PeerFrameError) {
        self.init()
        while let tag = try reader.nextTag() {
            switch tag {
            case 1 << 3 | 1: cluster = try reader.fixed()
            case 2 << 3 | 1: from = try reader.fixed()
            case 3 << 3 | 1: to = try reader.fixed()
            case 4 << 3: term = try reader.varint()
            case 5 << 3: kind = try reader.varint()
            case 6 << 3: position = EntryID(index: LogIndex(try reader.varint()), term: position.term)
            case 7 << 3: position = EntryID(index: position.index, term: Term(try reader.varint()))
            case 8 << 3: committed = LogIndex(try reader.varint())
            case 9 << 3: round = try reader.varint()
            case 10 << 3: yes = try reader.varint() != 0
            case 11 << 3: hint = EntryID(index: LogIndex(try reader.varint()), term: hint.term)
            case 12 << 3: hint = EntryID(index: hint.index, term: Term(try reader.varint()))
            case 13 << 3 | 1: incarnation = try reader.fixed()
            case 14 << 3: context = try reader.varint()
            case 15 << 3 | 2:
                guard entries.count < PeerFrame.entriesMax else { throw reader.failure }
                entries.append(try Self.entry(&reader))
            case 16 << 3 | 2: membership = try reader.bytes()
            case 17 << 3 | 2: body = try reader.bytes()
            case 18 << 3 | 2: address = try reader.bytes()
            case 19 << 3 | 2: checksumMessage = try reader.bytes()
            case 20 << 3: newestKind = try reader.varint()
            case 21 << 3: isDiskFull = try reader.varint() != 0
            case 22 << 3 | 2: try readRestore(&reader)
            default: try reader.skip(tag)
            }
        }
    }

    private mutating func readRestore(_ reader: inout FieldReader) throws(PeerFrameError) {
        var member: UInt64 = 0
        var number: UInt64 = 0
        let outer = try reader.enter()
        while let tag = try reader.nextTag() {
            switch tag {
            case 1 << 3 | 1: member = try reader.fixed()
            case 2 << 3 | 1: number = try reader.fixed()
            default: try reader.skip(tag)
            }
        }
        reader.leave(to: outer)
        guard restores.count < PeerFrame.restoresMax else { throw reader.failure }
        restores[MemberID(member)] = number
    }

    private static func entry(
        _ reader: inout FieldReader
    ) throws(PeerFrameError) -> (term: Term, payload: EntryPayload) {
        var (term, kind, payload): (Term, RecordKind?, [UInt8]) = (.none, nil, [])
        let outer = try reader.enter()
        while let tag = try reader.nextTag() {
            switch tag {
            case 1 << 3: term = Term(try reader.varint())
            case 2 << 3: kind = RecordKind(rawValue: UInt8(clamping: try reader.varint()))
            case 3 << 3 | 2: payload = try reader.bytes()
            default: try reader.skip(tag)
            }
        }
        reader.leave(to: outer)
        guard let kind, kind.isEntry else { throw reader.failure }
        return (term, EntryPayload(kind: kind, bytes: payload))
    }

    /// What the fields say to Raft; nil if they lack something.
    var raftBody: RaftMessage.Body? {
        guard let kind = PeerKind(rawValue: kind) else { return nil }
        let ticket = ReadTicket(incarnation: incarnation, context: ReadContext(context))
        switch kind {
        case .preVote: return .preVote(last: position)
        case .preVoteResponse: return .preVoteResponse(candidacy: Term(round), isGranted: yes)
        case .vote: return .vote(last: position, isTransfer: yes)
        case .voteResponse: return .voteResponse(isGranted: yes)
        case .append:
            guard let headers else { return nil }
            return .append(previous: position, entries: headers, committed: committed)
        case .accepted: return .accepted(through: position.index)
        case .rejected: return .rejected(previous: position.index, hint: hint)
        case .heartbeat: return .heartbeat(committed: committed, round: round)
        case .heartbeatResponse: return .heartbeatResponse(round: round)
        case .staleTerm: return .staleTerm
        case .read: return .read(ticket)
        case .readResponse: return .readResponse(ticket, yes ? position.index : nil)
        case .timeoutNow: return .timeoutNow
        case .snapshotOffer:
            guard let members = ClusterMembers(membership.raw) else { return nil }
            return .snapshotOffer(Snapshot(last: position, membership: members.membership))
        case .proposal, .proposalResponse, .snapshot, .rejoin, .bootstrap, .membershipRequest, .membershipResponse,
            .move:
            return nil
        }
    }

    private var headers: [EntryHeader]? {
        var headers: [EntryHeader] = []
        headers.reserveCapacity(entries.count)
        for (term, payload) in entries {
            guard let kind = EntryKind(of: payload) else { return nil }
            headers.append(EntryHeader(term: term, kind: kind, bytes: payload.bytes.count))
        }
        return headers
    }
}

extension EntryKind {
    /// The kind of an entry for consensus, from its payload; nil if the payload does not match its kind.
    init?(of payload: EntryPayload) {
        switch payload.kind {
        case .noop: self = .noop
        case .membership:
            guard let members = ClusterMembers(payload.bytes.raw) else { return nil }
            self = .membership(members.membership)
        default: self = .ordinary
        }
    }
}
