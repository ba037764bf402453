import Etcd
import StoreCore

// Linearizable reads, and the responses to writes.

extension FollowerCore {
    struct ReadState: Sendable {
        /// The copy's revision when etcd was asked for its own; nil after the response.
        var known: Int64?
        /// Readers that came before the question.
        var asked: [RequestID] = []
        /// Readers that came after it, and may have seen later writes.
        var later: [RequestID] = []
    }

    mutating func read(_ id: RequestID) {
        reads.later.append(id)
        askForRevision()
    }

    private mutating func askForRevision() {
        guard reads.known == nil, !reads.later.isEmpty else { return }
        reads.known = revision
        reads.asked = reads.later
        reads.later = []
        perform(.readRevision)
    }

    mutating func revisionRead(_ result: Result<Int64, EtcdError>, connection: Int) {
        guard let known = reads.known.take() else { preconditionFailure("the revision was requested") }
        switch result {
        case .success(let newest):
            // A proxy can keep connection and watch while its etcd is restored.
            let isDoubtful = newest < known
            if isDoubtful {
                endWatch()
                perform(.retire(connection: connection))
            }
            for reader in reads.asked {
                wait(.read(reader), for: newest, connection: isDoubtful ? connection + 1 : connection)
            }
            reads.asked = []
            askForRevision()
        case .failure(let error):
            record(problem: error)
            // Those who have come meanwhile would wait as long again.
            failReaders(with: StoreError(error))
        }
    }

    mutating func failReaders(with error: StoreError) {
        for reader in reads.asked + reads.later { fail(.read(reader), with: error) }
        reads.asked = []
        reads.later = []
    }

    mutating func written(_ id: RequestID, _ attempt: WriteAttempt, _ result: Result<WriteOutcome, EtcdError>) {
        switch result {
        case .success(let outcome): wait(.finish(id, outcome), for: outcome.revision, connection: attempt.connection)
        case .failure(.outcomeUnknown): perform(.reply(id, .failed(.outcomeUnknown)))
        case .failure(.unavailable) where attempt.number < sendsMax,
            .failure(.tokenRejected) where attempt.number < sendsMax:
            // The next connection may lead to a restored etcd, which must not get a write that was decided before.
            wait(.send(id, number: attempt.number + 1), for: 0, connection: attempt.connection + 1)
        case .failure(let error):
            switch error {
            case .unavailable, .refused, .tokenRejected: record(problem: error)
            default: break
            }
            perform(.reply(id, .failed(StoreError(error))))
        }
    }
}

extension StoreError {
    /// What a caller of the store is to do about an error of etcd that has not changed anything.
    init(_ error: EtcdError) {
        self =
            switch error {
            case .unavailable(let text), .outcomeUnknown(let text):
                .upstreamUnavailable(reason: text.hasPrefix("etcdserver: ") ? text : "etcdserver: unavailable: \(text)")
            case .refused(let text), .tokenRejected(let text), .other(let text): .upstream(reason: text)
            case .compacted, .future, .overloaded: .overloaded
            case .noSpace: .noSpace
            case .tooLarge: .tooLarge
            }
    }
}
