internal import Raft
internal import Replica
internal import StoreCore

/// Proposals of a follower that wait for a leader or for its response.
struct Forwarding {
    struct Waiting {
        let proposal: Proposal
        let completion: Completion
        let deadline: ContinuousClock.Instant
    }

    private struct Answered {
        var waiting: Waiting
        var index: LogIndex
        var outcome: ForwardedResponse.Outcome
    }

    /// Proposals that were not sent to any leader.
    private var held: [Waiting] = []
    private var asked: [UInt64: (waiting: Waiting, leader: MemberID)] = [:]
    /// The leader has decided; our own log is not there yet.
    private var answered: [Answered] = []
    private var nextNumber = UInt64.random(in: 1...1 << 62)

    /// Clients get an error after this time without a leader.
    static let timeout = Duration.seconds(5)
    private static let waitingMax = 65_536

    var isEmpty: Bool { held.isEmpty && asked.isEmpty && answered.isEmpty }

    /// Keeps a proposal until a leader is known. Returns whether there is space.
    mutating func hold(_ waiting: Waiting) -> Bool {
        guard held.count < Self.waitingMax else { return false }
        held.append(waiting)
        return true
    }

    mutating func removeHeld() -> [Waiting] {
        defer { held = [] }
        return held
    }

    /// Records a request to the leader, and returns its number.
    mutating func ask(_ waiting: Waiting, of leader: MemberID) -> UInt64? {
        guard asked.count < Self.waitingMax else { return nil }
        nextNumber += 1
        asked[nextNumber] = (waiting, leader)
        return nextNumber
    }

    /// Processes the leader's answer. Returns the proposal if it is to be answered at once, or tried again.
    mutating func receive(_ answer: ForwardedResponse, to number: UInt64) -> (waiting: Waiting, error: StoreError)? {
        guard let (waiting, _) = asked.removeValue(forKey: number) else { return nil }
        switch answer.result {
        case .failure(let error): return (waiting, error)
        case .success(let outcome):
            answered.append(Answered(waiting: waiting, index: answer.index, outcome: outcome))
            return nil
        }
    }

    /// Removes those that this member's log can answer now, in the order of the log.
    mutating func removeAnswered(through index: LogIndex, _ core: borrowing StoreState) -> [CallResult] {
        guard !answered.isEmpty else { return [] }
        var ready: [CallResult] = []
        for answer in answered where answer.index <= index {
            let decision = core.decision(
                about: answer.waiting.proposal, at: answer.outcome.revision, revisions: answer.outcome.revisions,
                succeeded: answer.outcome.succeeded, isLogged: answer.outcome.isLogged)
            ready.append(.init(completion: answer.waiting.completion, result: .success(decision)))
        }
        answered.removeAll { $0.index <= index }
        return ready
    }

    /// Removes those that have timed out, with the known outcome of each.
    mutating func removeExpired(now: ContinuousClock.Instant) -> [CallResult] {
        guard !isEmpty else { return [] }
        var expired: [CallResult] = []
        for waiting in held where waiting.deadline <= now {
            expired.append(.init(completion: waiting.completion, result: .failure(.noLeader)))
        }
        held.removeAll { $0.deadline <= now }
        for (number, question) in asked where question.waiting.deadline <= now {
            expired.append(.init(completion: question.waiting.completion, result: .failure(.outcomeUnknown)))
            asked[number] = nil
        }
        // They are committed; that our own log does not get there is another matter.
        for answer in answered where answer.waiting.deadline <= now {
            expired.append(.init(completion: answer.waiting.completion, result: .failure(.outcomeUnknown)))
        }
        answered.removeAll { $0.waiting.deadline <= now }
        return expired
    }

    /// Removes those that were sent to an earlier leader: no answer may come, and their outcome is unknown.
    mutating func removeAsked(exceptOf leader: MemberID) -> [Completion] {
        let lost = asked.filter { $0.value.leader != leader }
        for number in lost.keys { asked[number] = nil }
        return lost.values.map(\.waiting.completion)
    }

    mutating func removeAll() -> [Completion] {
        defer { (held, asked, answered) = ([], [:], []) }
        return held.map(\.completion) + asked.values.map(\.waiting.completion)
            + answered.map(\.waiting.completion)
    }
}
