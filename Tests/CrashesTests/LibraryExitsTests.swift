import Crashes
import Testing

@Suite("A strategy's library")
struct LibraryExitsTests {
    /// Each start reads what the one before has written.
    private func history(afterExitsAt times: [Int64]) -> CrashHistory {
        times.reduce(CrashHistory()) { earlier, seconds in
            var history = CrashHistory(earlier.text, nowSeconds: seconds)
            history.libraries.recordExit(with: ["aa"], seconds: seconds)
            return history
        }
    }

    @Test(
        "is blocked after two exits within ten minutes",
        arguments: [([1000], false), ([1000, 1600], true), ([1000, 1601, 2202], false), ([0, 1000, 1001], true)])
    func blocked(times: [Int64], isBlocked: Bool) {
        let libraries = history(afterExitsAt: times).libraries
        #expect(libraries.isBlocked("aa") == isBlocked)
        #expect(!libraries.isBlocked("bb"))
    }

    @Test("stays blocked until it is forgiven")
    func lasting() {
        var later = CrashHistory(history(afterExitsAt: [1, 2]).text, nowSeconds: 1_000_000)
        #expect(later.libraries.isBlocked("aa"))
        let wasKnown = later.libraries.forgive("aa")
        #expect(wasKnown && later.text.isEmpty)
    }

    @Test("keeps the exits that an earlier version has recorded, among damaged lines")
    func earlier() {
        let text = "in-use bb\nin-use cc\nended aa 5 6\nended bb 7\nended\nended dd x\nended ee \(Int64.min)\n"
        let history = CrashHistory(text, nowSeconds: 8)
        #expect(history.text == "ended aa 5 6\nended bb 7 8\nended cc 8\n")
        #expect(history.damagedCount == 3)
    }

    @Test("is one of at most 64")
    func bounded() {
        var history = CrashHistory()
        history.libraries.recordExit(with: Set((0..<1000).map(String.init)), seconds: 1)
        #expect(history.text.utf8.count { $0 == 10 } == 64)
    }
}
