import SeededRandomness
internal import StoreHistory

/// The pending steps of the cluster's operator. Each is repeated until it is done.
struct OperatorState {
    enum Step {
        /// Requests a membership change; counts as the fault when done.
        case change(MemberChange, FaultKind?)
        /// Promotes the node's current member once it has the log.
        case promote(node: Int, FaultKind?)
        /// Removes the node's member, under all IDs that it has had.
        case remove(node: Int, FaultKind?)
        /// Installs a member on an empty node and starts it.
        case install(MemberNumber, node: Int)
        /// Removes a member and its disk from its node.
        case clear(node: Int)
    }

    var steps: [Step] = []
    /// The pending request, and its change.
    var request: RequestNumber?
    var change: MemberChange?
    /// Whether a growing cluster has reached its full size, and is not back at one member yet.
    var isShrinking = false

    var isIdle: Bool { steps.isEmpty && request == nil }
}

extension World {
    private func nextMember() -> MemberNumber {
        memberCount += 1
        return MemberNumber(memberCount)
    }

    /// Whether all initial members have stopped waiting for others.
    var isBootstrapOver: Bool {
        nodes.prefix(settings.members).allSatisfy(\.hasParticipated)
    }

    /// Replaces a member that cannot continue by a new one with an empty disk.
    func replace(_ node: Node) {
        guard let old = node.member, !node.isRetired else { return }
        (node.isBeingReplaced, node.isRetired) = (true, true)
        bringBack()
        let new = nextMember()
        trace.record(now, 14, new.number, text: "\(old) is to be replaced by \(new)")
        operatorState.steps += [
            .remove(node: node.index, nil), .clear(node: node.index),
            .change(.addLearner(new, place: node.index), nil), .install(new, node: node.index),
            .promote(node: node.index, nil),
        ]
    }

    /// A member rejoins with a new ID.
    func succeed(_ node: Node, by successor: MemberNumber) {
        if let old = node.member { processes.observe(endOf: old) }
        trace.record(
            now, 23, successor.number, text: "\(node.name) goes on as \(successor)")
        faults.add(.rejoined)
        bringBack()
        (node.member, node.initialMembers, node.contacts) = (successor, [], [])
        node.numbers.append(successor)
        (node.isDamaged, node.hasLostAll, node.isBeingReplaced) = (false, false, true)
        node.hasParticipated = true
        operatorState.steps.append(.promote(node: node.index, nil))
        startLater(node, 1000...50_000)
    }

    /// Restarts an initial member with its original settings and an empty disk.
    func restartOnEmptyDisk(_ node: Node) {
        node.disk.wipe()
        let initialMember = MemberNumber(UInt64(node.index + 1))
        (node.member, node.initialMembers) = (initialMember, nodes.initialMembers(settings.members))
        node.contacts = []
        node.numbers.append(initialMember)
        (node.isBeingReplaced, node.hasLostAll) = (true, true)
        faults.add(.initialMemberLost)
        bringBack()
        startLater(node, 1000...500_000)
    }

    /// Adds and removes members between two cluster sizes.
    func changeMembership(_ kind: FaultKind) {
        guard operatorState.steps.count < 6 else { return }
        let present = nodes.filter { $0.isWanted && !$0.isBeingReplaced }
        switch kind {
        case .memberAdded, .memberPromoted:
            guard let node = nodes.first(where: { $0.member == nil && !$0.isBeingReplaced }) else {
                return
            }
            node.isBeingReplaced = true
            let new = nextMember()
            operatorState.steps += [
                .change(.addLearner(new, place: node.index), .memberAdded),
                .install(new, node: node.index), .promote(node: node.index, .memberPromoted),
            ]
        case .memberRemoved:
            let sound = present.filter { !plan.frail.contains($0.index) }
            guard present.count > settings.members, !sound.isEmpty, isBootstrapOver else { return }
            let node = faultRandom.pick(sound)
            node.isLeaving = true
            operatorState.steps += [
                .remove(node: node.index, .memberRemoved), .clear(node: node.index),
            ]
        default:
            guard !present.isEmpty, let member = faultRandom.pick(present).member else { return }
            operatorState.steps.append(
                .change(.transferLeadership(to: member), .leadershipTransferred))
        }
    }

    /// Starts the next step if the previous one is done.
    func operate() {
        guard phase != .reading, phase != .done else { return }
        queue.add(.operate, at: after(200_000))
        if settings.grows { planGrowth() }
        guard operatorState.request == nil, let step = operatorState.steps.first else { return }
        switch step {
        case .change(let change, _): ask(for: change)
        case .promote(let index, _):
            let node = nodes[index]
            guard let member = node.member, !node.isRetired, !node.isLeaving else {
                operatorState.steps.removeFirst()
                return
            }
            ask(for: .promote(member))
        case .remove(let index, let kind):
            // The member's current ID in the cluster is among them, and is removed last.
            let numbers = nodes[index].numbers
            let removals = numbers.map { number in
                OperatorState.Step.change(.remove(number), number == numbers.last ? kind : nil)
            }
            operatorState.steps.replaceSubrange(0..<1, with: removals)
        case .install(let member, let index):
            operatorState.steps.removeFirst()
            let node = nodes[index]
            (node.member, node.numbers, node.initialMembers) = (member, [member], [])
            node.contacts = nodes.compactMap { other in
                guard other !== node, !other.isRetired else { return nil }
                return other.member.map { Contact(member: $0, place: other.index) }
            }
            startLater(node, 1000...50_000)
        case .clear(let index):
            operatorState.steps.removeFirst()
            clear(nodes[index])
        }
    }

    private func ask(for change: MemberChange) {
        let candidates = nodes.filter { $0.isUp && !$0.isRetired }
        guard !candidates.isEmpty else { return }
        let node = faultRandom.pick(candidates)
        let request = self.request(.change(change), of: Self.operatorClient, to: node.index)
        (operatorState.request, operatorState.change) = (request, change)
        queue.add(
            .timeout(client: Self.operatorClient, request),
            at: after(settings.stepMicrosecondsMax))
    }

    private func clear(_ node: Node) {
        if node.isUp { crash(node, .unsynced) }
        node.disk.wipe()
        if let member = node.member { processes.observe(endOf: member) }
        node.disk.isFull = false
        (node.member, node.status, node.numbers) = (nil, MachineStatus(), [])
        (node.isDamaged, node.wasDamaged, node.hasFailed) = (false, false, false)
        (node.isLeaving, node.hasLostAll, node.hasParticipated) = (false, false, true)
        node.isRetired = false
    }

    private static func isNoLeader(_ answer: Answer) -> Bool {
        guard case .reply(.refused(.other(let reason))) = answer else { return false }
        return reason == "no leader here"
    }

    func finishStep(_ request: RequestNumber, _ answer: Answer) {
        guard operatorState.request == request else { return }
        operatorState.request = nil
        guard let change = operatorState.change.take(), let step = operatorState.steps.first else {
            return
        }
        trace.record(now, 15, request.number, text: "operator: \(change): \(answer)")
        guard case .done = answer else {
            // The transfer is best effort once the leader is known.
            if case .transferLeadership = change, !Self.isNoLeader(answer) {
                operatorState.steps.removeFirst()
            }
            return
        }
        operatorState.steps.removeFirst()
        switch step {
        case .change(_, let kind): if let kind { faults.add(kind) }
        case .promote(let index, let kind):
            // The member may have a new ID by now, which is then promoted.
            guard case .promote(nodes[index].member) = change else { return }
            nodes[index].isBeingReplaced = false
            if let kind { faults.add(kind) }
        case .remove, .install, .clear: break
        }
    }
}

extension [Node] {
    /// The IDs of the initial members.
    fileprivate func initialMembers(_ count: Int) -> [MemberNumber] {
        prefix(count).map { MemberNumber(UInt64($0.index + 1)) }
    }
}
