import Authorization

/// Answers of a webhook that are used again until they are too old.
struct AnswerCache: Sendable {
    static let answersMax = 8192

    private struct Answer {
        var verdict: Verdict
        var end: Duration
        var lastUse: Duration
    }

    private var answers: [Attributes: Answer] = [:]

    var count: Int { answers.count }

    mutating func verdict(on asked: Attributes, now: Duration) -> Verdict? {
        guard let answer = answers[asked], now < answer.end else { return nil }
        answers[asked]?.lastUse = now
        return answer.verdict
    }

    mutating func add(_ verdict: Verdict, on asked: Attributes, until end: Duration, now: Duration) {
        if answers.count >= Self.answersMax {
            answers = answers.filter { now < $0.value.end }
            // Room for many at once, as looking for the oldest takes long.
            let surplus = answers.count - Self.answersMax * 7 / 8
            if surplus > 0 {
                for (asked, _) in answers.sorted(by: { $0.value.lastUse < $1.value.lastUse }).prefix(surplus) {
                    answers[asked] = nil
                }
            }
        }
        answers[asked] = Answer(verdict: verdict, end: end, lastUse: now)
    }
}
