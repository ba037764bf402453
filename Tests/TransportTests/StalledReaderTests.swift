import NIOCore
import NIOEmbedded
import Synchronization
import Testing
@testable import Transport

private final class Observer: ResponseObserver {
    let holdsScarceMemory: Bool
    private let calls = Mutex<[String]>([])

    init(isScarce: Bool = false) { holdsScarceMemory = isScarce }

    var isGone: Bool { calls.withLock { $0.contains("gone") } }
    var slowCount: Int { calls.withLock { $0.count { $0 == "slow" } } }

    func clientIsSlow() { calls.withLock { $0.append("slow") } }
    func clientIsGone() { calls.withLock { $0.append("gone") } }
}

extension DriverHarness {
    fileprivate func pass(_ time: TimeAmount) {
        (executor.eventLoop as? EmbeddedEventLoop)?.advanceTime(by: time)
        endOverdue(afterSeconds: 0)
    }

    fileprivate func pass(seconds: Int) { for _ in 0..<seconds { pass(.seconds(1)) } }

    /// Opens the flow-control windows of the first stream, and reads.
    fileprivate func read(_ count: Int) {
        let increment = [24, 16, 8, 0].map { UInt8(truncatingIfNeeded: count >> $0) }
        receive(Frame(.windowUpdate, 0, increment).bytes + Frame(.windowUpdate, 1, increment).bytes)
        _ = output()
    }
}

@Suite("A client that does not keep up")
struct StalledReaderTests {
    private static let kinds = ["bytes", "stream", "trailers", "feed", "ended feed"]

    private func ask(_ kind: String, _ version: ConnectionInfo.Version, _ observer: Observer) -> DriverHarness {
        let piece = [UInt8](repeating: 120, count: 100_000)
        let write: @Sendable (any ResponseWriter) async throws -> Void = { while true { try await $0.write(piece) } }
        let body: HTTPResponse.Body =
            switch kind {
            case "bytes": .bytes(piece)
            case "stream": .stream(write)
            case "trailers": .streamWithTrailers { (try? await write($0)) == nil ? [:] : ["end": "yes"] }
            case "feed": .feed(ScriptedFeed(.bytes(piece), .bytes(piece)))
            case "ended feed": .feed(ScriptedFeed(.bytes(piece), .end))
            default: .feed(ScriptedFeed(.bytes([1])))
            }
        let harness = DriverHarness(version) { _ in
            var response = HTTPResponse(status: 200, body: body)
            response.isLongRunning = true
            response.observer = observer
            return response
        }
        harness.receive(
            version == .http2
                ? HTTP2ConnectionTests.preface + HTTP2ConnectionTests.request(1)
                : Array("GET / HTTP/1.1\r\nHost: x\r\n\r\n".utf8))
        return harness
    }

    @Test("is dropped after 60 s if its socket is full", arguments: kinds, [ConnectionInfo.Version.http11, .http2])
    func fullSocket(kind: String, version: ConnectionInfo.Version) {
        let observer = Observer()
        let harness = ask(kind, version, observer)
        harness.pass(seconds: 59)
        #expect(!observer.isGone)
        harness.pass(seconds: 6)
        #expect(observer.isGone)
        if version == .http11 { #expect(harness.isFinished && !harness.text.hasSuffix("\r\n0\r\n\r\n")) }
    }

    @Test("gets a reset if it opens its window a few bytes at a time", arguments: kinds)
    func trickle(kind: String) throws {
        let observer = Observer()
        let harness = ask(kind, .http2, observer)
        for _ in 0..<13 {
            #expect(!observer.isGone)
            harness.read(100)
            harness.pass(seconds: 5)
        }
        #expect(try Frame.all(in: harness.output()).map(\.kind) == [.reset])
        #expect(harness.isIdle && !harness.isFinished)
    }

    @Test("stays while it makes progress, or has nothing to read", arguments: ["stream", "idle feed"])
    func progress(kind: String) {
        let observer = Observer()
        let harness = ask(kind, .http2, observer)
        for _ in 0..<4 {
            harness.read(20_000)
            harness.pass(seconds: 55)
        }
        #expect(!observer.isGone)
        harness.abandon()
    }

    @Test("is dropped within 10 s if others need the memory")
    func scarceMemory() {
        let observer = Observer(isScarce: true)
        let harness = ask("feed", .http11, observer)
        harness.pass(seconds: 5)
        #expect(!observer.isGone)
        harness.pass(seconds: 5)
        #expect(observer.isGone)
    }

    @Test("is reported once as slow, when its short pauses add up")
    func slow() {
        let observer = Observer()
        let harness = ask("stream", .http2, observer)
        for expected in [0, 0, 1, 1, 1, 1, 1] {
            harness.read(200_000)
            harness.pass(.milliseconds(100))
            #expect(observer.slowCount == expected)
        }
        harness.abandon()
    }
}
