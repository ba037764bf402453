import Etcd
import StoreCore

// From a watch's changes to the copy.

extension FollowerCore {
    struct WatchState: Sendable {
        /// Parts that the copy has neither stored nor refused yet, the oldest first.
        var storing: [CopyPart] = []
        /// The request with which the watch waits until all parts are stored.
        var paused: RequestID?
        /// Whether a response is being translated.
        var isReceiving: Bool = false
        /// When the watch began, or the copy last stored changes.
        var lastProgress: Duration = .zero
        /// How many watches were ended for their silence since the last changes arrived.
        var silentCount: Int = 0

        var isBusy: Bool { isReceiving || !storing.isEmpty }
    }

    private static let partsStoringMax: Int = 64

    mutating func startWatch(on connection: Int) {
        phase = .watching(connection: connection)
        watch.lastProgress = now
        waiting.mark = nil
        waiting.progress = nil
        perform(.follow(.watch(from: revision + 1, connection: connection)))
        wakeWaiters()
    }

    mutating func receive(_ part: CopyPart, _ id: RequestID) {
        watch.isReceiving = false
        watch.silentCount = 0
        watch.paused = id
        guard case .watching = phase else { return resumeWatch(.failed(.closed)) }
        if part.events.isEmpty { waiting.progress?.hasArrived = true }
        let position = watch.storing.last?.through ?? revision
        guard part.follows(position) else {
            return abandon(because: "etcd has sent changes out of order after revision \(position)")
        }
        guard part.through > position else { return resumeWatch(.proceed) }
        watch.storing.append(part)
        store(part.changes, after: position, through: part.through)
        if refusal == nil, !part.isLarge, watch.storing.count <= Self.partsStoringMax { resumeWatch(.proceed) }
    }

    mutating func resumeWatch(_ reply: Reply) {
        if let id = watch.paused.take() { perform(.reply(id, reply)) }
    }

    mutating func store(_ changes: [ReceivedChange], after previous: Int64, through newest: Int64) {
        guard newest - previous <= StoreLimits.receivedRevisionsMax else {
            return abandon(because: "etcd's revision has jumped to \(newest)")
        }
        perform(.store(changes, after: previous, through: newest))
    }

    mutating func stored(through newest: Int64, _ result: Result<Void, StoreError>) {
        // A refusal can overtake the results of earlier parts.
        let part = watch.storing.firstIndex { $0.through == newest }.map { watch.storing.remove(at: $0) }
        switch result {
        case .success:
            watch.lastProgress = now
            endRefusal()
            if case .catchingUp(let listing) = phase { return caughtUp(with: listing) }
            for event in part?.events ?? [] { sample.add(event.entry, isDeletion: event.isDeletion) }
            sample.skip(to: newest)
            wakeWaiters()
            if watch.storing.isEmpty { resumeWatch(.proceed) }
        case .failure(.tooLarge): abandon(because: "etcd has changed too much at once")
        case .failure(.closed): stop(with: .closed)
        case .failure(let error): refused(error)
        }
        if case .draining = phase { connect() }
    }

    private mutating func refused(_ error: StoreError) {
        if refusal == nil {
            let reason = error == .noSpace ? "the disk of the data directory is full" : "\(error)"
            let text = "the copy of etcd cannot be continued: \(reason)"
            refusal = text
            perform(.report(text))
            failWaiters(with: .upstream(reason: text)) { _ in true }
        }
        if case .catchingUp = phase { reconnectLater() } else { endWatch() }
    }

    mutating func endRefusal() {
        if refusal.take() != nil { perform(.report("the copy of etcd is continued")) }
    }

    /// Has the copy proven again before it is used.
    mutating func endWatch() {
        guard let connection = provenConnection else { return resumeWatch(.failed(.closed)) }
        phase = .endingWatch
        if watch.paused == nil { perform(.retire(connection: connection)) }
        resumeWatch(.failed(.closed))
    }

    func isWatchSilent(for duration: Duration) -> Bool {
        provenConnection != nil && !watch.isBusy && now - watch.lastProgress >= duration
    }

    /// Ends the watch if it has been silent for too long: another connection may do better.
    ///
    /// A huge revision is silent until all of it has arrived, so each further watch gets twice the time.
    mutating func endSilentWatch() {
        let patience = Self.arrivalTimeout * (1 << min(watch.silentCount, 6))
        guard isWatchSilent(for: patience) else { return }
        watch.silentCount += 1
        endWatch()
    }
}
