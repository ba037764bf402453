internal import Raft
internal import StoreCore

/// Proposals that wait for the writer. Bounded: further ones are refused.
struct ProposalQueue: Sendable {
    struct Waiting: Sendable {
        let proposal: Proposal
        let bytes: Int
        /// If there is one, only this member may decide the proposal, and only in this term.
        let term: Term?
        let completion: Completion

        init(_ proposal: Proposal, in term: Term?, completion: @escaping Completion) {
            (self.proposal, self.term, self.completion) = (proposal, term, completion)
            bytes = proposal.waitingBytes
        }
    }

    private(set) var waiting: [Waiting] = []
    private(set) var bytes = 0
    private let countMax: Int
    private let bytesMax: Int
    /// Limit of one batch, so that no proposal waits for the whole queue.
    private static let roundBytesMax = 4 * 1024 * 1024

    init(countMax: Int, bytesMax: Int) { (self.countMax, self.bytesMax) = (countMax, bytesMax) }

    mutating func add(_ proposal: Waiting) -> StoreError? {
        guard waiting.count < countMax, bytes + proposal.bytes <= bytesMax || waiting.isEmpty else {
            return .overloaded
        }
        waiting.append(proposal)
        bytes += proposal.bytes
        return nil
    }

    /// Removes the next batch: everything, or as much as a batch may have.
    mutating func removeBatch() -> [Waiting] {
        var batch: [Waiting] = []
        if bytes <= Self.roundBytesMax {
            swap(&batch, &waiting)
            bytes = 0
            waiting.reserveCapacity(batch.count)
            return batch
        }
        var (count, sum) = (0, 0)
        for proposal in waiting {
            guard count == 0 || sum + proposal.bytes <= Self.roundBytesMax else { break }
            sum += proposal.bytes
            count += 1
        }
        batch = Array(waiting[..<count])
        waiting.removeSubrange(..<count)
        bytes -= sum
        return batch
    }
}

extension Proposal {
    /// Bytes that it keeps in memory while it waits, about.
    var waitingBytes: Int {
        switch self {
        case .put(let key, let value, _): 128 + key.count + value.count
        case .delete(let key, _): 128 + key.count
        case .transaction(let transaction):
            (transaction.success + transaction.failure).reduce(128) { sum, operation in
                guard case .put(let key, let value, _) = operation else { return sum + 128 }
                return sum + 128 + key.count + value.count
            }
        case .receive(let received): 128 + received.logBytes + 64 * received.changes.count
        case .survivors(let survivors): 128 + survivors.bytes + 64 * survivors.changes.count
        case .compact, .retire, .barrier: 128
        }
    }
}
