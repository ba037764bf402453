import Authorization
import Caching

/// Answers of a webhook that are used again until they are too old.
struct AnswerCache: Sendable {
    static let bytesMax: Int = 16 << 20

    private var answers = BoundedCache<Attributes, (verdict: Verdict, end: Duration)>(bytesMax: bytesMax)

    mutating func verdict(on asked: Attributes, now: Duration) -> Verdict? {
        guard let answer = answers.value(for: asked), now < answer.end else { return nil }
        return answer.verdict
    }

    /// - Parameter questionBytes: The size of the attributes in JSON.
    mutating func add(_ verdict: Verdict, on asked: Attributes, questionBytes: Int, until end: Duration) {
        let bytes = 2 * questionBytes + verdict.reason.utf8.count + verdict.error.utf8.count
        answers.insert((verdict, end), for: asked, bytes: bytes)
    }
}
