import Synchronization

/// Divides the server's time among clients, so that none can keep the others from it.
///
/// The first flow schema that matches a request names its priority level. A request takes seats of that level while it
/// is executed. If there are none free, it waits in a queue that few other flows use, or is refused.
public final class FlowController: Sendable {
    /// The requests that the server executes at a time, except those of exempt levels.
    public let serverSeats: Int
    private let state: Mutex<State>
    private let watches = WatchTable()
    let gauges = ServerGauges()

    private let storedObjects = Mutex<[ResourceName: WorkEstimate.StoredObjects]>([:])

    fileprivate struct State {
        var routes = Routes([])
        var levels: [String: Level] = [:]
        var fairFraction = 0.0
    }

    /// A priority level with what the server makes of its settings.
    struct Level {
        var settings: PriorityLevel
        let gate: LevelGate
        var bounds = SeatAllocation.Bounds()
        var share = SeatAllocation.Share()
        var demand = SeatDemand.Summary()
        /// Whether the level is no longer wanted, and ends with its last request.
        var isEnding = false
    }

    /// Begins with the flow schemas and priority levels that are always there.
    ///
    /// - Parameter serverSeats: Above zero.
    public init(serverSeats: Int) {
        self.serverSeats = serverSeats
        state = Mutex(State())
        use([], [])
    }

    // MARK: Requests

    /// Returns when the request may be executed, or is refused.
    ///
    /// - Parameter waitNanosecondsMax: How long it may wait. Nil for a client that waits as long as it takes, and is
    ///   not refused because the queue is full. Such clients limit the number of their requests themselves.
    public func admit(_ request: RequestDigest, waitNanosecondsMax: Int64?) async -> Admission {
        let route = state.withLock { $0.routes }.route(of: request)
        let queued = FairQueues.Request(
            digest: request, schema: route.schema, schemaIndex: route.schemaIndex,
            work: estimate(request, seatsMax: route.seatsMax), waitNanosecondsMax: waitNanosecondsMax)
        let result: Admission.Result
        switch route.gate.begin(queued) {
        case .execute(let id): result = .admitted(Seats(route.gate, id))
        case .wait(let id) where await route.gate.isExecuted(id, request): result = .admitted(Seats(route.gate, id))
        case .wait, .refuse: result = .refused(retryAfterSeconds: route.gate.refuse())
        }
        return Admission(result, route)
    }

    private func estimate(_ request: RequestDigest, seatsMax: Int) -> WorkEstimate {
        switch request.verb {
        case "list", "watch":
            guard let limit = request.listLimit, let stored = storedObjects.withLock({ $0[ResourceName(request)] })
            else { return WorkEstimate() }
            return .list(stored, limit: limit, seatsMax: seatsMax)
        case "create", "update", "patch", "delete":
            // A token is no change that anybody watches.
            if request.subresource == "token", request.resource == "serviceaccounts" { return WorkEstimate() }
            return .change(watchCount: watches.count(of: request), seatsMax: seatsMax)
        default: return WorkEstimate()
        }
    }

    /// Counts a watch in the cost of the changes that it is told of, as long as the returned object exists.
    public func count(watch request: RequestDigest) -> WatchMark { watches.add(request) }

    /// Sets what lists are estimated with.
    public func use(_ stored: [ResourceName: WorkEstimate.StoredObjects]) { storedObjects.withLock { $0 = stored } }

    // MARK: Settings

    /// Applies flow schemas and priority levels. Flow schemas without their level are left out.
    ///
    /// Requests of a level that is gone are finished.
    public func use(_ schemas: [FlowSchema], _ levels: [PriorityLevel]) {
        var schemas = schemas.sorted { ($0.precedence, $0.name) < ($1.precedence, $1.name) }
        if !schemas.contains(where: { $0.name == "exempt" }) { schemas.insert(.exempt, at: 0) }
        if !schemas.contains(where: { $0.name == "catch-all" }) { schemas.append(.catchAll) }
        let missing = [PriorityLevel.exempt, .catchAll].filter { known in !levels.contains { $0.name == known.name } }
        state.withLock { state in
            for (name, _) in state.levels { state.levels[name]?.isEnding = true }
            for level in levels + missing { state.set(level, gauges) }
            state.allocate(serverSeats: serverSeats)
            gauges.executing.limit(to: state.levels.values.reduce(0) { $0 + $1.bounds.nominal })
            gauges.waiting.limit(to: state.levels.values.reduce(0) { $0 + $1.settings.queueCapacity })
            state.routes = Routes(schemas.compactMap { state.route(of: $0) })
        }
    }

    /// How often ``adjust()`` is due.
    public static let period = Duration.seconds(10)

    /// Lends seats that levels have not used in the last period to those that could use them, and takes them back.
    public func adjust() { state.withLock { $0.allocate(serverSeats: serverSeats) } }

    /// The levels by name, and the part of their targets that they get.
    var current: (levels: [Level], fairFraction: Double) {
        state.withLock { ($0.levels.values.sorted { $0.settings.name < $1.settings.name }, $0.fairFraction) }
    }
}

extension FlowController.State {
    fileprivate mutating func set(_ level: PriorityLevel, _ gauges: ServerGauges) {
        guard var known = levels[level.name] else {
            levels[level.name] = FlowController.Level(settings: level, gate: LevelGate(level, gauges))
            return
        }
        (known.settings, known.isEnding) = (level, false)
        known.gate.use(level)
        levels[level.name] = known
    }

    /// Divides the seats by the demand since the last call.
    fileprivate mutating func allocate(serverSeats: Int) {
        levels = levels.filter { !$0.value.isEnding || !$0.value.gate.queues.isIdle }
        var all = levels.values.sorted { $0.settings.name < $1.settings.name }
        let bounds = SeatAllocation.bounds(all.map(\.settings), serverSeats: serverSeats)
        for index in all.indices {
            (all[index].bounds, all[index].demand) = (bounds[index], all[index].gate.endPeriod())
        }
        let (shares, fraction) = SeatAllocation.shares(all.map { ($0.settings.isExempt, $0.bounds, $0.demand) })
        fairFraction = fraction
        for (var level, share) in zip(all, shares) {
            level.share = share
            // Without a seat, the level's requests would wait for a later period even while the server is idle.
            if !level.settings.isExempt, level.bounds.nominal > 0 { level.share.seats = max(1, share.seats) }
            level.gate.limit(to: level.share.seats, serverSeats: serverSeats)
            levels[level.settings.name] = level
        }
    }

    fileprivate func route(of schema: FlowSchema) -> Route? {
        guard let level = levels[schema.level], !level.isEnding else { return nil }
        return Route(schema, level.settings, level.gate, seats: level.bounds.nominal)
    }
}
