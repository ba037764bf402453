import CommandSupport

/// Sends writes until each has a final outcome. One that may have taken effect is repeated only if it cannot take effect twice.
struct Delivery {
    /// Makes one attempt, as ``Cluster/write(_:_:receive:)``.
    typealias Writer = ([Cluster.Write], _ receive: ([WriteOutcome]) -> Void) async throws -> Void

    private let writes: [Cluster.Write]
    private let settings: WriteSettings
    private let earlyIDs: Set<Int>
    /// The action of each write without a final outcome.
    private var open: [Int: Cluster.Write.Action]
    /// The writes of which an attempt may have taken effect.
    private var doubtful: Set<Int> = []

    /// A new definition is served after a moment, a busy server asks for a retry, and a server restarts. This is how long
    /// the writes are sent again while none of them gets its outcome.
    private static let retryDurationMax: Duration = .seconds(60)
    private static let firstPause: Duration = .milliseconds(100)
    private static let pauseMax: Duration = .seconds(1)

    /// - Parameter earlyIDs: The writes whose kinds will be served soon.
    init(_ writes: [Cluster.Write], _ settings: WriteSettings, earlyIDs: Set<Int> = []) {
        self.writes = writes
        self.settings = settings
        self.earlyIDs = earlyIDs
        open = Dictionary(uniqueKeysWithValues: writes.map { ($0.id, $0.action) })
    }

    /// - Parameter receive: Is called with final outcomes. Before an error, it gets those that are unknown.
    mutating func send(by write: Writer, receive: ([WriteOutcome]) -> Void) async throws {
        do { try await withoutActuallyEscaping(write) { try await makeAttempts(by: $0, receive) } } catch {
            receive(doubtful.sorted().compactMap { finish(WriteOutcome(id: $0, message: "\(error)")) })
            throw error
        }
    }

    private mutating func makeAttempts(by write: @escaping Writer, _ receive: ([WriteOutcome]) -> Void) async throws {
        var pause: Duration = Self.firstPause
        var deadline: ContinuousClock.Instant?
        while true {
            let isLast: Bool = deadline.map { $0 <= .now } ?? false
            let openCount: Int = open.count
            var waiting: [Cluster.Write] = writes.filter { settings.isAtomic || open[$0.id] != nil }
            for index in waiting.indices { waiting[index].isDoubtful = doubtful.contains(waiting[index].id) }
            var later: [Int: WriteOutcome] = [:]
            var failure: CommandError?
            do {
                try await write(waiting) { outcomes in
                    let isPostponed: Bool = settings.isAtomic && outcomes.contains { isTemporary($0) }
                    var finished: [WriteOutcome] = []
                    for outcome in outcomes where open[outcome.id] != nil {
                        if outcome.isUnknown, !settings.isDryRun { doubtful.insert(outcome.id) }
                        if isPostponed || isTemporary(outcome) {
                            later[outcome.id] = outcome
                        } else if let last = finish(outcome) {
                            finished.append(last)
                        }
                    }
                    receive(finished)
                }
            } catch let lost as LostConnection {
                failure = lost.failure
                let ids: [Int] = settings.isDryRun ? [] : lost.sentIDs.filter { open[$0] != nil && later[$0] == nil }
                doubtful.formUnion(ids)
                let unsafeIDs: [Int] = ids.filter { open[$0]?.isRepeatable(withMarks: lost.hasMarks) == false }
                receive(unsafeIDs.compactMap { finish(WriteOutcome(id: $0, message: "\(lost.failure)")) })
            }
            guard !open.isEmpty else { return }
            if open.count < openCount || deadline == nil {
                deadline = .now + Self.retryDurationMax
                pause = Self.firstPause
            } else if isLast {
                if let failure { throw failure }
                guard later.count == open.count else {
                    throw CommandError(.unavailable, "the server has left objects without a result")
                }
                for id in Array(later.keys) { later[id]?.hasTimedOut = true }
                return receive(later.values.compactMap { finish($0) })
            }
            let asked: Int = later.values.map(\.retryAfterSeconds).max() ?? 0
            try await Task.sleep(for: max(pause, .seconds(min(asked, 60))))
            pause = min(pause * 2, Self.pauseMax)
        }
    }

    private func isTemporary(_ outcome: WriteOutcome) -> Bool {
        guard !outcome.isSuccess, !outcome.hasTimedOut else { return false }
        return outcome.retryAfterSeconds > 0
            || earlyIDs.contains(outcome.id) && outcome.code == 404 && !outcome.lacksNamespace
    }

    /// Returns the outcome of all attempts, or nil if the write has one already.
    private mutating func finish(_ last: WriteOutcome) -> WriteOutcome? {
        guard let action = open.removeValue(forKey: last.id) else { return nil }
        var outcome: WriteOutcome = last
        outcome.isRepetition = doubtful.contains(last.id)
        outcome.isUnknown = false
        guard outcome.isRepetition, !last.isSuccess else { return outcome }
        if case .delete = action, last.isMissing { return WriteOutcome(id: last.id, code: 200) }
        // No rejection proves that an earlier attempt had no effect: its object may be deleted by now.
        return WriteOutcome(id: last.id, code: 504, message: last.message, warnings: last.warnings, isUnknown: true)
    }
}

extension Cluster.Write.Action {
    /// Whether a repetition cannot take effect twice.
    ///
    /// - Parameter withMarks: Whether the server marks the creates, applies and patches that it has executed.
    func isRepeatable(withMarks: Bool) -> Bool {
        switch self {
        case .read: true
        case .create, .apply, .patch: withMarks
        case .delete(let deletion): deletion.checksUID
        }
    }
}
