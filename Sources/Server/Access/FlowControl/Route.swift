/// The way of the requests that match a flow schema.
final class Route: Sendable {
    let schema: FlowSchema
    let level: PriorityLevel
    let gate: LevelGate
    /// The index of the schema in the level's statistics.
    let schemaIndex: Int
    /// The most seats that an estimate may have; 0 for no limit.
    let seatsMax: Int

    /// - Parameter seats: The level's own seats.
    init(_ schema: FlowSchema, _ level: PriorityLevel, _ gate: LevelGate, seats: Int) {
        (self.schema, self.level, self.gate) = (schema, level, gate)
        schemaIndex = gate.index(ofSchema: schema.name)
        // 15 % of the seats, and no more than would let a flow take them all.
        seatsMax = level.queuing.map { max(1, min((seats * 15 + 99) / 100, seats / max(1, $0.handSize))) } ?? 0
    }
}

/// The routes at one moment.
final class Routes: Sendable {
    private let all: [Route]
    private let conditions: [FlowSchema.Condition]

    /// - Parameter all: By precedence. One of them is for the flow schema `catch-all`.
    init(_ all: [Route]) {
        self.all = all
        conditions = all.map(\.schema.condition)
    }

    /// Returns the route of the first flow schema that matches.
    func route(of request: RequestDigest) -> Route {
        for index in conditions.indices where conditions[index].mayMatch(request) {
            if all[index].schema.matches(request) { return all[index] }
        }
        guard let route = all.first(where: { $0.schema.name == FlowSchema.catchAll.name }) else {
            preconditionFailure("there is always a flow schema catch-all")
        }
        return route
    }
}
