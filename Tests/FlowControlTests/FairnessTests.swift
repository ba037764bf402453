import SeededRandomness
import Testing

@testable import FlowControl

/// Clients of one priority level, on a clock of their own.
private struct Simulation {
    struct Client {
        let name: String
        /// Requests that the client has open at a time.
        let openMax: Int
        /// The most seats that one of them needs.
        let seatsMax: Int
        var sent = 0
        var finished = 0
        var refused = 0
        var seatSeconds = 0.0
        var longestWait: Int64 = 0
    }

    private struct Event {
        let time: Moment
        let id: RequestID
    }

    var clients: [Client]
    private(set) var queues: FairQueues
    private(set) var now = Moment(nanoseconds: 0)
    private var random: SeededRandom
    /// The ends of requests that are executed, the next one last.
    private var ends: [Event] = []
    /// The client, the seats and the beginning of each request.
    private var open: [RequestID: (client: Int, seats: Int, sent: Moment)] = [:]
    /// The most seats that were in use at a time.
    private(set) var seatsInUseMost = 0

    init(seed: UInt64, seats: Int, _ queuing: PriorityLevel.Queuing, _ clients: [Client]) {
        self.clients = clients
        random = SeededRandom(seed: seed)
        queues = FairQueues(PriorityLevel(name: "test", uid: "", limit: .limited(queuing), shares: 1), now: now)
        queues.limit(to: seats, serverSeats: seats, now: now)
    }

    /// Lets each client send its requests, and another one when one has ended.
    mutating func run(seconds: Int64) {
        let end = now + seconds * 1_000_000_000
        for client in clients.indices { for _ in 0..<clients[client].openMax { send(client) } }
        while let next = ends.popLast(), next.time < end {
            now = next.time
            queues.finish(next.id, now: now)
            if let (client, _, _) = open.removeValue(forKey: next.id) {
                clients[client].finished += 1
                send(client)
            }
            settle()
        }
    }

    private mutating func send(_ client: Int) {
        let digest = RequestDigest(user: clients[client].name, groups: [], verb: "get", isResource: true)
        let seats = 1 + random.below(clients[client].seatsMax)
        let request = FairQueues.Request(
            digest: digest, schema: .catchAll, schemaIndex: queues.index(ofSchema: "test"),
            work: WorkEstimate(initialSeats: seats), waitNanosecondsMax: 60_000_000_000)
        clients[client].sent += 1
        switch queues.begin(request, now: now) {
        case .execute(let id):
            open[id] = (client, seats, now)
            execute(id)
        case .wait(let id): open[id] = (client, seats, now)
        // A client that is refused gives up this one of its open requests.
        case .refuse: clients[client].refused += 1
        }
        settle()
    }

    private mutating func settle() {
        for outcome in queues.takeOutcomes() where outcome.isExecuted { execute(outcome.id) }
        seatsInUseMost = max(seatsInUseMost, queues.seatsInUse)
    }

    private mutating func execute(_ id: RequestID) {
        guard let (client, seats, sent) = open[id] else { return }
        let duration = random.between(500_000...8_000_000)
        clients[client].longestWait = max(clients[client].longestWait, now - sent)
        clients[client].seatSeconds += Double(seats) * Double(duration) / 1e9
        let event = Event(time: now + duration, id: id)
        let place = ends.firstIndex { $0.time <= event.time } ?? ends.count
        ends.insert(event, at: place)
    }
}

@Suite("Clients of one priority level")
struct FairnessTests {
    private let queuing = PriorityLevel.Queuing(queueCount: 64, handSize: 6, queueLengthMax: 50)

    @Test("who sends little hardly waits while others flood the server", arguments: Seeds.of(1...4))
    func modest(seed: UInt64) {
        let floods = (0..<3).map { Simulation.Client(name: "flood-\($0)", openMax: 250, seatsMax: 4) }
        let modest = (0..<10).map { Simulation.Client(name: "modest-\($0)", openMax: 1, seatsMax: 1) }
        var simulation = Simulation(seed: seed, seats: 20, queuing, floods + modest)
        simulation.run(seconds: 2)
        #expect(simulation.seatsInUseMost <= 20)
        for client in simulation.clients.dropFirst(floods.count) {
            #expect(client.refused == 0, "\(client)")
            // A flood's requests wait for half a second and more.
            #expect(client.longestWait < 100_000_000, "\(client)")
            #expect(client.finished > 60, "\(client)")
        }
    }

    @Test("who sends much gets as much as others who do", arguments: Seeds.of(1...4))
    func equals(seed: UInt64) {
        // Whether a client has 50 open requests or 200, and small or large ones, makes no difference. Two flows can
        // have a queue in common.
        let clients = [
            Simulation.Client(name: "a", openMax: 50, seatsMax: 1),
            Simulation.Client(name: "b", openMax: 200, seatsMax: 1),
            Simulation.Client(name: "c", openMax: 100, seatsMax: 10),
        ]
        var simulation = Simulation(seed: seed, seats: 20, queuing, clients)
        simulation.run(seconds: 2)
        let work = simulation.clients.map(\.seatSeconds)
        #expect((work.max() ?? 0) < 2 * (work.min() ?? 0), "\(work)")
        #expect(simulation.clients.allSatisfy { $0.longestWait < 5_000_000_000 })
        #expect(simulation.seatsInUseMost <= 20)
    }
}

@Suite("The seats of priority levels")
struct SeatTests {
    private func level(_ name: String, _ shares: Int, lends: Int, borrows: Int? = nil) -> PriorityLevel {
        PriorityLevel(
            name: name, uid: "", limit: name == "exempt" ? .exempt : .limited(nil), shares: shares,
            lendablePercent: lends, borrowingPercentMax: borrows)
    }

    /// Kubernetes' suggested levels.
    private var levels: [PriorityLevel] {
        [
            level("catch-all", 5, lends: 0), level("exempt", 0, lends: 0), level("global-default", 20, lends: 50),
            level("leader-election", 10, lends: 0), level("node-high", 40, lends: 25), level("system", 30, lends: 33),
            level("workload-high", 40, lends: 50), level("workload-low", 100, lends: 90),
        ]
    }

    @Test("follow their shares")
    func bounds() {
        let bounds = SeatAllocation.bounds(levels, serverSeats: 600)
        #expect(bounds.map(\.nominal) == [13, 0, 49, 25, 98, 74, 98, 245])
        #expect(bounds.map(\.lower) == [13, 0, 24, 25, 73, 50, 49, 24])
        #expect(bounds.map(\.upper) == [613, 600, 649, 625, 698, 674, 698, 845])
        let frugal = SeatAllocation.bounds([level("a", 1, lends: 0, borrows: 50)], serverSeats: 10)
        #expect(frugal == [SeatAllocation.Bounds(nominal: 10, lower: 10, upper: 15)])
    }

    /// Shares after a period with a constant demand of some levels.
    private func seats(_ demand: [String: Int], _ summaries: inout [SeatDemand.Summary]) -> [String: Int] {
        let bounds = SeatAllocation.bounds(levels, serverSeats: 600)
        for index in levels.indices {
            var period = SeatDemand()
            period.change(to: demand[levels[index].name] ?? 0)
            period.pass(seconds: 10)
            summaries[index] = period.endPeriod(after: summaries[index])
        }
        let items = levels.indices.map { (levels[$0].isExempt, bounds[$0], summaries[$0]) }
        let shares = SeatAllocation.shares(items).shares
        return Dictionary(uniqueKeysWithValues: zip(levels.map(\.name), shares.map(\.seats)))
    }

    @Test("go to who needs them, and come back at once")
    func borrowing() throws {
        var summaries = Array(repeating: SeatDemand.Summary(), count: levels.count)
        let busy = seats(["global-default": 500], &summaries)
        #expect(try #require(busy["global-default"]) > 300)
        #expect(busy.values.reduce(0, +) <= 610)
        // The others have what they don't lend, even while they are idle.
        #expect(busy["node-high"] == 73 && busy["leader-election"] == 25)
        let both = seats(["global-default": 500, "workload-low": 500], &summaries)
        #expect(try #require(both["workload-low"]) >= 245)
        #expect(try #require(both["global-default"]) >= 49)
        #expect(both.values.reduce(0, +) <= 610)
    }

    @Test("are within their bounds and used up, whatever is asked for", arguments: Seeds.each(1...200))
    func allocation(seed: UInt64) {
        var random = SeededRandom(seed: seed)
        let items = (0..<(1 + random.below(8))).map { _ in
            let lower = Double(random.below(50))
            return SeatAllocation.Item(
                target: max(0.001, lower + Double(random.below(200))), lower: lower,
                upper: lower + Double(random.below(300)))
        }
        let (least, most) = (items.reduce(0) { $0 + $1.lower }, items.reduce(0) { $0 + $1.upper })
        let total = least + Double(random.below(Int(most - least) + 1))
        let fraction = SeatAllocation.fairFraction(of: total, items)
        let sum = items.reduce(0) { $0 + $1.seats(fraction) }
        #expect(abs(sum - total) < 0.001, "\(items)")
    }

    @Test("are given up by smaller levels if exempt requests take most of them")
    func exemptFlood() {
        let bounds = SeatAllocation.Bounds(nominal: 100, lower: 50, upper: 200)
        var (exempt, limited) = (SeatDemand.Summary(), SeatDemand.Summary())
        (exempt.highest, limited.highest) = (70, 100)
        let some = SeatAllocation.shares([(true, .init(), exempt), (false, bounds, limited)])
        #expect(some.shares.map(\.seats) == [70, 50])
        exempt.highest = 25
        let more = SeatAllocation.shares([(true, .init(), exempt), (false, bounds, limited)])
        #expect(more.shares.map(\.seats) == [25, 75])
    }
}
