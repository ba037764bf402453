import CaseFiles
import Testing

@Suite("A line of a case")
struct LineTests {
    @Test(
        "fails its test for a setting that has no effect",
        arguments: [
            ("set web replcas=3", "does not read `replcas`"), ("set web replicas=three", "must be an integer"),
            ("set web replicas=1 replicas=2", "is repeated"),
        ])
    func mistakes(_ text: String, _ message: String) {
        withKnownIssue {
            _ = Line(text).int("replicas")
        } matching: { issue in
            issue.comments.contains { $0.rawValue.contains(message) }
        }
    }

    @Test("passes when its settings or its whole text are read")
    func read() {
        #expect(Line("set web replicas=3").int("replicas") == 3)
        #expect(Line("a == b").text == "a == b")
    }
}
