import SeededRandomness
internal import StoreHistory

// Members are stopped in good order, while other faults may interrupt the stop or the next start. The log of a stopped
// member may lose its end, as in an interrupted copy. That member must not run again under its ID.

extension World {
    /// Asks a member to stop, and schedules the next stop.
    func stopCleanly() {
        guard phase == .chaos else { return }
        queue.add(.stopCleanly, at: after(faultRandom.between(300_000...4_000_000) * settings.faultRestFactor))
        let running = nodes.filter { $0.isUp && $0.pausedUntil <= now }
        guard !running.isEmpty else { return }
        let node = faultRandom.pick(running)
        if faultRandom.chance(permille: 300) { interruptSoon(node) }
        step(node, .stop)
    }

    /// Plans a crash during one of the next disk commands.
    private func interruptSoon(_ node: Node) {
        let loss: SimulatedDisk.Loss = faultRandom.pick([.nothing, .unsynced, .torn])
        node.plannedCrash = (loss, loss == .nothing ? .crash : .powerLoss)
    }

    /// The process has ended after a request to stop.
    func restart(_ node: Node, stoppedAt end: StoppedLog?) {
        faults.add(.cleanStop)
        startLater(node, 20_000...1_000_000)
        guard let end, phase == .chaos, plan.frail.contains(node.index), mayDamage, node.isWanted,
            !node.isBeingReplaced, !node.isDamaged, faultRandom.chance(permille: 500),
            node.disk.damage(end, &faultRandom)
        else {
            if phase == .chaos, faultRandom.chance(permille: 200) { interruptSoon(node) }
            return
        }
        node.disk.memberWithLostEnd = node.member
        recordDamage(node, isOfWrite: false)
        faults.add(.lostEnd)
        trace.record(now, 25, UInt64(node.index), text: "\(node.name) has lost the end of \(end.file)")
    }
}
