import SeededRandomness
internal import StoreHistory

// One member grows to five and shrinks again. New members die after any number of inputs, while the operator keeps
// asking for their promotion. The others must be able to remove them.

/// The end of a new member.
enum JoinerDeath {
    /// - Parameter mayBeVoter: Whether it has had the entry that added it.
    case planned(inputsLeft: Int, mayBeVoter: Bool)
    /// It never starts again. The operator notices that at this time.
    case happened(noticed: Moment)
}

extension World {
    /// Gives the operator its next steps.
    func planGrowth() {
        guard operatorState.request == nil else { return }
        for node in nodes {
            guard case .happened(let noticed) = node.joinerDeath else { continue }
            guard noticed <= now else { return }
            node.joinerDeath = nil
            node.isRetired = true
            node.isBeingReplaced = false
            return remove(node)
        }
        guard operatorState.isIdle else { return }
        for node in nodes { node.joinerDeath = nil }
        guard phase == .chaos else { return }
        let present = nodes.filter(\.isWanted)
        if present.count == 1 || present.count == nodes.count { operatorState.isShrinking = present.count > 1 }
        guard !operatorState.isShrinking else { return remove(faultRandom.pick(present)) }
        changeMembership(.memberAdded)
        guard faultRandom.chance(permille: 500) else { return }
        let inputs = faultRandom.below(2 << faultRandom.below(8))
        nodes.first(where: \.isBeingReplaced)?.joinerDeath = .planned(inputsLeft: inputs, mayBeVoter: false)
    }

    private func remove(_ node: Node) {
        node.isLeaving = true
        operatorState.steps = [.remove(node: node.index, .memberRemoved), .clear(node: node.index)]
    }

    func countDownToDeath(_ node: Node) {
        guard case .planned(let inputsLeft, var mayBeVoter) = node.joinerDeath, node.isUp, phase == .chaos else {
            return
        }
        mayBeVoter = mayBeVoter || node.status.isInOwnMembership
        node.joinerDeath = .planned(inputsLeft: inputsLeft - 1, mayBeVoter: mayBeVoter)
        guard inputsLeft == 0 else { return }
        faults.add(.joinerDied)
        crash(node, faultRandom.pick([.nothing, .unsynced, .torn]))
        // No cluster survives the loss of one of two voters.
        if mayBeVoter, nodes.count(where: \.isWanted) == 2 {
            node.joinerDeath = nil
            return startLater(node, 50_000...3_000_000)
        }
        node.joinerDeath = .happened(noticed: after(2 * electionMicroseconds))
    }
}
