package import Raft
package import StoreCore

/// Anything that one member sends to another.
package enum MemberFrame: Sendable, Equatable {
    case raft(PeerFrame)
    /// Asks the leader to decide a proposal.
    case proposal(Envelope, number: UInt64, body: [UInt8])
    case answer(Envelope, number: UInt64, ForwardedResponse)
    case snapshot(Envelope, SnapshotMessage)
    /// Asks for a new member ID. It may be addressed to any member.
    case rejoin(Envelope, RejoinRequest)
    /// How far the start of an initial member is. It has no receiver's ID, as IDs may have changed.
    case bootstrap(Envelope, BootstrapStatement)
    /// Asks the leader for what an operator wants.
    case membershipRequest(Envelope, number: UInt64, MembershipRequest)
    case membershipResponse(Envelope, number: UInt64, MembershipResponse)
    /// About a member at another address than the log says. A request is addressed to any member.
    case move(Envelope, MoveMessage)

    package struct Envelope: Sendable, Equatable {
        package var cluster: UInt64
        package var from: MemberID
        package var to: MemberID

        package init(cluster: UInt64, from: MemberID, to: MemberID) {
            (self.cluster, self.from, self.to) = (cluster, from, to)
        }
    }

    package var envelope: Envelope {
        switch self {
        case .raft(let frame):
            Envelope(cluster: frame.cluster, from: frame.message.from, to: frame.message.to)
        case .proposal(let envelope, _, _), .answer(let envelope, _, _),
            .snapshot(let envelope, _), .rejoin(let envelope, _),
            .bootstrap(let envelope, _), .membershipRequest(let envelope, _, _),
            .membershipResponse(let envelope, _, _), .move(let envelope, _):
            envelope
        }
    }

    package func encoded() -> [UInt8] {
        if case .raft(let frame) = self { return frame.encoded() }
        var fields = PeerFields(cluster: envelope.cluster, from: envelope.from.number, to: envelope.to.number)
        switch self {
        case .raft: break
        case .move(_, let message): message.write(to: &fields)
        case .proposal(_, let number, let body):
            fields.kind = PeerKind.proposal.rawValue
            (fields.context, fields.body) = (number, body)
        case .answer(_, let number, let answer):
            fields.kind = PeerKind.proposalResponse.rawValue
            (fields.context, fields.body) = (number, answer.encoded())
        case .snapshot(_, let message):
            fields.kind = PeerKind.snapshot.rawValue
            fields.body = message.encoded()
        case .rejoin(_, let exchange):
            fields.kind = PeerKind.rejoin.rawValue
            fields.body = exchange.encoded()
        case .bootstrap(_, let statement):
            fields.kind = PeerKind.bootstrap.rawValue
            fields.body = statement.encoded()
        case .membershipRequest(_, let number, let request):
            fields.kind = PeerKind.membershipRequest.rawValue
            (fields.context, fields.body) = (number, request.encoded())
        case .membershipResponse(_, let number, let answer):
            fields.kind = PeerKind.membershipResponse.rawValue
            (fields.context, fields.body) = (number, answer.encoded())
        }
        var bytes: [UInt8] = []
        bytes.reserveCapacity(96 + fields.body.count)
        fields.write(to: &bytes)
        return bytes
    }

    /// - Throws: ``PeerFrameError`` if the bytes are no message between members.
    package init(_ bytes: RawSpan) throws(PeerFrameError) {
        var reader = FieldReader(bytes, in: 0..<bytes.byteCount)
        let fields = try PeerFields(&reader)
        let envelope = Envelope(cluster: fields.cluster, from: MemberID(fields.from), to: MemberID(fields.to))
        switch PeerKind(rawValue: fields.kind) {
        case .proposal: self = .proposal(envelope, number: fields.context, body: fields.body)
        case .proposalResponse:
            self = .answer(envelope, number: fields.context, try ForwardedResponse(fields.body))
        case .snapshot:
            guard let message = SnapshotMessage(fields.body) else {
                throw PeerFrameError(offset: 0)
            }
            self = .snapshot(envelope, message)
        case .rejoin: self = .rejoin(envelope, try RejoinRequest(fields.body))
        case .bootstrap: self = .bootstrap(envelope, try BootstrapStatement(fields.body))
        case .membershipRequest:
            self = .membershipRequest(envelope, number: fields.context, try MembershipRequest(fields.body))
        case .membershipResponse:
            self = .membershipResponse(envelope, number: fields.context, try MembershipResponse(fields.body))
        case .move: self = .move(envelope, try MoveMessage(fields))
        case nil: throw PeerFrameError(offset: 0, unknownKind: fields.kind)
        default:
            guard let frame = try PeerFrame(fields) else { throw PeerFrameError(offset: 0) }
            self = .raft(frame)
        }
    }
}

/// The leader's answer to a forwarded proposal.
package struct ForwardedResponse: Sendable, Equatable {
    /// The answer holds once the log is published up to here.
    package var index: LogIndex
    package var result: Result<Outcome, StoreError>

    package struct Outcome: Sendable, Equatable {
        package var revision: Revision
        package var succeeded: Bool
        /// Whether it changed something.
        package var isLogged: Bool
        /// See ``Decision/revisions``.
        package var revisions: [Revision]

        package init(revision: Revision, succeeded: Bool, isLogged: Bool, revisions: [Revision] = []) {
            (self.revision, self.succeeded) = (revision, succeeded)
            (self.isLogged, self.revisions) = (isLogged, revisions)
        }
    }

    package init(index: LogIndex, _ result: Result<Decision, StoreError>) {
        self.index = index
        self.result = result.map {
            Outcome(revision: $0.revision, succeeded: $0.succeeded, isLogged: $0.isLogged, revisions: $0.revisions)
        }
    }

    private enum Refusal: UInt64 {
        case none, notLeader, outcomeUnknown, compacted, future, conflict
        // Numbers are never reused.
        case tooLarge = 7
        case overloaded, noSpace, refused
        case unsupported
    }

    func encoded() -> [UInt8] {
        var (refusal, detail, other): (Refusal, Int64, Int64) = (.none, 0, 0)
        var outcome = Outcome(revision: .none, succeeded: false, isLogged: false)
        switch result {
        case .success(let made): outcome = made
        case .failure(.noLeader): refusal = .notLeader
        case .failure(.outcomeUnknown), .failure(.closed): refusal = .outcomeUnknown
        case .failure(.compacted(let requested, let oldest)):
            (refusal, detail, other) = (.compacted, requested.number, oldest.number)
        case .failure(.future(let requested, let current)):
            (refusal, detail, other) = (.future, requested.number, current.number)
        case .failure(.conflict(let current)): (refusal, detail) = (.conflict, current.number)
        case .failure(.tooLarge): refusal = .tooLarge
        case .failure(.overloaded): refusal = .overloaded
        case .failure(.noSpace): refusal = .noSpace
        case .failure(.unsupported): refusal = .unsupported
        case .failure: refusal = .refused
        }
        var bytes: [UInt8] = []
        bytes.append(field: 1, varint: index.number)
        bytes.append(field: 2, varint: UInt64(bitPattern: outcome.revision.number))
        bytes.append(field: 3, varint: outcome.succeeded ? 1 : 0)
        bytes.append(field: 4, varint: refusal.rawValue)
        bytes.append(field: 5, varint: UInt64(bitPattern: detail))
        bytes.append(field: 6, varint: UInt64(bitPattern: other))
        bytes.append(field: 7, varint: outcome.isLogged ? 1 : 0)
        for revision in outcome.revisions { bytes.append(field: 8, varint: UInt64(bitPattern: revision.number)) }
        return bytes
    }

    init(_ bytes: [UInt8]) throws(PeerFrameError) {
        var (numbers, index) = ([UInt64](repeating: 0, count: 8), LogIndex.zero)
        var revisions: [Revision] = []
        let raw = bytes.raw
        var reader = FieldReader(raw, in: 0..<raw.byteCount)
        while let tag = try reader.nextTag() {
            switch tag {
            case 1 << 3: index = LogIndex(try reader.varint())
            case 2 << 3, 3 << 3, 4 << 3, 5 << 3, 6 << 3, 7 << 3:
                numbers[Int(tag >> 3)] = try reader.varint()
            case 8 << 3:
                guard revisions.count <= StoreLimits.transactionOperationsMax else { throw reader.failure }
                revisions.append(Revision(Int64(bitPattern: try reader.varint())))
            default: try reader.skip(tag)
            }
        }
        guard let refusal = Refusal(rawValue: numbers[4]) else { throw reader.failure }
        self.index = index
        let detail = Int64(bitPattern: numbers[5])
        let other = Int64(bitPattern: numbers[6])
        result =
            switch refusal {
            case .none:
                .success(
                    Outcome(
                        revision: Revision(Int64(bitPattern: numbers[2])),
                        succeeded: numbers[3] != 0, isLogged: numbers[7] != 0, revisions: revisions))
            case .notLeader: .failure(.noLeader)
            case .outcomeUnknown: .failure(.outcomeUnknown)
            case .compacted:
                .failure(.compacted(requested: Revision(detail), oldest: Revision(other)))
            case .future: .failure(.future(requested: Revision(detail), current: Revision(other)))
            case .conflict: .failure(.conflict(current: Revision(detail)))
            case .tooLarge: .failure(.tooLarge)
            case .overloaded: .failure(.overloaded)
            case .noSpace: .failure(.noSpace)
            case .unsupported: .failure(.unsupported)
            case .refused: .failure(.closed)
            }
    }
}
