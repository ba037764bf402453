internal import StoreHistory

// Idle clusters only exchange heartbeats. While there are no other events and no faults, ticks change only counters.
// They are skipped, and applied together before the next event. No violation can be missed, as idle members return to
// the same state after each round of heartbeats.

extension World {
    func planTick(_ node: Node, at moment: Moment) {
        node.isTickPlanned = true
        queue.add(.tick(node: node.index, incarnation: node.incarnation), at: moment)
    }

    func tickMicroseconds(of node: Node) -> Int64 {
        plan.tickMicroseconds * 1000 / node.clockPermille
    }

    /// Starts to skip ticks, if the leader's tick that is due now can be the first.
    func startsFastForward(at node: Node) -> Bool {
        guard node.status.isLeader, phase == .chaos, operatorState.isIdle, !settings.grows,
            clients.allSatisfy({ $0.call == nil }), let end = fastForwardEnd, network.isSound(now)
        else { return false }
        isFastForwarding = true
        fastForwardView = node.process?.fastForward?.view
        fastForwardCount += 1
        network.startFastForward()
        trace.record(now, 21, text: "all is calm")
        queue.add(.endFastForward(fastForward: fastForwardCount), at: end)
        return true
    }

    /// The time of the first tick that has an effect. Nil if a member is not idle.
    private var fastForwardEnd: Moment? {
        var view: FastForward.View?
        var end = chaosEnd
        for node in nodes where node.isUp {
            guard node.commands.isEmpty, hasTicked(node), !node.isCutFromClients,
                !node.status.hasInjectedDifference, let fastForward = node.process?.fastForward,
                fastForward.view == view ?? fastForward.view, fastForward.ticks > 1,
                fastForward.ticksSilent <= max(1, settings.electionTicks / 5), areUp(fastForward.others)
            else { return nil }
            view = fastForward.view
            guard fastForward.ticks < Self.fastForwardTicksMax else { continue }
            let begin = node.isTickPlanned ? now : node.tickDue
            let ticks = Int64(fastForward.ticks) * tickMicroseconds(of: node)
            end = min(end, Moment(begin.microseconds + ticks - 1))
        }
        return end
    }

    /// A tick that could have been skipped was executed. Checks that it changed nothing.
    func expectFastForward(_ node: Node) {
        guard isFastForwarding, node.process?.fastForward?.view != fastForwardView || !node.commands.isEmpty else {
            return
        }
        let fastForward = node.process?.fastForward.map { "\($0)" } ?? "is not calm"
        violations.append(
            .invariant("\(node.name) \(fastForward) and has \(node.commands) at the disk in a calm"))
    }

    /// Whether it was not paused, and its clock has not jumped, since the last tick.
    private func hasTicked(_ node: Node) -> Bool {
        let passed = node.clock(now).microseconds - node.tickClock.microseconds
        return node.pausedUntil <= now && passed <= plan.tickMicroseconds * 2
    }

    private func areUp(_ members: [MemberNumber]) -> Bool {
        members.allSatisfy { member in nodes.contains { $0.member == member && $0.isUp } }
    }

    private static var fastForwardTicksMax: Int { 1_000_000 }

    /// Whether all members can stay idle when this event occurs.
    func isOfFastForward(_ event: WorldEvent) -> Bool {
        switch event {
        case .tick, .message: true
        case .endFastForward(let fastForward): fastForward != fastForwardCount
        case .operate: operatorState.isIdle
        case .timeout(let client, let request):
            client == Self.operatorClient
                ? operatorState.request != request : clients[client].call?.request != request
        case .silence(let client, let request, let since):
            clients[client].watch?.request != request || clients[client].heard != since
        default: false
        }
    }

    /// Applies the skipped ticks, and schedules ticks again.
    func endFastForward() {
        isFastForwarding = false
        trace.record(now, 22, text: "the calm ends")
        for node in nodes where node.isUp && !node.isTickPlanned {
            passTicks(node)
            planTick(node, at: node.tickDue)
        }
    }

    /// Applies the ticks that were due before now.
    func passTicks(_ node: Node) {
        guard node.isUp, !node.isTickPlanned, node.tickDue <= now else { return }
        let microseconds = tickMicroseconds(of: node)
        let ticks = (now.microseconds - node.tickDue.microseconds) / microseconds + 1
        node.tickDue.microseconds += ticks * microseconds
        let last = Moment(node.tickDue.microseconds - microseconds)
        node.tickClock = node.clock(last)
        node.process?.pass(ticks: Int(ticks), node.tickClock)
    }
}
