import Registry

/// Gives the operations of a batch the IDs by which their repetitions are recognized.
struct RequestIDs: Sendable {
    /// The ID of the batch's run and a slash. Without a run, the service invents one for its own repetitions.
    private let prefix: String
    private let hasRun: Bool
    private let canBeResumed: Bool
    private let isAtomic: Bool
    private let run: RequestSeries
    private let others: RequestSeries = RequestSeries(.ids)
    /// Nil unless the outcomes are recorded for a repetition of the batch.
    private var delivery: RequestSeries?
    /// Whether the client has named the delivery. Only then are the IDs of its operations unique.
    private let hasDeliveryID: Bool
    /// The creates of a run in an atomic batch have one mark, which saves room in the transaction. It has the index of the
    /// first one. The last one writes it, so that all objects exist at its revision.
    private var shared: (index: UInt64, lastPosition: Int)?

    init(of batch: Batch) {
        hasRun = !batch.runID.isEmpty
        canBeResumed = hasRun && !batch.isRunTemporary
        isAtomic = batch.isAtomic
        let runID: String = hasRun ? batch.runID : Self.randomID()
        prefix = runID + "/"
        run = RequestSeries(canBeResumed ? .run : .temporaryRun, runID: runID)
        hasDeliveryID = !batch.deliveryID.isEmpty
        var deliveryID: String = batch.deliveryID
        // The service's own repetition must not undo another client's write either.
        if !hasDeliveryID, batch.operations.contains(where: \.isChange) { deliveryID = Self.randomID() }
        if !deliveryID.isEmpty, !batch.isDryRun { delivery = RequestSeries(.temporaryRun, runID: "\0" + deliveryID) }
        guard batch.isAtomic else { return }
        for (position, operation) in batch.operations.enumerated() {
            guard case .create(_, let given) = operation.action,
                operation.target.subresource.isEmpty && batch.defaults.subresource.isEmpty,
                let (_, index) = place(of: operation, at: position, given: given)
            else { continue }
            shared = (shared?.index ?? index, position)
        }
    }

    /// - Parameter given: The create's `request_id`.
    func id(of operation: BulkOperation, at position: Int, given: String) -> RequestID {
        var id: RequestID = RequestID(given, in: others)
        if let (text, index) = place(of: operation, at: position, given: given) {
            let sharesMark: Bool = shared != nil && shared?.lastPosition != position
            id = RequestID(text, in: run, index: shared?.index ?? index, sharesMark: sharesMark)
            id.place = runPlace(of: operation)
        }
        if !isAtomic, hasDeliveryID { id.rejection = delivery.map { ($0, operation.id) } }
        return id
    }

    /// Returns nil unless the batch is a delivery.
    func id(ofChange operation: BulkOperation, at position: Int) -> RequestID? {
        guard let delivery else { return nil }
        let index: UInt64 = isAtomic ? 0 : hasDeliveryID ? operation.id : UInt64(position)
        var id: RequestID = RequestID("", in: delivery, index: index, sharesMark: isAtomic)
        id.rejection = (delivery, index)
        return id
    }

    func runPlace(of operation: BulkOperation) -> RunPlace? { canBeResumed ? RunPlace(operation.id, in: run) : nil }

    private static func randomID() -> String { "\(UInt64.random(in: 0 ... .max))-\(UInt64.random(in: 0 ... .max))" }

    /// Returns nil for a create with an ID of its own.
    private func place(of operation: BulkOperation, at position: Int, given: String) -> (text: String, index: UInt64)? {
        guard hasRun || given.isEmpty else { return nil }
        let index: UInt64 = hasRun ? operation.id : UInt64(position)
        let text: String = prefix + String(index)
        return given.isEmpty || given == text ? (text, index) : nil
    }
}

extension BulkOperation {
    fileprivate var isChange: Bool {
        switch action {
        case .update?, .apply?, .patch?: true
        default: false
        }
    }
}
