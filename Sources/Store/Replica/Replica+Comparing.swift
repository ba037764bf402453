package import Raft
package import StoreCore

// Whether all members hold the same: see ``StateComparison``.

extension Replica {
    /// What a message to another member contains about state checksums.
    package func checksumMessage(for message: RaftMessage) -> ChecksumMessage? {
        comparison.checksumMessage(for: message)
    }

    /// The newest revision at which a majority was found to hold the same, as this member knows
    /// from when it led.
    package var revisionAgreed: Revision { comparison.agreed }

    mutating func tickComparison(_ core: inout StoreState, _ effects: inout Effects) {
        if core.recountKeys() { effects.findings.append(.indexChanged(core.published)) }
        guard raft.isLeader, raft.membership.members.count > 1 else { return }
        let finding = comparison.tick(
            term: raft.term, raft.membership, at: core.published, core.sum(at: core.published))
        if let finding { effects.findings.append(finding) }
    }

    /// A message of this term has come, with a note or without.
    mutating func receive(
        _ checksumMessage: ChecksumMessage?, with message: RaftMessage, _ core: borrowing StoreState,
        _ effects: inout Effects
    ) {
        guard message.term == raft.term else { return }
        switch message.body {
        case .heartbeat where raft.leader == message.from:
            let isQuestion = if case .question = checksumMessage?.content { true } else { false }
            comparison.recordQuestion(
                isQuestion ? checksumMessage?.revision : nil, of: message.from, term: message.term)
            answerQuestion(core)
            guard let checksumMessage else { return }
            let own = core.sum(at: checksumMessage.revision)
            let finding = comparison.judge(own, checksumMessage, raft.membership)
            if let finding { effects.findings.append(finding) }
        case .heartbeatResponse where raft.isLeader:
            guard let checksumMessage, case .answer(let sum) = checksumMessage.content else { return }
            effects.findings += comparison.receive(
                sum, of: message.from, at: checksumMessage.revision, term: raft.term, raft.membership)
        default: break
        }
    }

    /// Answers the leader's question once this member has come that far. What it has forgotten
    /// meanwhile is not answered.
    mutating func answerQuestion(_ core: borrowing StoreState) {
        guard let revision = comparison.questionOpen, let sum = core.sum(at: revision) else {
            return
        }
        comparison.answer(sum)
    }
}
