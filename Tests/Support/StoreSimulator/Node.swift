import SeededRandomness
internal import StoreHistory

/// A simulated machine: a disk, a clock, and a process that may be running.
final class Node {
    let index: Int
    var random: SeededRandom
    /// Nil if no member is installed.
    var member: MemberNumber?
    /// All IDs of its member since it was installed, oldest first.
    var numbers: [MemberNumber] = []
    var initialMembers: [MemberNumber] = []
    /// The members of the cluster when this one was added.
    var contacts: [Contact] = []
    let disk = SimulatedDisk()

    /// Nil unless it is running.
    var process: (any RunningProcess)?
    var isUp: Bool { process != nil }
    /// The number of starts, to recognize events for an earlier process.
    var incarnation = 0
    var status = MachineStatus()
    var pausedUntil = Moment(0)
    /// Whether it stays down for a while.
    var isAway = false
    /// Whether it is starting.
    var isStarting = false
    var isCutFromClients = false

    /// Commands for the disk; the first is being executed.
    var commands: [(ticket: DiskTicket, command: DiskCommand)] = []
    /// The additional duration of the next command.
    var stallMicroseconds: Int64 = 0
    /// Until then, any command may take up to ``slowMicroseconds`` longer.
    var slowUntil = Moment(0)
    var slowMicroseconds: Int64 = 0
    /// The planned crash of the process during a disk command.
    var plannedCrash: (loss: SimulatedDisk.Loss, kind: FaultKind)?
    /// The number of inputs until it crashes during a snapshot's installation.
    var inputsToInterruption: Int?
    /// The earliest time of that crash.
    var sparedUntil = Moment(0)
    /// The planned death of its new member.
    var joinerDeath: JoinerDeath?

    /// Whether the disk has lost data that it reported as written.
    var isDamaged = false
    /// Whether it has ever done so since the member was installed.
    var wasDamaged = false
    /// Whether an initial member was restarted with its original settings and an empty disk.
    var hasLostAll = false
    /// Whether a member here has ever participated in the cluster.
    var hasParticipated = false
    /// Whether its process's state was changed to differ from the others'.
    var hasDiverged = false
    /// Whether a disk command has failed.
    var hasFailed = false
    /// Whether its member will not run again, as its disk is lost or unusable.
    var isRetired = false
    /// Whether the operator is about to install a member here.
    var isBeingReplaced = false
    /// Whether its member is about to be removed.
    var isLeaving = false

    /// The time at which the last or the current tick was due.
    var tickDue = Moment(0)
    /// Whether a tick is scheduled. None is during a fast-forward.
    var isTickPlanned = false
    /// The node's clock at the last tick.
    var tickClock = Moment(0)

    var clockOffset: Int64 = 0
    var clockPermille: Int64 = 1000

    init(index: Int, random: SeededRandom) { (self.index, self.random) = (index, random) }

    /// The time on the node's clock.
    func clock(_ now: Moment) -> Moment {
        Moment(now.microseconds / 1000 * clockPermille + clockOffset)
    }

    /// Changes the speed of the clock from now on.
    func skewClock(permille: Int64, _ now: Moment) {
        let shown = clock(now)
        clockPermille = permille
        clockOffset += shown.microseconds - clock(now).microseconds
    }

    /// Whether a member is installed that should run.
    var isWanted: Bool { member != nil && !isLeaving }

    var name: String { member.map { "\($0)" } ?? "n\(index)" }
}

// MARK: Processes

extension World {
    func start(_ node: Node) {
        node.isStarting = false
        if case .happened = node.joinerDeath { return }
        guard let member = node.member, !node.isUp, !node.isRetired,
            !node.isAway
        else { return }
        node.incarnation += 1
        (node.status, node.hasDiverged) = (MachineStatus(), false)
        trace.record(now, 1, member.number, text: "\(member) starts")
        let boot = Boot<NoDefect>(
            member: member, place: node.index, initialMembers: node.initialMembers, contacts: node.contacts,
            seed: node.random.next(), now: node.clock(now), tickMicroseconds: plan.tickMicroseconds,
            electionTicks: settings.electionTicks,
            segmentBytes: plan.segmentBytes, restFactor: settings.restFactor,
            progressTicks: settings.progressTicks(plan.tickMicroseconds), listensDuringSyncs: settings.hasSlowDisks)
        effects.removeAll()
        effects.status = node.status
        node.process = processes.start(boot, node.disk, &effects)
        planTick(node, at: after(node.random.between(1...plan.tickMicroseconds)))
        node.tickClock = node.clock(now)
        planSecondCrash(node)
        execute(node)
    }

    func startLater(_ node: Node, _ microseconds: ClosedRange<Int64>) {
        guard !node.isStarting else { return }
        node.isStarting = true
        queue.add(.start(node: node.index), at: after(faultRandom.between(microseconds)))
    }

    /// Ends a process and all its clients' connections.
    func crash(_ node: Node, _ loss: SimulatedDisk.Loss) {
        trace.record(now, 2, UInt64(node.index), text: "\(node.name) crashes, losing \(loss)")
        let isTorn = node.disk.crash(loss, underway: node.commands.first?.command, &diskRandom)
        if isTorn { faults.add(.tornWrite) }
        end(node)
    }

    private func end(_ node: Node) {
        if let member = node.member { processes.observe(crashOf: member) }
        node.process = nil
        node.disk.hide()
        node.incarnation += 1
        node.commands.removeAll()
        (node.plannedCrash, node.inputsToInterruption) = (nil, nil)
        node.pausedUntil = Moment(0)
        let lost = pending.filter { $0.value.node == node.index }.keys.sorted {
            $0.number < $1.number
        }
        for number in lost {
            queue.add(.disconnected(number), at: after(networkRandom.between(200...5000)))
        }
    }

    func tick(_ node: Node, _ incarnation: Int) {
        guard node.incarnation == incarnation else { return }
        (node.tickDue, node.isTickPlanned) = (now, false)
        let isOfFastForward = isFastForwarding || startsFastForward(at: node)
        if isOfFastForward, settings.leavesTicksOut { return }
        planTick(node, at: after(tickMicroseconds(of: node)))
        node.tickClock = node.clock(now)
        step(node, .tick)
        if isOfFastForward { expectFastForward(node) }
    }

    func step(_ node: Node, _ input: Input) {
        guard let process = node.process else { return }
        effects.removeAll()
        effects.status = node.status
        process.step(input, node.clock(now), node.disk, &effects)
        execute(node)
    }

    /// Executes the effects of a machine.
    private func execute(_ node: Node) {
        var wanted = Effects()
        swap(&wanted, &effects)
        for (to, bytes) in wanted.messages { send(from: node, to: to, bytes) }
        for (number, answer) in wanted.answers { send(answer, from: node, to: number) }
        if let reason = wanted.halt {
            halt(node, reason)
        } else if !wanted.disk.isEmpty {
            let isIdle = node.commands.isEmpty
            node.commands += wanted.disk
            if isIdle { beginDiskCommand(node) }
        }
        swap(&wanted, &effects)
        observe(node)
        examine(node, effects.status)
        interrupt(node)
        countDownToDeath(node)
    }

    private func observe(_ node: Node) {
        guard let member = node.member, let broken = node.process?.broken(after: member)
        else { return }
        violations.append(.invariant(broken))
    }

    /// Records that the disk has lost data that it reported as written.
    func recordDamage(_ node: Node, isOfWrite: Bool) {
        (node.isDamaged, node.wasDamaged) = (true, true)
        if let member = node.member { processes.observe(damageOf: member, isOfWrite: isOfWrite) }
    }

    /// Crashes a process during a snapshot's installation, if that is planned.
    private func interrupt(_ node: Node) {
        guard node.isUp, node.status.isInstallingSnapshot else {
            node.inputsToInterruption = nil
            return
        }
        if node.inputsToInterruption == nil, plan.interruptsSnapshots, phase == .chaos,
            node.sparedUntil <= now
        {
            node.inputsToInterruption = faultRandom.below(12)
        }
        guard let left = node.inputsToInterruption else { return }
        node.inputsToInterruption = left - 1
        guard left == 0 else { return }
        faults.add(.snapshotInterrupted)
        if settings.faultRestFactor > 1 {
            node.sparedUntil = after(faultRandom.between(plan.restMicroseconds))
        }
        crash(node, faultRandom.pick([.nothing, .unsynced, .torn]))
        startLater(node, 50_000...2_000_000)
    }

    private func halt(_ node: Node, _ reason: Halt) {
        trace.record(now, 3, UInt64(node.index), text: "\(node.name) halts: \(reason)")
        switch reason {
        case .diskFailed:
            guard node.hasFailed || node.isDamaged else { return broken(node, reason) }
            node.hasFailed = false
            // Either only the process restarts, and reads data from the cache that is not on the disk, or the machine
            // restarts.
            crash(node, faultRandom.pick([.nothing, .unsynced, .torn]))
            startLater(node, 200_000...2_000_000)
        case .damaged:
            guard node.wasDamaged else { return broken(node, reason) }
            end(node)
            if settings.members > 1 { replace(node) }
        case .differs:
            guard node.hasDiverged else { return broken(node, reason) }
            end(node)
            replace(node)
        case .givenUp(let successor, let cause):
            guard mayGiveUp(node, cause) else { return broken(node, reason) }
            end(node)
            succeed(node, by: successor)
        case .removed:
            guard node.isLeaving || node.isBeingReplaced else { return broken(node, reason) }
            end(node)
        case .stopped(let log):
            end(node)
            restart(node, stoppedAt: log)
        case .broken: broken(node, reason)
        }
    }

    private func mayGiveUp(_ node: Node, _ cause: AbandonCause) -> Bool {
        switch cause {
        case .damaged: node.wasDamaged
        case .differs: node.hasDiverged
        // It has arrived too late.
        case .earlier: true
        case .lost: node.hasLostAll || nodes.contains { $0 !== node && $0.hasParticipated }
        }
    }

    private func broken(_ node: Node, _ reason: Halt) {
        violations.append(.halted(member: node.name, reason))
    }

    // MARK: Invariants

    private func examine(_ node: Node, _ status: MachineStatus) {
        guard node.isUp, let member = node.member else { return }
        let before = node.status
        guard status != before else { return }
        node.status = status
        if node.disk.memberWithLostEnd == member {
            violations.append(.invariant("\(member) has not noticed that its log has lost its end"))
        }
        if status.isParticipating { node.hasParticipated = true }
        if status.term > before.term, before.term > 0 { recordCampaign(node, in: status.term) }
        if status.isLeader, status.term != before.term || !before.isLeader {
            trace.record(now, 4, status.term, text: "\(member) leads in term \(status.term)")
            let other = leaders[status.term] ?? member
            if other != member {
                violations.append(.twoLeaders(term: status.term, other, member))
            }
            leaders[status.term] = member
            checkLeaderChange()
        }
        if status.hasReportedDifference, faults[.stateDiverged] == 0 {
            violations.append(.invariant("\(member) finds that members differ, and none does"))
        }
        guard status.applied != before.applied else { return }
        if status.applied < before.applied {
            violations.append(.wentBack(member, from: before.applied, to: status.applied))
        }
        compareApplied(member, status)
    }

    private func compareApplied(_ member: MemberNumber, _ status: MachineStatus) {
        let mine = AppliedState(member: member, term: status.appliedTerm, hash: status.hash)
        guard let other = applied[status.applied] else {
            applied[status.applied] = mine
            return
        }
        if other.term != mine.term || other.hash != mine.hash {
            violations.append(.diverged(at: status.applied, other.member, member))
        }
    }

    // MARK: Disk

    private func beginDiskCommand(_ node: Node) {
        guard let first = node.commands.first else { return }
        var microseconds: Int64 =
            switch first.command {
            case .write(_, _, let bytes): 10 + Int64(bytes.count) / 500 + diskRandom.between(0...40)
            case .sync(let name): diskRandom.between(80...600) + slowSyncDelay(of: name)
            case .syncDirectory: diskRandom.between(80...600)
            case .create(_, let bytes): 20 + Int64(bytes) / 500
            case .rename, .remove: diskRandom.between(10...60)
            }
        if node.stallMicroseconds > 0 {
            microseconds += node.stallMicroseconds
            node.stallMicroseconds = 0
            faults.add(.slowDisk)
        } else if node.slowUntil > now {
            microseconds += diskRandom.between(0...node.slowMicroseconds)
            faults.add(.slowDisk)
        }
        queue.add(.disk(node: node.index, incarnation: node.incarnation), at: after(microseconds))
    }

    func finishDiskCommand(_ node: Node, _ incarnation: Int) {
        guard node.incarnation == incarnation, let first = node.commands.first else { return }
        if let crash = crashDue(node, first.command) {
            faults.add(crash.kind == .tornWrite ? .crash : crash.kind)
            self.crash(node, crash.loss)
            startLater(node, 50_000...3_000_000)
            return
        }
        let endsAfter = endsAtNames(node, first.command)
        let (result, struck) = node.disk.execute(first.command, &diskRandom)
        if endsAfter {
            faults.add(.crash)
            self.crash(node, .nothing)
            startLater(node, 50_000...1_000_000)
            return
        }
        if let struck {
            faults.add(struck)
            if struck.isDamage {
                recordDamage(node, isOfWrite: true)
            } else {
                node.hasFailed = true
            }
            trace.record(now, 5, UInt64(node.index), text: "\(node.name) disk: \(struck.rawValue)")
        }
        node.commands.removeFirst()
        beginDiskCommand(node)
        trace.record(
            now, 6, first.ticket.number,
            text: "\(node.name) disk \(Self.text(first.command)): \(result)")
        step(node, .disk(first.ticket, result))
    }

    /// The planned crash during a disk command, if there is one.
    private func crashDue(
        _ node: Node, _ command: DiskCommand
    ) -> (loss: SimulatedDisk.Loss, kind: FaultKind)? {
        if let crash = node.plannedCrash, crash.loss != .torn || command.canBeTorn,
            faultRandom.chance(permille: 400)
        {
            return crash
        }
        // Names that are not durable yet: those of replaced and replacing files.
        guard endsAtNames(node, command) else { return nil }
        return (faultRandom.pick([.unsynced, .unsynced, .torn, .nothing]), .powerLoss)
    }

    /// Whether a process ends here, before or after names become durable.
    private func endsAtNames(_ node: Node, _ command: DiskCommand) -> Bool {
        guard plan.nameCrashPermille > 0, phase == .chaos, case .syncDirectory = command else {
            return false
        }
        switch node.disk.unsyncedNamesKind {
        case .none: return false
        case .new: return faultRandom.chance(permille: plan.nameCrashPermille / 4)
        case .moved: return faultRandom.chance(permille: plan.nameCrashPermille)
        }
    }

    private static func text(_ command: DiskCommand) -> String {
        switch command {
        case .write(let name, let offset, let bytes):
            "write \(name) \(offset)..<\(offset + bytes.count)"
        case .create(let name, let bytes): "create \(name) of \(bytes)"
        case .sync(let name): "sync \(name)"
        case .rename(let name, let new): "rename \(name) to \(new)"
        case .remove(let name): "remove \(name)"
        case .syncDirectory: "sync directory"
        }
    }
}

extension DiskCommand {
    /// Whether a crash during the command is likely to leave a part of it.
    fileprivate var canBeTorn: Bool {
        switch self {
        case .write(_, _, let bytes): bytes.count > SimulatedDisk.sectorBytes
        case .sync: true
        case .create, .rename, .remove, .syncDirectory: false
        }
    }
}

// MARK: Messages

extension World {
    func send(from node: Node, to recipient: Recipient, _ bytes: [UInt8]) {
        guard let from = node.member, let target = self.node(of: recipient) else { return }
        spendTime(of: node, sending: bytes.count)
        var link = network[node.index, target.index]
        link.sent += 1
        network[node.index, target.index] = link
        guard !link.isCut else {
            faults.add(network[target.index, node.index].isCut ? .partition : .asymmetricPartition)
            return
        }
        guard bytes.count <= link.bytesMax else { return faults.add(.largeLost) }
        if network.lossPermille > 0, networkRandom.chance(permille: network.lossPermille) {
            return faults.add(.loss)
        }
        let message = WorldEvent.message(
            to: target.index, from: node.index, from, bytes, serial: link.sent)
        queue.add(message, at: arrival(link))
        if network.duplicationPermille > 0,
            networkRandom.chance(permille: network.duplicationPermille)
        {
            faults.add(.duplication)
            queue.add(message, at: arrival(link))
        }
    }

    private func node(of recipient: Recipient) -> Node? {
        switch recipient {
        case .member(let member): nodes.first { $0.member == member }
        case .place(let index): nodes.indices.contains(index) ? nodes[index] : nil
        }
    }

    private func arrival(_ link: Network.Link) -> Moment {
        var microseconds = 150 + networkRandom.between(0...network.jitterMicroseconds)
        if network.delayPermille > 0, networkRandom.chance(permille: network.delayPermille) {
            microseconds += networkRandom.between(20_000...400_000)
            faults.add(.delay)
        }
        if link.cloggedUntil > now {
            faults.add(.cloggedLink)
            return Moment(link.cloggedUntil.microseconds + microseconds)
        }
        return after(microseconds)
    }

    func receive(
        _ node: Node, from: Int, _ member: MemberNumber, _ bytes: [UInt8], _ serial: UInt64
    ) {
        guard node.isUp else { return }
        if serial < network[from, node.index].delivered { faults.add(.reordering) }
        network[from, node.index].delivered = max(serial, network[from, node.index].delivered)
        trace.record(
            now, 7, Trace.digest(bytes),
            text: "\(member) -> \(node.name) message of \(bytes.count) bytes")
        if isFastForwarding { passTicks(node) }
        step(node, .message(from: member, bytes))
        // Usually the last heartbeats and their responses; sometimes messages that they overtook.
        let isOld = settings.leavesTicksOut || serial <= network[from, node.index].sentBefore
        if isFastForwarding, isOld, node.process?.fastForward == nil { endFastForward() }
    }

    // MARK: Clients' connections

    /// Sends a request to a node. Returns its number.
    func request(_ request: Request, of client: Int, to node: Int) -> RequestNumber {
        requestCount += 1
        let number = RequestNumber(requestCount)
        pending[number] = PendingRequest(client: client, node: node)
        queue.add(
            .request(node: node, number, request), at: after(networkRandom.between(100...1000)))
        return number
    }

    /// Cancels a request and notifies the node.
    func hangUp(_ number: RequestNumber) {
        guard let there = pending.removeValue(forKey: number) else { return }
        queue.add(
            .request(node: there.node, number, .hangUp),
            at: after(networkRandom.between(1001...2000)))
    }

    func ask(_ node: Node, _ number: RequestNumber, _ request: Request) {
        if case .hangUp = request {
            return step(node, .request(number, request))  // the node also detects a broken connection
        }
        guard !node.isCutFromClients else { return }
        guard node.isUp else {
            queue.add(.disconnected(number), at: after(networkRandom.between(100...1000)))
            return
        }
        trace.record(
            now, 8, number.number, text: "\(number) asks \(node.name): \(Self.text(request))")
        step(node, .request(number, request))
    }

    private static func text(_ request: Request) -> String {
        switch request {
        case .call(let call): HistoryText.text(call)
        case .change(let change): "\(change)"
        case .hangUp: "hang up"
        }
    }

    func send(_ answer: Answer, from node: Node, to number: RequestNumber) {
        guard var there = pending[number], there.node == node.index else { return }
        // A connection that has lost a message is broken.
        guard !node.isCutFromClients else { return hangUp(number) }
        let soonest = after(networkRandom.between(100...1000))
        there.answered = max(soonest, Moment(there.answered.microseconds + 1))
        pending[number] = there
        queue.add(.answer(number, answer), at: there.answered)
    }
}
