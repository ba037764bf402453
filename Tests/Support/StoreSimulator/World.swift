import SeededRandomness
internal import StoreCore
package import StoreHistory

/// A cluster, its clients and its network, in one thread. The seed determines all events.
package final class World {
    /// The operator's index among the clients.
    static var operatorClient: Int { -1 }

    let settings: SimulationSettings
    var now = Moment(0)
    var queue = EventQueue<WorldEvent>()
    var trace: Trace
    var phase = Phase.chaos
    var eventCount = 0
    /// Whether ticks are being skipped, as they have no effect.
    var isFastForwarding = false
    var fastForwardCount = 0
    var fastForwardView: FastForward.View?

    var nodes: [Node] = []
    var network: Network
    var clients: [SimulatedClient] = []
    var pending: [RequestNumber: PendingRequest] = [:]
    var requestCount: UInt64 = 0
    var memberCount: UInt64
    var operatorState = OperatorState()

    var networkRandom: SeededRandom
    var faultRandom: SeededRandom
    var diskRandom: SeededRandom
    var memoryRandom: SeededRandom
    var plan: FaultPlan
    var faults = FaultCounts()
    var fullDisk: FullDisk?
    var slowDisks: SlowDisks?
    var effects = Effects()

    package private(set) var history = History()
    var violations: [SimulationViolation] = []
    let processes: any Processes
    /// The leader of each term.
    var leaders: [UInt64: MemberNumber] = [:]
    /// By index: the state of the first member that applied the log up to it.
    var applied: [UInt64: AppliedState] = [:]
    var healed = Moment(0)
    var deadline = Moment(0)

    /// - Parameter print: Receives a line for each event.
    package convenience init<Machine: SimulatedMachine>(
        of machine: Machine.Type, seed: UInt64, settings: SimulationSettings,
        defect: Machine.Defect? = nil, print: ((String) -> Void)? = nil
    ) {
        let initialMembers = (1...settings.members).map { MemberNumber(UInt64($0)) }
        let processes = ProcessesOf<Machine>(initialMembers: initialMembers, defect: defect)
        self.init(of: processes, initialMembers, seed, settings, print)
    }

    private init(
        of processes: any Processes, _ initialMembers: [MemberNumber], _ seed: UInt64,
        _ settings: SimulationSettings, _ print: ((String) -> Void)?
    ) {
        var random = SeededRandom(seed: seed)
        (self.settings, self.processes) = (settings, processes)
        trace = Trace(print: print)
        networkRandom = random.split()
        faultRandom = random.split()
        diskRandom = random.split()
        let nodeCount = settings.members + settings.sparesMax
        memberCount = UInt64(settings.members)
        memoryRandom = SeededRandom(seed: ~seed)
        plan = FaultPlan(
            settings, tolerated: processes.tolerated, &faultRandom, injecting: &memoryRandom)
        network = Network(
            nodes: nodeCount, idleJitterMicroseconds: plan.idleJitterMicroseconds)
        for index in 0..<nodeCount {
            let node = Node(index: index, random: random.split())
            if index < settings.members {
                (node.member, node.initialMembers) = (initialMembers[index], initialMembers)
                node.numbers = [initialMembers[index]]
            }
            nodes.append(node)
        }
        for number in 0...settings.clients {
            clients.append(SimulatedClient(number: number, random: random.split(), plan))
        }
    }

    /// Runs the world to its end.
    package func run() -> SimulationReport {
        begin()
        while phase != .done, violations.isEmpty, let (at, event) = queue.removeNext() {
            now = at
            eventCount += 1
            handle(event)
        }
        if violations.isEmpty || phase == .done {
            violations += HistoryCheck.violations(in: history).map { .history($0) }
        }
        return SimulationReport(
            simulatedMicroseconds: now.microseconds, events: eventCount,
            operations: history.operations.count, faults: faults, traceHash: trace.hash,
            violations: violations, history: violations.isEmpty ? nil : history)
    }

    private func begin() {
        for node in nodes where node.member != nil {
            let late: ClosedRange<Int64> = plan.startsSlowly ? 0...8_000_000 : 0...200_000
            queue.add(.start(node: node.index), at: after(node.random.between(late)))
        }
        for client in clients {
            wake(client.number, at: after(100_000))
        }
        queue.add(.nemesis, at: after(plan.startsSlowly ? 100_000 : 2_000_000))
        if plan.keepsOneAway { queue.add(.swapAway, at: after(3_000_000)) }
        if plan.contests { queue.add(.contest, at: after(3_000_000)) }
        if settings.fullDisk != nil { queue.add(.keepDiskFull, at: after(1_000_000)) }
        if settings.hasSlowDisks { queue.add(.keepDisksSlow, at: after(1_000_000)) }
        if settings.stopsCleanly { queue.add(.stopCleanly, at: after(1_000_000)) }
        if plan.deposes { queue.add(.isolateLeader, at: after(3_000_000)) }
        if plan.injectsDifferences {
            let rest = memoryRandom.between(3...9) * 1_000_000
            queue.add(.injectDifference, at: after(rest * settings.faultRestFactor))
            queue.add(.injectDifference, at: Moment(chaosEnd.microseconds - 1))
        }
        queue.add(.operate, at: after(1_000_000))
        queue.add(.heal, at: chaosEnd)
    }

    /// The time at which all faults end, including lasting ones.
    var chaosEnd: Moment { Moment((2 + settings.chaosSeconds) * 1_000_000) }

    func after(_ microseconds: Int64) -> Moment { Moment(now.microseconds + microseconds) }

    private func handle(_ event: WorldEvent) {
        if let node = nodeConcerned(event), node.pausedUntil > now {
            queue.add(event, at: node.pausedUntil)
            return
        }
        if isFastForwarding, !isOfFastForward(event) { endFastForward() }
        switch event {
        case .tick(let index, let incarnation): tick(nodes[index], incarnation)
        case .endFastForward: break
        case .message(let to, let from, let member, let bytes, let serial):
            receive(nodes[to], from: from, member, bytes, serial)
        case .disk(let index, let incarnation): finishDiskCommand(nodes[index], incarnation)
        case .start(let index): start(nodes[index])
        case .request(let index, let number, let request): ask(nodes[index], number, request)
        case .answer(let number, let answer): deliver(answer, to: number)
        case .disconnected(let number): disconnect(number)
        case .wake(let client): wake(client)
        case .timeout(let client, let number): timeOut(client, number)
        case .silence(let client, let number, let since): recordSilence(client, number, since)
        case .nemesis: injectFault()
        case .relief(let relief): relieve(relief)
        case .upgrade(let index): upgrade(nodes[index])
        case .secondCrash(let index, let incarnation): crashAgain(nodes[index], incarnation)
        case .stopCleanly: stopCleanly()
        case .swapAway: swapAway()
        case .isolateLeader: isolateLeader()
        case .injectDifference: injectDifference()
        case .contest: contest()
        case .keepDiskFull: keepDiskFull()
        case .keepDisksSlow: keepDisksSlow()
        case .restore(let indexes, let term): restore(indexes.map { nodes[$0] }, term)
        case .cut(let indexes, let isSymmetric): cut(indexes, isSymmetric: isSymmetric)
        case .fail(let index, let incarnation, let loss): fail(nodes[index], incarnation, loss)
        case .failVoter(let index, let incarnation): failVoter(nodes[index], incarnation)
        case .operate: operate()
        case .heal: heal()
        case .check: check()
        }
    }

    /// The node whose process must be running for the event to occur.
    private func nodeConcerned(_ event: WorldEvent) -> Node? {
        switch event {
        case .tick(let index, _), .message(let index, _, _, _, _), .disk(let index, _),
            .request(let index, _, _):
            nodes[index]
        default: nil
        }
    }

    // MARK: History

    func invoke(client: Int, _ call: Call) -> Int {
        history.invoke(client: client, call, at: now)
    }

    func complete(_ number: Int, _ reply: Reply) { history.complete(number, reply, at: now) }

    func recordDelivery(_ number: Int, _ content: WatchRecord.Content) {
        history.deliver(number, content, at: now)
    }
}
