import API
import APIErrors
import GRPC
import Registry
import Synchronization

/// A batch without its last result.
struct OpenBatch: Sendable {
    /// An outcome, with the memory that it takes if it is large.
    typealias Finished = (outcome: BulkOutcome, share: UserPool.Share?)

    /// What its operations have in common.
    final class Settings: Sendable {
        let view: View
        let encoding: ObjectEncoding
        let isAtomic: Bool
        let isDryRun: Bool
        let account: CallAccount
        let user: String
        let deadline: RepetitionDeadline = RepetitionDeadline()
        /// The first operation that its client may send again after an interruption. Later ones must not overtake it.
        let interruption: Mutex<(index: Int, error: APIError)?> = Mutex(nil)

        fileprivate init(_ batch: Batch, _ account: CallAccount) {
            view = batch.view
            encoding = batch.encoding
            isAtomic = batch.isAtomic
            isDryRun = batch.isDryRun
            self.account = account
            user = account.user.user
        }
    }

    /// One operation, or all of an atomic batch.
    struct Job: Sendable {
        var operations: [PlannedOperation]
        let settings: Settings
    }

    let waitsForAllBefore: Bool
    let messageBytes: Int
    /// Nil for an operation that is being executed, or cannot be.
    private var operations: [PlannedOperation?] = []
    /// Plan the operations whose kinds were unknown again, since an earlier operation may define them.
    private var unknown: [Int: (id: UInt64, plan: @Sendable () throws(APIError) -> PlannedOperation)] = [:]
    private let id: UInt64
    private let settings: Settings
    private let memory: UserPool.Share
    /// Nil before an operation is finished, and after its outcome is taken.
    private var outcomes: [Finished?]
    /// Of the outcomes that have a share.
    private var outcomeBytes: Int = 0

    /// Above it, the outcomes so far are sent, or further ones are reduced.
    private static let outcomeBytesMax: Int = 2 * GRPCServer.messageBytesMax
    /// What an operation takes in addition to its part of the message, with a short outcome.
    static let operationBytes: Int = 2048

    /// Operations that cannot be planned have their outcomes at once, and so do the others if the batch is atomic.
    init(_ batch: Batch, messageBytes: Int, _ account: CallAccount, _ server: APIServer) {
        id = batch.id
        waitsForAllBefore = batch.waitsForAllBefore
        self.messageBytes = messageBytes
        settings = Settings(batch, account)
        memory = account.charge(received: messageBytes + batch.operations.count * Self.operationBytes)
        outcomes = Array(repeating: nil, count: batch.operations.count)
        operations.reserveCapacity(batch.operations.count)
        let planner = OperationPlanner(batch, from: account.sender) { apiVersion, name, kind in
            server.resource(apiVersion: apiVersion, name: name, kind: kind)
        }
        for (index, operation) in batch.operations.enumerated() {
            do throws(APIError) {
                var planned: PlannedOperation = try planner.plan(operation, at: index)
                planned.id = operation.id
                operations.append(planned)
            } catch  where batch.isAtomic {
                operations = Array(repeating: nil, count: outcomes.count)
                outcomes = [BulkOutcome].refused(batch.operations.map(\.id), at: index, error).map { ($0, nil) }
                return
            } catch {
                operations.append(nil)
                guard error.trigger == .unknownKind else {
                    outcomes[index] = (BulkOutcome(id: operation.id, error), nil)
                    continue
                }
                unknown[index] = (operation.id, { () throws(APIError) in try planner.plan(operation, at: index) })
            }
        }
    }

    /// An atomic batch is executed as its first operation.
    var dependences: [OperationSchedule.Dependence?] {
        operations.indices.map { index in
            guard let object = operations[index]?.object else { return unknown[index] == nil ? nil : .everything }
            return !settings.isAtomic ? .object(object) : index == 0 ? .everything : nil
        }
    }

    /// Whether its outcomes should not wait for the rest. Operations may be waiting for their memory.
    var holdsTooMuch: Bool { outcomeBytes > Self.outcomeBytesMax || outcomeBytes > 0 && settings.account.isAtLimit }

    /// Returns nil if there is nothing to execute. The objects' bytes are released with the job.
    mutating func takeJob(at index: Int) -> Job? {
        if !unknown.isEmpty, let (id, plan) = unknown.removeValue(forKey: index) {
            do throws(APIError) {
                operations[index] = try plan()
                operations[index]?.id = id
            } catch { outcomes[index] = (BulkOutcome(id: id, error), nil) }
        }
        guard let operation = operations[index].take() else { return nil }
        guard settings.isAtomic else { return Job(operations: [operation], settings: settings) }
        return Job(operations: [operation] + exchange(&operations, with: []).compactMap { $0 }, settings: settings)
    }

    /// - Parameter mayReduce: Whether to leave out what one message could not hold anyway.
    mutating func record(_ finished: [Finished], from start: Int, mayReduce: Bool) {
        for (index, one) in zip(start..., finished) {
            let isReduced: Bool = mayReduce && one.share != nil && outcomeBytes > Self.outcomeBytesMax
            outcomes[index] = isReduced ? (one.outcome.reduced(to: Self.operationBytes), nil) : one
            if one.share != nil, !isReduced { outcomeBytes += one.outcome.byteCount }
        }
    }

    /// Removes the outcomes so far. Their shares must be held until they are sent.
    mutating func takeResult(isLast: Bool) -> (result: BatchResult, shares: [UserPool.Share]) {
        var result = BatchResult(batchID: id, outcomes: [], isLast: isLast)
        var shares: [UserPool.Share] = []
        for index in outcomes.indices {
            guard let (outcome, share) = outcomes[index].take() else { continue }
            if settings.view != .none || outcome.error != nil { result.outcomes.append(outcome) }
            if let share { shares.append(share) }
        }
        outcomeBytes = 0
        return (result, shares)
    }
}
